package meshtest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"rotunda"
	"rotunda/cascade/gossip"
	"rotunda/internal/problem"
	"rotunda/node/ops/admin"
)

const (
	// harmMax is how long users may be harmed, or a disk, a clock or DNS be wrong, before some node's health must name a problem.
	harmMax = 30 * time.Second
	// healthyWithin is how long after the end of its cause a node may still name a problem.
	healthyWithin = 40 * time.Second
	// rejoinMax is how long a listener of the test may go without audio between two sessions.
	rejoinMax = 6 * time.Second
)

// finding is something that a node's health check reports.
type finding struct {
	node *storyServer
	problem.Problem
}

func (f finding) String() string { return fmt.Sprintf("%s: %s (%s)", f.node.ID, f.Text, f.Kind) }

// blames lists the texts that send an operator to a cause.
var blames = []struct {
	text  *regexp.Regexp
	cause cause
}{
	{regexp.MustCompile(`\bclock\b`), clockWrong},
	{regexp.MustCompile(`\bDNS\b|\bresolve`), dnsFails},
	{regexp.MustCompile(`\bdisk\b|file system|no space`), diskFails},
	{regexp.MustCompile(`firewall|open to UDP`), unreachable},
}

// blamed returns the causes of which one must be present for the finding to be true.
func (f finding) blamed() (c cause) {
	for _, b := range blames {
		if b.text.MatchString(f.Text) {
			c |= b.cause
		}
	}
	switch {
	case c != 0:
		return c
	case f.Kind == problem.LogUnavailable, f.Kind == problem.LogAtRisk, f.Kind == problem.Unhealthy && strings.HasPrefix(f.Text, "commands fail"):
		return unreachable | logDown
	case f.Kind == problem.Gossip && strings.Contains(f.Text, "address has changed"):
		return dnsFails
	case f.Text == gossip.OtherKey: // the node has missed a rotation
		return unreachable
	case f.Kind == problem.Settings:
		return maintenance | diskFails
	case f.Kind == problem.Dependency, f.Kind == problem.Maintenance, f.Kind == notReady:
		return unreachable | logDown | diskFails
	case slices.Contains([]problem.Kind{problem.Unhealthy, problem.Audio, problem.Isolated, problem.LinkDown, problem.LinkImpaired, problem.Stalled}, f.Kind):
		return unreachable
	case f.Kind == problem.Full: // a node that is short of CPU time admits fewer listeners
		return unreachable
	}
	return 0
}

// notReady is the kind of a finding that is not a problem in the node's list.
const notReady problem.Kind = "not ready"

// findings returns what the health checks of the running nodes report.
func (s *story) findings() (found []finding) {
	for _, at := range s.members() {
		if !at.Node().Running() {
			continue
		}
		ctx, cancel := context.WithTimeout(s.t.Context(), 300*time.Millisecond) // a paused node does not answer
		health, err := admin.Readyz.Call(ctx, at.Node().Admin(), admin.None{})
		cancel()
		if e, ok := errors.AsType[*admin.Error](err); ok && json.Unmarshal(e.Body, &health) == nil {
			found = append(found, finding{at, problem.Problem{Kind: notReady, Text: health.Reason}})
		} else if err != nil {
			found = append(found, finding{at, problem.Problem{Kind: notReady, Text: err.Error()}})
		}
		for _, p := range health.Problems {
			if p.Kind == problem.Recording && s.damagedRecording() {
				continue
			}
			if !strings.Contains(p.Text, "clock has jumped") || !s.forgotClock(at) {
				found = append(found, finding{at, p})
			}
		}
	}
	return found
}

// damagedRecording reports whether a fault has damaged a file of a recording. If that was the only copy, the problem outlasts the fault.
func (s *story) damagedRecording() bool {
	s.history.mu.Lock()
	defer s.history.mu.Unlock()
	return slices.ContainsFunc(s.faults, func(f *fault) bool { return f.cause&fileLost != 0 && strings.Contains(f.name, "recordings") })
}

// forgotClock reports whether a node has lost the stored time while its clock was wrong. It then cannot tell the correction from a jump.
func (s *story) forgotClock(at *storyServer) bool {
	s.history.mu.Lock()
	defer s.history.mu.Unlock()
	return len(s.offsets()) > 1 && slices.ContainsFunc(s.faults, func(f *fault) bool { return strings.HasSuffix(f.name, string(at.ID)+"/clock.json") })
}

func (s *story) wantHealthy(when string) {
	for _, f := range s.findings() {
		s.t.Errorf("%s: %s, a healthy mesh names a problem at %v", clock(time.Now()), when, f)
	}
}

func (s *story) observeFor(length time.Duration) {
	s.observeUntil(WhenDone(func() { time.Sleep(length) }))
}

// observeUntil compares the nodes' health with the faults and with what users experience, until done is closed or the test has failed.
func (s *story) observeUntil(done <-chan struct{}) {
	for !s.t.Failed() {
		select {
		case <-done:
			return
		case <-time.After(time.Until(time.Now().Truncate(2 * time.Second).Add(2 * time.Second))):
		}
		found := s.findings()
		s.history.mu.Lock()
		silenced, hostAt := s.checkUsers(found), []rotunda.NodeID{s.hostAt}
		// If health has named a problem since a recent refusal, the host may now be trying a dead node.
		if time.Since(s.hostRefused) < harmMax && s.namedAt.After(s.hostRefused) {
			hostAt = append(hostAt, s.hostTried)
		}
		s.checkCauses(found)
		unrecorded := s.cannotRecord()
		s.history.mu.Unlock()
		if len(silenced) > 0 && !slices.ContainsFunc(hostAt, s.isListedAsDead) {
			s.t.Errorf("%s: users on %v have heard no audio for %v, and no node names a problem", clock(time.Now()), silenced, harmMax)
		}
		if !unrecorded {
			continue
		}
		if v, err := s.host.At(s.servers[0].Node()).Room(s.t.Context(), s.room); err == nil && v.Recording.On {
			s.t.Errorf("%s: the room says that it is recorded, although the only disk fails", clock(time.Now()))
		}
	}
}

// cannotRecord reports whether the disk of the only core node has refused writes for harmMax, while the host could speak.
func (s *story) cannotRecord() bool {
	_, interrupted := s.disturbed(period{time.Now().Add(-harmMax), time.Now()}, unreachable)
	return !interrupted && len(withRole(s.servers, false)) == 1 && slices.ContainsFunc(s.faults, func(f *fault) bool {
		return f.exact && f.cause&diskFails != 0 && f.servers[0] == s.servers[0] && f.to.IsZero() && time.Since(f.from) > harmMax
	})
}

// checkUsers checks that listeners hear the host unless nodes are unreachable, and that a node names a problem if commands fail.
// It returns the nodes whose listeners have not heard the host for harmMax, if no node names a problem.
func (s *story) checkUsers(found []finding) (silenced []rotunda.NodeID) {
	now := time.Now()
	for _, f := range found {
		s.namedAt, f.node.namedAt = now, now
	}
	_, excused := s.disturbed(period{now.Add(-rejoinMax), now}, unreachable)
	for _, at := range s.members() {
		running := at.Node().Running()
		if !running {
			s.seenDown[at.ID] = now
		}
		if !running && excused || at.isLeaving() || s.isDrained(at) || s.heardHost[at.ID].IsZero() { // real clients would have left
			s.heardHost[at.ID] = now
		}
		silent := now.Sub(s.heardHost[at.ID])
		if !excused && silent > rejoinMax {
			s.t.Errorf("%s: the listener on %s has not heard the host for %v; health: %v", clock(now), at.ID, silent, found)
		}
		switch {
		case now.Sub(s.namedAt) <= rejoinMax || len(s.members()) == 1:
		case running && s.failingFor(at.ID) >= harmMax:
			s.t.Errorf("%s: commands on %s have failed for %v, and no node names a problem", clock(now), at.ID, harmMax)
		case silent >= harmMax && !s.hasJustLostEdge():
			silenced = append(silenced, at.ID)
		}
	}
	return silenced
}

// isDrained reports whether the operator is draining or restarting a node. It then refuses listeners on purpose, which is not a problem.
func (s *story) isDrained(at *storyServer) bool {
	return slices.ContainsFunc(s.faults, func(f *fault) bool {
		return (f.name == "rotunda drain" || f.name == "rotunda restart") && f.to.IsZero() && slices.Contains(f.servers, at)
	})
}

// isListedAsDead reports whether `rotunda members` shows a node as dead. The health of the other nodes does not list a missing node.
func (s *story) isListedAsDead(node rotunda.NodeID) bool {
	return slices.ContainsFunc(withRole(s.members(), false), func(at *storyServer) bool {
		ctx, cancel := context.WithTimeout(s.t.Context(), 300*time.Millisecond)
		defer cancel()
		members, _ := admin.Members.Call(ctx, at.Node().Admin(), admin.None{}) // a node that does not answer lists nothing
		return slices.ContainsFunc(members, func(m rotunda.Member) bool { return m.ID == node && m.State == rotunda.Dead })
	})
}

// hasJustLostEdge reports whether an edge that had named a problem has been stopped within harmMax. That ends its findings, and
// starts a new outage, in which its users move to other nodes.
func (s *story) hasJustLostEdge() bool {
	return slices.ContainsFunc(s.servers, func(at *storyServer) bool {
		return at.edge && !at.Node().Running() && time.Since(at.namedAt) < harmMax
	})
}

// failingFor returns how long all of the host's edits at a running node have failed. An old failure says nothing about the present.
func (s *story) failingFor(node rotunda.NodeID) time.Duration {
	since, pauseMax := time.Now(), rejoinMax/2
	for _, r := range slices.Backward(s.requests) {
		if r.node != node || r.action != retitle {
			continue
		}
		if r.outcome == acknowledged || since.Sub(r.to) > pauseMax || r.from.Before(s.seenDown[node]) {
			break
		}
		since, pauseMax = r.from, harmMax/3
	}
	return time.Since(since)
}

// checkCauses checks that every finding has the cause that it names, and that a lasting fault of a disk, a clock or DNS is named.
func (s *story) checkCauses(found []finding) {
	now := time.Now()
	recent := period{now.Add(recoverWithin - healthyWithin), now}
	onlyEdges := !slices.ContainsFunc(s.faults, func(f *fault) bool { return f.cause&unreachable != 0 && f.name != killEdges })
	for _, f := range found {
		if s.unfinished && f.Kind == problem.Settings && strings.Contains(f.Text, "was interrupted") || s.homeMissedStart(f, recent) {
			continue
		}
		if _, ok := s.disturbed(recent, f.blamed()); !ok || onlyEdges && !f.node.edge && f.Kind == problem.Isolated {
			s.t.Errorf("%s: no fault explains the health of %v", clock(now), f)
		}
	}
	for _, f := range s.faults {
		cause := f.cause & (diskFails | clockWrong | dnsFails)
		if cause == 0 || !f.to.IsZero() || now.Sub(f.from) < harmMax || !s.isVisible(f) {
			continue
		}
		if _, hidden := s.disturbed(period{now.Add(-harmMax), now}, unreachable); hidden {
			continue
		}
		if !slices.ContainsFunc(found, func(n finding) bool {
			return n.blamed()&cause != 0 && strings.Contains(n.String(), string(f.servers[0].ID))
		}) {
			s.t.Errorf("%s: after %v, no node names the fault %q of %v; health: %v", clock(now), now.Sub(f.from), f.name, f.ids(), found)
		}
	}
}

// homeMissedStart reports whether a finding can be about the side room's only listener, and that room's home has lacked the log since its start.
// That node still has the host backstage, so it must not play them.
func (s *story) homeMissedStart(f finding, recent period) bool {
	if f.Kind != problem.Audio || !oneSilentListener.MatchString(f.Text) {
		return false
	}
	return slices.ContainsFunc(s.faults, func(outage *fault) bool {
		return outage.cause&logDown != 0 && slices.Contains(outage.ids(), s.sideHome) && outage.effect().overlaps(s.sideStart) && outage.effect().overlaps(recent)
	})
}

var oneSilentListener = regexp.MustCompile(`^1 of \d+ listeners receive no audio`)

// isVisible reports whether a node can notice a fault. Without NTP, a clock is wrong only in comparison with those of most other nodes.
func (s *story) isVisible(f *fault) bool {
	if removed := f.servers[0].removed.Load(); removed || f.cause&clockWrong == 0 {
		return !removed
	}
	others := slices.ContainsFunc(s.faults, func(other *fault) bool { return other != f && other.cause&clockWrong != 0 })
	return !others && len(f.servers) == 1 && (f.servers[0].edge || len(withRole(s.members(), false)) > 2)
}
