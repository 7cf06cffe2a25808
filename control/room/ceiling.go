package room

import (
	"fmt"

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

// Exempt exempts User from the loudness ceiling until they leave the stage, or ends their exemption.
type Exempt struct {
	User rotunda.UserID
	On   bool
}

func (Exempt) Name() string                           { return "exempt" }
func (c Exempt) subject(*State, Actor) rotunda.UserID { return c.User }

func (c Exempt) decide(d *draft) error {
	switch p, on := d.stage[c.User]; {
	case p.Exempt == c.On:
	case !on:
		return fmt.Errorf("%s is not on stage: %w", c.User, ErrConflict)
	case c.On:
		d.emit(Event{Type: EventExempted, User: c.User})
	default:
		d.emit(Event{Type: EventUnexempted, User: c.User})
	}
	return nil
}
