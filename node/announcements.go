package node

import (
	"rotunda"
	"rotunda/cascade/peerauth"
	"rotunda/control"
	"rotunda/control/eventlog"
	"rotunda/control/people"
	"rotunda/node/internal/floods"
)

// announce implements control.Neighbours.Announce.
func (n *Node) announce(a control.Announcement) error { return n.floods.Send(floods.Entries, a) }

func (n *Node) receiveAnnouncement(by peerauth.Peer, a control.Announcement) {
	if n.opts.IgnoreAnnouncements == nil || !n.opts.IgnoreAnnouncements() {
		n.services.Load().control.ReceiveAnnouncement(by.ID, a)
	}
}

// peerEntries implements control.Config.PeerEntries.
func (s *services) peerEntries(stream rotunda.RoomID, entries []eventlog.Entry) {
	switch {
	case stream == people.Chain:
		s.people.Adopt(entries)
	case s.gateway != nil:
		s.gateway.Forward(stream, entries)
	}
}
