package room

import (
	"fmt"
	"slices"

	"rotunda"
)

// Ceiling says whether the loudness of speakers below co-host is limited.
type Ceiling string

// The values of Policy.Ceiling. The empty value means CeilingOn.
const (
	CeilingOn  Ceiling = "on"
	CeilingOff Ceiling = "off"
)

// HasCeiling reports whether u's loudness is limited. That includes a user who is not on stage, and a speaker who stands in for the host.
func (s *State) HasCeiling(u rotunda.UserID) bool {
	p := s.stage[u]
	return s.Details.Policy.Ceiling != CeilingOff && (p.Role.Rank() < rotunda.Cohost.Rank() || s.Temporary(u)) && !p.Exempt
}

// exemptedMax is the number of users who can be exempt before they are on stage.
const exemptedMax = 100

// Exempt exempts User from the loudness ceiling until they next leave the stage or are removed, or ends their exemption.
type Exempt struct {
	User rotunda.UserID
	On   bool
}

func (Exempt) Name() string                           { return "exempt" }
func (c Exempt) subject(*State, Actor) rotunda.UserID { return c.User }

func (c Exempt) decide(d *draft) error {
	switch p, on := d.stage[c.User]; {
	case (p.Exempt || d.exempted[c.User]) == c.On:
	case c.User.Valid() != nil:
		return fmt.Errorf("%w: %w", c.User.Valid(), ErrInvalid)
	case d.Banned(c.User):
		return fmt.Errorf("%s is banned: %w", c.User, ErrConflict)
	case c.On && !on && len(d.exempted) >= exemptedMax:
		return fmt.Errorf("%d listeners are already exempt: %w", exemptedMax, ErrFull)
	case c.On:
		d.emit(EventExempted{User: c.User})
	default:
		d.emit(EventUnexempted{User: c.User})
	}
	return nil
}

func init() {
	declare[EventExempted]("exempted", public)
	declare[EventUnexempted]("unexempted", public|urgent)
}

// EventExempted exempts a user from the loudness ceiling.
type EventExempted struct{ affected }

func (e EventExempted) apply(s *State, _ Header) { s.setExempt(e.User, true) }

func (e EventExempted) hiddenFrom(s *State, reader rotunda.UserID) bool {
	return !s.Role(e.User).OnStage() && !s.seesListener(reader, e.User)
}

// EventUnexempted ends a user's exemption.
type EventUnexempted struct{ affected }

func (e EventUnexempted) apply(s *State, _ Header) { s.setExempt(e.User, false) }

func (e EventUnexempted) hiddenFrom(s *State, reader rotunda.UserID) bool {
	return !s.Role(e.User).OnStage() && !s.seesListener(reader, e.User)
}

func (s *State) setExempt(u rotunda.UserID, on bool) {
	switch {
	case s.Role(u).OnStage():
		s.change(u, func(p *Participant) { p.Exempt = on })
	case on:
		put(&s.exempted, u, true)
	default:
		delete(s.exempted, u)
	}
}

// ListenerExempt reports whether u will have no loudness ceiling when they come on stage.
func (s *State) ListenerExempt(u rotunda.UserID) bool { return s.exempted[u] }

// viewExempted adds the exempt listeners that a reader may see.
func (s *State) viewExempted(v *View, reader rotunda.UserID) {
	for u := range s.exempted {
		if s.seesListener(reader, u) {
			v.Exempted = append(v.Exempted, u)
		}
	}
	slices.Sort(v.Exempted)
}
