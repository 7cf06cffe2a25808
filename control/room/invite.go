package room

import (
	"cmp"
	"fmt"
	"time"

	"rotunda"
	"rotunda/control/sanitize"
)

// InvitationsMax is how many invitations a room remembers. Answered ones make way for new ones, the oldest first.
const InvitationsMax = 256

// Invitation says that a person was asked to come on stage. Nobody is put there without having said yes.
type Invitation struct {
	By   rotunda.UserID
	At   time.Time
	Open bool // not answered, nor taken back
}

// Invite asks User to come on stage. Whoever has asked to speak has said yes already: for them it is Approve.
type Invite struct{ User rotunda.UserID }

// Accept takes the invitation up: User comes on stage, muted.
type Accept struct {
	User rotunda.UserID // empty: the actor
}

// Decline does not take the invitation up; the host and co-hosts take it back with it, and a node that of somebody who has
// left.
type Decline struct {
	User rotunda.UserID // empty: the actor
}

func (Invite) Name() string  { return "invite" }
func (Accept) Name() string  { return "accept" }
func (Decline) Name() string { return "decline" }

func (c Invite) subject(*State, Actor) rotunda.UserID      { return c.User }
func (c Accept) subject(_ *State, a Actor) rotunda.UserID  { return cmp.Or(c.User, a.User) }
func (c Decline) subject(_ *State, a Actor) rotunda.UserID { return cmp.Or(c.User, a.User) }

func (c Invite) decide(d *draft) error { return d.invite(c.User, "") }

func (d *draft) invite(u rotunda.UserID, note string) error {
	if d.queue.has(u) {
		return d.approve(u, note)
	}
	switch {
	case u == "":
		return fmt.Errorf("user: %w: must not be empty", ErrInvalid)
	case d.Role(u).OnStage():
		return fmt.Errorf("%s is already on stage: %w", u, ErrConflict)
	case d.Banned(u):
		return fmt.Errorf("%s is banned: %w", u, ErrConflict)
	case d.invited[u].Open:
		return nil
	case d.open() >= InvitationsMax:
		return fmt.Errorf("%d invitations are already pending: %w", InvitationsMax, ErrFull)
	}
	d.emit(EventInvited{User: u, Note: note})
	return nil
}

func (c Accept) decide(d *draft) error {
	u := c.subject(d.State, d.actor)
	switch {
	case d.Role(u).OnStage():
		return nil
	case d.actor.Role == rotunda.Listener:
		return fmt.Errorf("the token is limited to the role listener: %w", ErrForbidden)
	case !d.expects(u):
		return fmt.Errorf("%s is not invited: %w", u, ErrConflict)
	}
	if err := d.place(); err != nil {
		return err
	}
	d.emit(EventAccepted{User: u, Name: sanitize.Name(d.actor.Name), SSRC: d.ssrc(u), identity: d.actor.identity()})
	return nil
}

func (c Decline) decide(d *draft) error {
	if u := c.subject(d.State, d.actor); d.invited[u].Open {
		d.emit(EventDeclined{User: u})
		if !d.actor.System || d.actor.Manager { // an interpreter who has not arrived yet stays assigned
			d.removeInterpreter(u)
		}
	}
	return nil
}

// expects reports whether u has a pending invitation, or is an interpreter of a room that has not ended.
func (s *State) expects(u rotunda.UserID) bool {
	i := s.invited[u]
	return i.Open && !s.lapsed(i.By) || s.Interprets(u) != "" && s.Phase != Ended
}

// IsInvited reports whether u has an invitation that waits for an answer.
func (s *State) IsInvited(u rotunda.UserID) bool { return s.invited[u].Open }

// open counts the invitations that wait for an answer.
func (s *State) open() int {
	n := 0
	for _, i := range s.invited {
		if i.Open {
			n++
		}
	}
	return n
}

// Invitations returns those that wait for an answer.
func (s *State) Invitations() map[rotunda.UserID]Invitation {
	open := map[rotunda.UserID]Invitation{}
	for u, i := range s.invited {
		if i.Open {
			open[u] = i
		}
	}
	return open
}

// answered closes u's invitation, which is remembered: it allows to ask where only the invited may.
func (s *State) answered(u rotunda.UserID) {
	if i, ok := s.invited[u]; ok {
		i.Open = false
		s.invited[u] = i
	}
}

func init() {
	declare[EventInvited]("invited", public)
	declare[EventAccepted]("accepted", public)
	declare[EventDeclined]("declined", public)
}

// EventInvited invites a user to the stage.
type EventInvited struct {
	target
	Note string `json:"note,omitempty"` // ByLink or empty
}

func (e EventInvited) apply(s *State, h Header) {
	s.enterByLink(e.User, e.Note)
	put(&s.invited, e.User, Invitation{By: h.By, At: h.At, Open: true})
	if len(s.invited) <= InvitationsMax {
		return
	}
	u, _ := first(s.invited, func(_ rotunda.UserID, i Invitation) (int64, bool) { return i.At.UnixMilli(), !i.Open })
	delete(s.invited, u)
}

func (e EventInvited) hiddenFrom(s *State, reader rotunda.UserID) bool {
	return !s.seesListener(reader, e.User)
}

// EventAccepted puts an invited user on stage.
type EventAccepted struct {
	seat
	identity
}

func (e EventAccepted) apply(s *State, h Header) { s.enter(h, e.seat, e.identity, rotunda.Speaker) }

// EventDeclined closes an invitation that was declined or revoked. A node may give the reason RoleEnded.
type EventDeclined struct {
	target
	cause
}

func (e EventDeclined) apply(s *State, _ Header) { s.answered(e.User) }

func (e EventDeclined) hiddenFrom(s *State, reader rotunda.UserID) bool {
	return !s.seesListener(reader, e.User)
}
