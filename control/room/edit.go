package room

import (
	"fmt"
	"slices"
	"time"

	"rotunda"
	"rotunda/internal/instant"
)

// Edit changes what the room says of itself and its policy; nil fields stay as they are. A Mode brings its usual policy
// with it, in the same step, before Policy is applied.
type Edit struct {
	Title       *string
	TitleScope  TitleScope
	Description *string
	Rules       *string
	Mode        *Mode
	Tags        *[]string
	Language    *string
	StartsAt    *time.Time // while scheduled only
	SkipLater   bool       `json:",omitempty"` // StartsAt may pass later occurrences of the series, which then do not take place
	Askers      *[]rotunda.UserID
	Policy      PolicyEdit
}

func (Edit) Name() string { return "edit" }

func (Edit) subject(*State, Actor) rotunda.UserID { return "" }

func (c Edit) decide(d *draft) error {
	if c.TitleScope != "" {
		return c.decideScoped(d)
	}
	next := d.Details
	set(&next.Title, c.Title)
	set(&next.Description, c.Description)
	set(&next.Rules, c.Rules)
	set(&next.Tags, c.Tags)
	set(&next.Language, c.Language)
	if c.Mode != nil && *c.Mode != next.Mode {
		next.Mode = *c.Mode
		next.Policy = next.Mode.preset(next.Policy)
	}
	set(&next.Askers, c.Askers)
	next.Policy = next.Policy.With(c.Policy)
	if c.StartsAt != nil {
		if d.Phase != Scheduled {
			return fmt.Errorf("cannot change startsAt after the room has started: %w", ErrConflict)
		}
		if c.StartsAt.IsZero() {
			return fmt.Errorf("startsAt: %w: must be a time", ErrInvalid)
		}
		next.StartsAt = at(c.StartsAt)
		if err := d.planned(next.StartsAt); err != nil && !(next.StartsAt.Equal(d.Details.StartsAt) && next.StartsAt.After(d.now)) {
			return err // an earlier release may have accepted a later time, and clients send it back unchanged
		}
		if passed := d.Series.Repeat.Following(instant.Later(d.now, d.Details.StartsAt), 1); !c.SkipLater && len(passed) > 0 && !passed[0].After(next.StartsAt) {
			return fmt.Errorf("startsAt: the series would lose its occurrence at %s; choose an earlier time, or set skipLater: %w",
				passed[0].Format(time.RFC3339), ErrConflict)
		}
	}
	next, err := next.checked()
	if err != nil {
		return err
	}
	if n := len(d.stage); next.Policy.SpeakersMax < n && next.Policy.SpeakersMax != d.Details.Policy.SpeakersMax {
		return fmt.Errorf("policy.speakersMax %d is less than the %d users on stage: %w", next.Policy.SpeakersMax, n, ErrConflict)
	}
	if n := d.cohosts(""); next.Policy.CohostsMax < n && next.Policy.CohostsMax != d.Details.Policy.CohostsMax {
		return fmt.Errorf("policy.cohostsMax %d is less than the current %d co-hosts: %w", next.Policy.CohostsMax, n, ErrConflict)
	}
	before := d.Details.Mode
	if len(next.changed(d.Details)) > 0 {
		if d.locksFloor(next) {
			d.clearFloor()
		}
		d.emit(editEvent(d.Details, next))
		d.rotate(before)
	}
	d.renameHost()
	return nil
}

// editEvent returns the event that changes the details from was to now. It leaves out the long fields that
// stay the same, because the moderation record keeps every edit.
func editEvent(was, now Details) EventEdited {
	e := EventEdited{Details: &now}
	if now.Description != "" && now.Description == was.Description {
		e.Unchanged, now.Description = append(e.Unchanged, "description"), ""
	}
	if now.Rules != "" && now.Rules == was.Rules {
		e.Unchanged, now.Rules = append(e.Unchanged, "rules"), ""
	}
	if len(now.Tags) > 0 && slices.Equal(now.Tags, was.Tags) {
		e.Unchanged, now.Tags = append(e.Unchanged, "tags"), nil
	}
	if len(now.Askers) > 0 && slices.Equal(now.Askers, was.Askers) {
		e.Unchanged, now.Askers = append(e.Unchanged, "askers"), nil
	}
	return e
}

// detailsAfter returns the details in e, with the fields that it omits taken from s.
func (s *State) detailsAfter(e EventEdited) Details {
	d := *e.Details
	for _, field := range e.Unchanged {
		switch field {
		case "description":
			d.Description = s.Details.Description
		case "rules":
			d.Rules = s.Details.Rules
		case "tags":
			d.Tags = s.Details.Tags
		case "askers":
			d.Askers = s.Details.Askers
		}
	}
	return d
}

func init() {
	declare[EventEdited]("edited", public|recorded)
}

// EventEdited replaces the room's details.
type EventEdited struct {
	scope
	Details    *Details   `json:"details,omitempty"`
	Unchanged  []string   `json:"unchanged,omitempty"` // the long fields that Details omits because they stay as they are
	TitleScope TitleScope `json:"titleScope,omitempty"`
	HostName   string     `json:"hostName,omitempty"` // the host's new name, if it changes
}

func (e *EventEdited) prepare(d *draft) {
	e.Confined = d.confined() || d.Series.Active() && e.TitleScope != ""
}

func (e EventEdited) apply(s *State, h Header) {
	if e.HostName != "" {
		s.change(s.Host, func(p *Participant) { p.Name, p.Skeletons = e.HostName, skeletonsOf(e.HostName) })
	}
	if e.Details == nil {
		return
	}
	next := s.detailsAfter(e)
	s.trackOwnerSettings(h.By, e.Confined, func(own *OwnerSettings) { own.mergeDetails(s.Details, next) })
	s.trackTitle(Chapter{h.At, next.Title}, e.TitleScope)
	changed := next.changed(s.Details)
	if slices.Contains(changed, "rules") {
		s.RulesVersion++
	}
	s.Details = next
	s.Details.Policy = next.Policy.filled()
	revision := Revision{Seq: h.Seq, At: h.At, By: h.By, Changed: changed, Title: next.Title, Mode: next.Mode}
	s.history = append(slices.Clone(newest(s.history, HistoryMax-1)), revision)
}
