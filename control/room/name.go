package room

import (
	"cmp"

	"rotunda"
	"rotunda/control/sanitize"
)

// NameOf returns the name of a user who is on stage, has asked to speak or was removed, and "" for any other user.
func (s *State) NameOf(u rotunda.UserID) string {
	request, _ := s.queue.get(u)
	return cmp.Or(s.stage[u].Name, request.Name, s.removed.of(u).Name)
}

// UpdateNames replaces the names of the show, the host and the co-hosts that NextOccurrence has taken from the previous occurrence.
func (c *Create) UpdateNames(host *Actor, current func(u rotunda.UserID, known string) (string, error)) (err error) {
	host.Name, err = current(host.User, host.Name)
	if c.Show != "" && err == nil {
		c.ShowName, err = current(c.Show, c.ShowName)
	}
	for i := 0; i < len(c.inherited.cohosts) && err == nil; i++ {
		cohost := &c.inherited.cohosts[i]
		cohost.Name, err = current(cohost.User, cohost.Name)
	}
	return err
}

// renameHost updates the host's name if the actor is the host and has another name now. Names are fixed once the room has started,
// so that no user on stage can take another's name.
func (d *draft) renameHost() {
	name := sanitize.Name(d.actor.Name)
	if d.Phase == Scheduled && d.actor.User == d.Host && !d.actor.Confined && name != "" && name != d.stage[d.Host].Name {
		e := editEvent(d.Details, d.Details)
		e.HostName = name
		d.emit(e)
	}
}
