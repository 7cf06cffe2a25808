package room

import (
	"cmp"

	"rotunda"
)

// A manager is a room's back end, which holds a token with the scope room:manage. It has the rights of the host and of a
// node, but it is not a user of the room: it is never on stage, and its events have no author.

// ManagerReader is the [Reader.User] of a manager, which sees what the host sees. It is not a valid user ID.
const ManagerReader rotunda.UserID = "(manager)"

// Manager returns the actor for a room's back end.
func Manager() Actor { return Actor{System: true, Manager: true} }

// Manageable reports whether cmd is one that a host gives by virtue of the role, and that a manager may therefore give
// too. It is false for what users do for themselves, such as consenting to a recording or opening a microphone.
func Manageable(cmd Command) bool {
	switch cmd.(type) {
	case ProposePin:
		return true
	case Create, Report, RequestHandoff, MoveToShow:
		return false
	}
	r := right(cmd.Name(), rotunda.Host, false)
	return r == Any || r == Below || r == Owner
}

// HostMay reports whether a is the room's host and has the right to give cmd.
func (s *State) HostMay(a Actor, cmd Command) bool {
	return s.effective(a) == rotunda.Host && s.allowed(a, cmd) && s.checkStandIn(a, cmd) == nil
}

// Moderates reports whether the reader u sees the room as its host and co-hosts do.
func (s *State) Moderates(u rotunda.UserID) bool {
	return u == ManagerReader || s.Role(u).Rank() >= rotunda.Cohost.Rank()
}

// author returns the user under whose name the actor's contribution appears. For a manager, that is the host.
func (d *draft) author() (rotunda.UserID, string) {
	if d.actor.Manager {
		return d.Host, d.stage[d.Host].Name
	}
	return d.actor.User, d.actor.Name
}

// orHost returns u, or the host if u is empty because a manager acted.
func (s *State) orHost(u rotunda.UserID) rotunda.UserID { return cmp.Or(u, s.Host) }
