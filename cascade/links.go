package cascade

import (
	"cmp"
	"slices"
	"time"

	"rotunda"
	"rotunda/cascade/link"
)

// LinkStatus describes the link to one peer.
type LinkStatus struct {
	Peer    rotunda.NodeID
	Region  rotunda.Region // the peer's; empty unless the link is up
	Up      bool           // if false, a link is needed and the peer does not respond
	Suspect bool
	Since   time.Time // when the link came up; the counters start then
	RTT     time.Duration
	link.Status
}

// Links returns the links that are up and those that cannot be established to a running member, sorted by peer.
func (m *Mesh) Links() (links []LinkStatus) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for id, p := range m.peers {
		switch {
		case p.link != nil:
			links = append(links, LinkStatus{
				Peer: id, Region: p.link.Peer.Region, Up: true, Suspect: p.suspect, Since: p.upAt, RTT: p.link.RTT(), Status: p.link.Status(),
			})
		case p.unheard && m.lives(id):
			links = append(links, LinkStatus{Peer: id})
		}
	}
	slices.SortFunc(links, func(a, b LinkStatus) int { return cmp.Compare(a.Peer, b.Peer) })
	return links
}
