package room

import "rotunda"

// Reconnects reports whether cmd opens or closes a microphone session. Such commands are allowed while the control log
// is unavailable (see Restrict), because they change only where a speaker is connected, not who may speak.
func Reconnects(cmd Command) bool {
	switch cmd.(type) {
	case Publish, Unpublish:
		return true
	}
	return false
}

// publishOffline decides a Publish command while the control log is unavailable. The room's home does not change,
// because a new home needs a new program epoch, which only the log can assign. The Note field of the emitted event
// holds the node of the speaker's previous session.
func (d *draft) publishOffline(c Publish) error {
	if d.Backstage() { // the room may have started without this node's knowledge, so the session's epoch is unknown
		return ErrGrants
	}
	before := d.stage[d.actor.User].Node
	if err := c.open(d); err != nil {
		return err
	}
	d.events[0].Note = string(before)
	return nil
}

// reconnectApplies reports whether e, an offline decision that opens or closes a microphone session, still applies to
// s. It also copies the session's node, epoch and device to out.
//
// Both sides of a partition may assign the same epoch, so a session is identified by its epoch and its node. A decision
// applies only to the session that it was made for, so in a conflict the side with the control log wins.
func (s *State) reconnectApplies(e Event, out *Event) bool {
	p := s.stage[e.User]
	out.Node, out.Edge, out.Epoch, out.Device, out.Counted, out.Session = e.Node, e.Edge, e.Epoch, e.Device, e.Counted, e.Session
	switch {
	case !s.CanSpeak(e.User) || e.Node.Valid() != nil:
		return false
	case e.Type == EventPublished:
		return s.Phase == Live && e.Epoch == p.Epoch+1 && p.Node == rotunda.NodeID(e.Note)
	}
	return p.Live && p.Epoch == e.Epoch && p.Node == e.Node
}
