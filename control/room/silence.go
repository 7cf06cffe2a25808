package room

import (
	"fmt"
	"slices"
	"time"

	"rotunda"
)

// ErrSilenced is the ErrForbidden of a silenced user who tries to unmute.
var ErrSilenced = fmt.Errorf("a moderator has silenced you: %w", ErrForbidden)

// ErrRaid is the ErrLocked of a new guest during a raid.
var ErrRaid = fmt.Errorf("new guests cannot join during a raid: %w", ErrLocked)

// Unsilence lets User unmute again, after a Mute with Hold or during a raid. They stay muted until they do.
type Unsilence struct{ User rotunda.UserID }

// StartRaid turns raid protection on. It silences everyone below co-host, closes requests and the speaker link, pauses the rotation, and
// keeps new guests out. It does not edit the policy, so EndRaid restores the room exactly, and a series inherits nothing.
type StartRaid struct{}

// EndRaid turns raid protection off. Users who were silenced individually stay silenced.
type EndRaid struct{}

func (Unsilence) Name() string { return "unsilence" }
func (StartRaid) Name() string { return "raid_start" }
func (EndRaid) Name() string   { return "raid_end" }

func (c Unsilence) subject(*State, Actor) rotunda.UserID { return c.User }
func (StartRaid) subject(*State, Actor) rotunda.UserID   { return "" }
func (EndRaid) subject(*State, Actor) rotunda.UserID     { return "" }

// ViewRaid describes raid protection.
type ViewRaid struct {
	Since time.Time `json:"since" doc:"When raid protection was turned on." example:"2026-11-23T12:11:00Z"`
}

// Raided reports whether raid protection is on.
func (s *State) Raided() bool { return !s.RaidSince.IsZero() }

// Silenced reports whether u may not unmute until a moderator allows it.
func (s *State) Silenced(u rotunda.UserID) bool {
	p := s.stage[u]
	return s.voices[u].silenced || s.Raided() && p.Role == rotunda.Speaker && !p.Trusted
}

// viewSilenced adds the silenced listeners that a reader may see.
func (s *State) viewSilenced(v *View, reader rotunda.UserID) {
	voices := s.voices
	if reader != WebhookReader && !s.Moderates(reader) {
		voices = only(voices, reader)
	}
	for u, voice := range voices {
		if voice.silenced && !s.Role(u).OnStage() {
			v.Silenced = append(v.Silenced, u)
		}
	}
	slices.Sort(v.Silenced)
}

// silencedListener reports whether u is silenced and not on stage.
func (s *State) silencedListener(u rotunda.UserID) bool {
	return s.voices[u].silenced && !s.Role(u).OnStage()
}

// raidExcludes reports whether a raid excludes a guest whose identity was created at guestSince, which is zero for other users. A guest who
// was new when the raid began stays excluded until it ends.
func (s *State) raidExcludes(guestSince time.Time) bool {
	return s.Raided() && s.IsNewGuest(s.RaidSince, Actor{GuestSince: guestSince})
}

// CheckRaid returns an error that wraps ErrLocked if a raid keeps u out. guestSince is as in Actor, and since is as for Admitted.
func (s *State) CheckRaid(u rotunda.UserID, guestSince, since time.Time) error {
	switch {
	case !s.raidExcludes(guestSince), !since.IsZero() && !since.After(s.RaidSince) && !s.removed.of(u).At.After(since):
	case s.Role(u).OnStage(), s.queue.has(u), s.expects(u), s.awaitsOwner(u):
	default:
		return ErrRaid
	}
	return nil
}

// silence decides a Mute with Hold. It also accepts a user who has just left the stage, so that stepping down does not evade it.
func (d *draft) silence(u rotunda.UserID, reason string) error {
	switch {
	case u == d.actor.User, u == d.Host:
		return fmt.Errorf("%s: the target cannot be yourself or the host: %w", u, ErrConflict)
	case d.SSRC(u) == 0:
		return fmt.Errorf("%s is not on stage: %w", u, ErrConflict)
	case !d.voices[u].silenced:
		d.emit(EventMuted{User: u, Hold: true, Reason: reason})
	}
	return nil
}

func (c Unsilence) decide(d *draft) error {
	switch {
	case !d.Silenced(c.User):
	case c.User == d.actor.User:
		return ErrSilenced
	default:
		d.emit(EventUnsilenced{User: c.User})
	}
	return nil
}

func (StartRaid) operation() string { return "startRaid" }

func (StartRaid) decide(d *draft) error {
	if d.Raided() {
		return nil
	}
	var open []rotunda.UserID
	for _, p := range d.Stage() {
		if p.Role == rotunda.Speaker && !p.Muted {
			open = append(open, p.User)
		}
	}
	if len(open) > 0 { // feeds and webhooks report the mutes as this event
		d.emit(EventMutedAll{Users: open})
	}
	d.emit(EventRaidStarted{})
	return nil
}

func (EndRaid) decide(d *draft) error {
	if d.Raided() {
		d.emit(EventRaidEnded{})
	}
	return nil
}

func init() {
	declare[EventUnsilenced]("unsilenced", public|urgent)
	declare[EventRaidStarted]("raid_started", public|urgent|recorded)
	declare[EventRaidEnded]("raid_ended", public|urgent|recorded)
	declareRestriction[StartRaid]()
}

// EventUnsilenced lets a user unmute again.
type EventUnsilenced struct{ affected }

func (e EventUnsilenced) apply(s *State, _ Header) {
	s.setSilenced(e.User, false)
	s.change(e.User, func(p *Participant) { p.Trusted = s.Raided() })
}

// EventRaidStarted turns raid protection on.
type EventRaidStarted struct{}

func (EventRaidStarted) apply(s *State, h Header) { s.setRaid(h.At) }

func (e EventRaidStarted) adopt(s *State, _ Header) (Body, bool) { return e, !s.Raided() }

// EventRaidEnded turns raid protection off.
type EventRaidEnded struct{}

func (EventRaidEnded) apply(s *State, _ Header) { s.setRaid(time.Time{}) }

// setRaid mutes the speakers itself, because an offline decision may not name all whose microphones are open when it is appended.
func (s *State) setRaid(since time.Time) {
	s.RaidSince = since
	for u := range s.stage {
		s.change(u, func(p *Participant) { p.Trusted, p.Muted = false, p.Muted || s.Raided() && p.Role == rotunda.Speaker })
	}
}

func (s *State) setSilenced(u rotunda.UserID, on bool) {
	if v, known := s.voices[u]; known {
		v.silenced = on
		s.voices[u] = v
	}
}

// silenceDue returns a time in the past if a silenced user is unmuted, and otherwise zero. That happens when a co-host is demoted during a
// raid, and in logs that releases up to 0.6.0 wrote.
func (s *State) silenceDue() time.Time {
	for u, p := range s.stage {
		if !p.Muted && s.Silenced(u) {
			return s.CreatedAt
		}
	}
	return time.Time{}
}

// muteSilenced mutes the users that silenceDue reports.
func (d *draft) muteSilenced() {
	if d.Phase == Ended || d.silenceDue().IsZero() {
		return
	}
	var open []rotunda.UserID
	for _, p := range d.Stage() {
		if !p.Muted && d.Silenced(p.User) {
			open = append(open, p.User)
		}
	}
	d.emitAsNode(EventMutedAll{Users: open})
}
