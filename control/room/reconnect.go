package room

import "rotunda"

// Reconnects reports whether cmd opens or closes a microphone session. Restrict decides these commands while the log is
// unavailable: they change where a speaker is connected, and not who may speak.
func Reconnects(cmd Command) bool {
	switch cmd.(type) {
	case Publish, Unpublish:
		return true
	}
	return false
}

// publishOffline decides Publish while the log is unavailable. The home does not move, because only the log assigns program epochs. The
// event's Note is the node of the replaced session.
func (d *draft) publishOffline(c Publish) error {
	before := d.stage[d.actor.User].Node
	if err := c.open(d); err != nil {
		return err
	}
	d.events[0].Note = string(before)
	return nil
}

// reconnects reports whether the offline decision e about a microphone session applies to this state, and completes fact.
// The two sides of a partition may assign the same epoch, so a session is identified by its epoch and its node. A decision
// applies only to the session that it was made for, which lets the log's side win.
func (s *State) reconnects(e Event, fact *Event) bool {
	p := s.stage[e.User]
	fact.Node, fact.Epoch = e.Node, e.Epoch
	switch {
	case !s.CanSpeak(e.User) || e.Node.Valid() != nil:
		return false
	case e.Type == EventPublished:
		return e.Epoch == p.Epoch+1 && p.Node == rotunda.NodeID(e.Note)
	}
	return p.Live && p.Epoch == e.Epoch && p.Node == e.Node
}
