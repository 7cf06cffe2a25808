package room

import (
	"fmt"

	"rotunda"
)

// ReportCaptioning records whether the device that sends the actor's microphone captions their speech. It lasts for that microphone session.
type ReportCaptioning struct{ On bool }

func (ReportCaptioning) Name() string                             { return "captioning" }
func (ReportCaptioning) subject(_ *State, a Actor) rotunda.UserID { return a.User }

func (c ReportCaptioning) decide(d *draft) error {
	switch p := d.stage[d.actor.User]; {
	case p.Captioned == c.On:
	case !c.On:
		d.emit(EventUncaptioned{User: p.User})
	case !d.Captions.Devices:
		return errNoDeviceCaptions
	case !p.Live:
		return fmt.Errorf("the user has no microphone session: %w", ErrConflict)
	default:
		d.emit(EventCaptioned{User: p.User})
	}
	return nil
}

var errNoDeviceCaptions = fmt.Errorf("captions from the speakers' devices are off: %w", ErrConflict)

// CheckDeviceCaptions returns an error unless u's device may post their speech. A user who has just muted or left the stage still may,
// because recognition lags behind speech. The room's home checks that they were audible.
func (s *State) CheckDeviceCaptions(u rotunda.UserID) error {
	switch _, spoke := s.SpeakerName(u); {
	case !spoke || s.Silenced(u) || s.Banned(u) || s.Interprets(u) != "":
		return fmt.Errorf("only a speaker who may be heard on the floor can caption their speech: %w", ErrForbidden)
	case !s.Captions.Devices:
		return errNoDeviceCaptions
	}
	return nil
}

func init() {
	declare[EventCaptioned]("captioned", public)
	declare[EventUncaptioned]("uncaptioned", public)
}

// EventCaptioned says that a speaker's device captions their speech.
type EventCaptioned struct{ target }

func (e EventCaptioned) apply(s *State, _ Header) {
	s.change(e.User, func(p *Participant) { p.Captioned = true })
}

// EventUncaptioned says that a speaker's device has stopped captioning their speech.
type EventUncaptioned struct{ target }

func (e EventUncaptioned) apply(s *State, _ Header) {
	s.change(e.User, func(p *Participant) { p.Captioned = false })
}
