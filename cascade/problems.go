package cascade

import (
	"fmt"
	"slices"
	"time"

	"rotunda/cascade/clock"
	"rotunda/cascade/wire"
	"rotunda/internal/problem"
	"rotunda/metrics"
)

// ReportProblems registers the problems of the links, the clock and gossip.
func (m *Mesh) ReportProblems(l *problem.List) {
	l.RegisterOne(problem.LinkDown, func() string {
		if peers := m.Unheard(); len(peers) > 0 {
			return fmt.Sprintf("no link to %v: %s", peers, m.linkAdvice())
		}
		return ""
	})
	l.Register(problem.LinkImpaired, m.linkWarnings)
	l.RegisterOne(problem.Clock, func() string { return skewWarning(m.ClockSkew()) })
	l.RegisterOne(problem.Gossip, m.GossipProblem)
}

// linkAdvice names the likely reason why a live member has not answered a dial.
func (m *Mesh) linkAdvice() string {
	if m.gossip.Busy() {
		return "this node is too busy; give it more CPU"
	}
	return "is the cascade port open to UDP?"
}

// skewWarning describes a clock skew above clock.SkewMax, and returns "" for a smaller one.
func skewWarning(skew time.Duration) string {
	if skew.Abs() <= clock.SkewMax {
		return ""
	}
	direction := "ahead of"
	if skew < 0 {
		direction = "behind"
	}
	return fmt.Sprintf("this node's clock is %v %s the other nodes: check time synchronization (NTP)", skew.Abs().Round(100*time.Millisecond), direction)
}

// linkWarnings describes the links that are full or lose audio, in either direction.
func (m *Mesh) linkWarnings() (warnings []string) {
	for _, l := range m.Links() {
		if l.Condition != wire.Clear {
			capacity := ""
			if l.Limit > 0 {
				capacity = fmt.Sprintf(" (it carries about %.1f Mbit/s)", l.Limit*8/1e6)
			}
			warnings = append(warnings, fmt.Sprintf("the link to %s %s%s", l.Peer, l.Condition.Describe(), capacity))
		}
		if l.Incoming != wire.Clear {
			warnings = append(warnings, fmt.Sprintf("the link from %s %s", l.Peer, l.Incoming.Describe()))
		}
	}
	return warnings
}

// LinksLoseAudio reports whether users are affected by a link of this node.
func (m *Mesh) LinksLoseAudio() bool {
	return slices.ContainsFunc(m.Links(), func(l LinkStatus) bool { return max(l.Condition, l.Incoming) > wire.Full })
}

// ImpairedLinks returns the links from this node that are full or lose audio.
func (m *Mesh) ImpairedLinks() (links []metrics.ImpairedLink) {
	for _, l := range m.Links() {
		if l.Condition != wire.Clear {
			links = append(links, metrics.ImpairedLink{Peer: string(l.Peer), Region: string(l.Region), Condition: l.Condition.String()})
		}
	}
	return links
}
