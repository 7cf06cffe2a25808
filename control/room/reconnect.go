package room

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
// because a new home needs a new program epoch, which only the log can assign.
func (d *draft) publishOffline(c Publish) error {
	if d.Backstage() { // the room may have started without this node's knowledge, so the session's epoch is unknown
		return ErrGrants
	}
	return c.open(d, d.stage[d.actor.User].Node)
}
