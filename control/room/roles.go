package room

import (
	"fmt"

	"rotunda"
	"rotunda/control/sanitize"
)

// SetRole gives User, who is on stage or asked to be, another role. Listener is off the stage; oneself to Listener is
// stepping down; Host is handing the room over, and the host before becomes a co-host.
type SetRole struct {
	User rotunda.UserID
	Role rotunda.Role
}

// Claim takes up the grant in the actor's token. Every other command of an actor with a grant claims it first where it
// still can, so that Claim is needed only by whoever does nothing else.
type Claim struct{}

func (SetRole) Name() string { return "role" }
func (Claim) Name() string   { return "claim" }

func (c SetRole) subject(*State, Actor) rotunda.UserID { return c.User }
func (Claim) subject(_ *State, a Actor) rotunda.UserID { return a.User }

// place reports whether one more person fits on stage.
func (s *State) place() error {
	if n := s.Details.Policy.SpeakersMax; len(s.stage) >= n {
		return fmt.Errorf("%d people are on stage: %w", n, ErrFull)
	}
	return nil
}

func (c SetRole) decide(d *draft) error {
	if c.Role.Rank() == 0 {
		return fmt.Errorf("role: %w: must be host, cohost, speaker or listener", ErrInvalid)
	}
	mine, before := d.effective(d.actor).Rank(), d.Role(c.User)
	if d.forShow(d.actor) && c.User == d.actor.User && (c.Role.Rank() > before.Rank() || c.Role == rotunda.Host && d.standsIn(c.User)) {
		if c.Role == rotunda.Host && d.Phase == Scheduled && d.Host != c.User {
			return d.takeOver()
		}
		return d.takeSeat(c.Role)
	}
	if c.User == d.actor.User {
		mine = before.Rank() // downwards from where one is, whatever the token says
	}
	handover := c.Role == rotunda.Host && (d.effective(d.actor) == rotunda.Host || d.reclaims(d.actor, c))
	switch {
	case handover && d.standsIn(c.User) && c.User != d.actor.User: // the stand-in becomes the owner
	case c.Role == before:
		return nil
	case c.Role.Rank() >= mine && !handover:
		return fmt.Errorf("cannot change the role of %s to %s: %w", c.User, c.Role, ErrForbidden)
	case before == rotunda.Host:
		return fmt.Errorf("the host must first transfer or end the room: %w", ErrConflict)
	}
	ask, asked := d.queue.get(c.User)
	if !before.OnStage() {
		if c.User == d.actor.User && d.reclaims(d.actor, c) {
			ask.Name = d.called(c.User, d.actor.Name)
		} else if !asked {
			return fmt.Errorf("%s has not asked to speak: %w", c.User, ErrConflict)
		}
		if err := d.place(); err != nil {
			return err
		}
	}
	e := EventRole{User: c.User, Role: c.Role}
	if c.Role.OnStage() {
		e.Name, e.SSRC = ask.Name, d.ssrc(c.User)
	}
	switch c.Role {
	case rotunda.Cohost:
		if err := d.placeForCohost(c.User); err != nil {
			return err
		}
	case rotunda.Host:
		if p := d.stage[c.User]; !p.Away.IsZero() {
			return fmt.Errorf("%s is not connected: %w", c.User, ErrConflict)
		}
		e.Former = d.demoted(c.User)
	}
	d.emit(e)
	d.follow(c.User)
	return nil
}

// placeForCohost reports whether u may be one more co-host.
func (s *State) placeForCohost(u rotunda.UserID) error {
	if n := s.Details.Policy.CohostsMax; s.cohosts(u) >= n {
		return fmt.Errorf("the room already has %d co-hosts: %w", n, ErrFull)
	}
	return nil
}

func (Claim) decide(d *draft) error { return d.claim() }

// claim takes up an operator's grant: a token that names the room and a role on stage gives that role once. A claim of the
// host's role takes the room over: the operator's word stands above the room's.
func (d *draft) claim() error {
	u, role := d.actor.User, d.actor.Role
	switch {
	case !d.actor.Grant || !role.OnStage():
		return fmt.Errorf("the token grants no role here: %w", ErrForbidden)
	case role.Rank() <= d.Role(u).Rank() && (role != rotunda.Host || !d.standsIn(u) || d.Spent(u, role)):
		return nil
	case d.Spent(u, role):
		return fmt.Errorf("the token's role grant was already used or revoked: %w", ErrForbidden)
	}
	return d.takeSeat(role)
}

// takeSeat gives the actor a role on stage that they are entitled to.
func (d *draft) takeSeat(role rotunda.Role) error {
	u := d.actor.User
	if !d.Role(u).OnStage() {
		if err := d.place(); err != nil {
			return err
		}
	}
	e := EventClaimed{User: u, Name: sanitize.Name(d.actor.Name), Role: role, SSRC: d.ssrc(u), identity: d.actor.identity()}
	switch role {
	case rotunda.Cohost:
		if err := d.placeForCohost(u); err != nil {
			return err
		}
	case rotunda.Host:
		e.Former = d.demoted(u)
	}
	d.emit(e)
	d.follow(u)
	return nil
}

func init() {
	declare[EventRole]("role", public|urgent)
	declare[EventClaimed]("claimed", public|urgent)
}

// roleChange is a user's new role.
type roleChange struct {
	Role   rotunda.Role `json:"role,omitempty"`
	Former rotunda.Role `json:"former,omitempty"` // the new role of the previous host; empty: Cohost
}

// EventRole changes a user's role. A demotion uses up their grant of the former role, or all their grants if another user demotes them.
type EventRole struct {
	seat
	roleChange
	scope
	Bot bool `json:"bot,omitempty"` // of an inherited co-host
}

func (e *EventRole) prepare(d *draft) {
	e.fillName(d)
	e.Confined = d.confined() && e.Role == rotunda.Cohost
}

func (e EventRole) apply(s *State, h Header) {
	byOwner := h.By == "" || s.ownsSeries(h.By) // only the owner and managers appoint co-hosts for a series
	s.trackCohosts(e.User, e.Role, e.Role == rotunda.Cohost && byOwner && !e.Confined)
	if e.Role == rotunda.Host {
		s.trackStandIn(e.User, !s.standsIn(h.By) || h.Team)
	}
	before := s.Role(e.User)
	switch {
	case e.Role.Rank() >= before.Rank():
	case h.By == e.User:
		s.spend(e.User, before)
	default:
		s.spend(e.User, rotunda.Host)
	}
	s.setRole(h, e.seat, identity{Bot: e.Bot}, e.roleChange)
}

// EventClaimed gives a user the role that their token grants, or that they take as a member of the show's team. It uses up the grant.
type EventClaimed struct {
	seat
	identity
	roleChange
}

func (e EventClaimed) apply(s *State, h Header) {
	s.trackCohosts(e.User, e.Role, false)
	if e.Role == rotunda.Host {
		s.trackStandIn(e.User, true)
	}
	s.spend(e.User, e.Role)
	s.setRole(h, e.seat, e.identity, e.roleChange)
}

func (s *State) setRole(h Header, e seat, id identity, to roleChange) {
	if to.Role.Rank() > rotunda.Speaker.Rank() || !to.Role.OnStage() && h.By != e.User {
		s.assign(e.User, "")
	}
	s.disown(e.User)
	if !to.Role.OnStage() {
		s.leave(h, e.User)
		return
	}
	if to.Role != rotunda.Speaker {
		s.endTurn(e.User, h.At)
	}
	s.enter(h, e, id, to.Role)
	if to.Role == rotunda.Host {
		s.promote(h, e.User, to.Former)
	}
	if to.Role == rotunda.Host && s.StandIn.For == "" {
		s.formers = nil // the room has a new owner
	}
}
