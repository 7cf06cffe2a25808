package room

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"rotunda"
	"rotunda/control/sanitize"
)

// Request asks to speak. Asking again changes nothing.
type Request struct{ Note string }

// Withdraw cancels User's request. A node does so for a user who has left.
type Withdraw struct {
	User rotunda.UserID // empty: the actor
}

// Approve puts User, who asked, on stage as a muted speaker.
type Approve struct{ User rotunda.UserID }

// Deny takes User's request off the queue.
type Deny struct {
	User   rotunda.UserID
	Reason string
}

// DenyAll takes everybody's request off the queue.
type DenyAll struct{}

func (Request) Name() string  { return "request" }
func (Withdraw) Name() string { return "withdraw" }
func (Approve) Name() string  { return "approve" }
func (Deny) Name() string     { return "deny" }
func (DenyAll) Name() string  { return "deny_all" }

func (Request) subject(_ *State, a Actor) rotunda.UserID { return a.User }
func (c Withdraw) subject(_ *State, a Actor) rotunda.UserID {
	return cmp.Or(c.User, a.User)
}
func (c Approve) subject(*State, Actor) rotunda.UserID { return c.User }
func (c Deny) subject(*State, Actor) rotunda.UserID    { return c.User }
func (DenyAll) subject(*State, Actor) rotunda.UserID   { return "" }

func (c Request) decide(d *draft) error {
	note, err := text("note", c.Note, NoteMax, true)
	if err != nil {
		return err
	}
	u := d.actor.User
	if d.actor.Role == rotunda.Listener {
		return fmt.Errorf("the token is limited to the role listener: %w", ErrForbidden)
	}
	if d.Role(u).OnStage() {
		if len(d.events) > 0 { // by the grant in their token, just now
			return nil
		}
		return fmt.Errorf("already on stage: %w", ErrConflict)
	}
	if d.queue.has(u) {
		return nil
	}
	if d.invited[u].Open && d.place() == nil || d.Interprets(u) != "" {
		return Accept{}.decide(d) // both sides want it
	}
	if err := d.mayAsk(u); err != nil {
		return err
	}
	if err := d.CheckParticipation(d.now, d.actor); err != nil && d.Details.Policy.Requests == Everyone { // otherwise the host chose the user
		return err
	}
	if d.queue.n >= QueueMax {
		return fmt.Errorf("the queue already has %d requests: %w", QueueMax, ErrFull)
	}
	d.emit(EventRequested{
		User: u, Name: sanitize.Name(d.actor.Name), Note: note,
		identity: d.actor.identity(), NewGuest: d.IsNewGuest(d.now, d.actor), GuestSince: d.actor.GuestSince,
	})
	return nil
}

// mayAsk says why u may not ask to speak.
func (s *State) mayAsk(u rotunda.UserID) error {
	if s.Raided() {
		return fmt.Errorf("requests are closed during a raid: %w", ErrForbidden)
	}
	_, invited := s.invited[u]
	switch _, listed := slices.BinarySearch(s.Details.Askers, u); s.Details.Policy.Requests {
	case Everyone:
		return nil
	case Listed:
		if !listed {
			return fmt.Errorf("only listed users may ask to speak: %w", ErrForbidden)
		}
	case Invited:
		if !invited {
			return fmt.Errorf("only invited users may ask to speak: %w", ErrForbidden)
		}
	default:
		return fmt.Errorf("requests are closed: %w", ErrForbidden)
	}
	return nil
}

func (c Withdraw) decide(d *draft) error {
	u := c.subject(d.State, d.actor)
	if d.queue.has(u) {
		d.emit(EventWithdrawn{User: u})
	}
	return nil
}

func (c Approve) decide(d *draft) error { return d.approve(c.User, "") }

func (d *draft) approve(u rotunda.UserID, note string) error {
	if d.Role(u).OnStage() {
		return nil
	}
	ask, asked := d.queue.get(u)
	if !asked {
		return fmt.Errorf("%s has not asked to speak: %w", u, ErrConflict)
	}
	if err := d.place(); err != nil {
		return err
	}
	d.emit(EventApproved{User: u, Name: ask.Name, SSRC: d.ssrc(u), Note: note})
	return nil
}

func (Deny) operation() string { return "deny" }

func (c Deny) decide(d *draft) error {
	reason, err := text("reason", c.Reason, NoteMax, true)
	if err != nil {
		return err
	}
	if d.queue.has(c.User) {
		d.emit(EventDenied{User: c.User, Reason: reason})
	}
	return nil
}

func (DenyAll) decide(d *draft) error {
	if d.queue.n > 0 {
		d.emit(EventDeniedAll{Count: d.queue.n})
	}
	return nil
}

func init() {
	declare[EventRequested]("requested", public)
	declare[EventWithdrawn]("withdrawn", public)
	declare[EventApproved]("approved", public)
	declare[EventDenied]("denied", public|privateReason)
	declare[EventDeniedAll]("denied_all", public|recorded)
	declareRestriction[Deny]()
}

// EventRequested adds a user to the queue.
type EventRequested struct {
	named
	identity
	Note       string    `json:"note,omitempty"`
	GuestSince time.Time `json:"guestSince,omitzero"`
	NewGuest   bool      `json:"newGuest,omitempty"` // see State.IsNewGuest
}

func (e EventRequested) apply(s *State, h Header) {
	if s.queue.n == 0 {
		s.pace.Since = h.At
	}
	s.asked++
	s.queue.put(Ask{
		User: e.User, Name: e.Name, At: h.At, Order: s.asked, Note: e.Note, Bot: e.Bot, NewGuest: e.NewGuest,
		GuestSince: e.GuestSince, Avatar: e.Avatar, Network: e.Network, Skeletons: skeletonsOf(e.Name),
	})
}

// EventWithdrawn takes a user out of the queue without an answer.
type EventWithdrawn struct{ target }

func (e EventWithdrawn) apply(s *State, _ Header) { s.queue.drop(e.User) }

// EventApproved puts a user from the queue on stage.
type EventApproved struct {
	seat
	Note string `json:"note,omitempty"` // ByLink or empty
}

func (e EventApproved) apply(s *State, h Header) {
	s.enterByLink(e.User, e.Note)
	s.enter(h, e.seat, identity{}, rotunda.Speaker)
}

// EventDenied refuses a user's request.
type EventDenied struct {
	affected
	cause
}

func (e EventDenied) apply(s *State, h Header) {
	s.answer(e.User, h.At)
	delete(s.invited, e.User)
	s.spend(e.User, rotunda.Host)
}

func (e EventDenied) adopt(s *State, _ Header) (Body, bool) { return e, s.queue.has(e.User) }

// EventDeniedAll empties the queue. It is not about any one user, so the grants in their tokens stay valid.
type EventDeniedAll struct {
	Count int `json:"count,omitempty"` // the length of the queue
}

func (EventDeniedAll) apply(s *State, _ Header) {
	maps.DeleteFunc(s.invited, func(u rotunda.UserID, _ Invitation) bool { return s.queue.has(u) })
	s.queue, s.pace.Since = speakerQueue{}, time.Time{}
}
