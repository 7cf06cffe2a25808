package node

import (
	"fmt"
	"slices"

	"rotunda/cascade"
	"rotunda/cascade/wire"
	"rotunda/metrics"
)

// linkWarnings describes the links that are full or lose audio, in either direction.
func (n *Node) linkWarnings() (warnings []string) {
	for _, l := range n.mesh.Links() {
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

// linksLoseAudio reports whether users are affected by a link of this node.
func (n *Node) linksLoseAudio() bool {
	return slices.ContainsFunc(n.mesh.Links(), func(l cascade.LinkStatus) bool { return max(l.Condition, l.Incoming) > wire.Full })
}

// impairedLinks returns the links from this node that are full or lose audio.
func (n *Node) impairedLinks() (links []metrics.ImpairedLink) {
	for _, l := range n.mesh.Links() {
		if l.Condition != wire.Clear {
			links = append(links, metrics.ImpairedLink{Peer: string(l.Peer), Region: string(l.Region), Condition: l.Condition.String()})
		}
	}
	return links
}
