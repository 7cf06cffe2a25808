package room

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"rotunda"
	"rotunda/internal/instant"
)

const (
	// MissedMax is the number of consecutive missed occurrences after which a series stops.
	MissedMax = 3
	// BurstMax is how many occurrences a series can create in quick succession before it stops. The allowance grows back
	// by one for every burstRefill that an occurrence lasts. Without it, skipping in a loop would create unlimited rooms.
	BurstMax    = 60
	burstRefill = 12 * time.Hour
)

var errNotSeriesOwner = fmt.Errorf("only the owner of the series can change it: %w", ErrForbidden)

// Series links a room to the other occurrences of a recurring room. Each occurrence is a room of its own, and only one
// of them is scheduled or live at a time. Series is zero for a room that has never been part of a series.
//
// It is separate from Details in the stored events and snapshots.
type Series struct {
	// Seed is a secret that all occurrences share. The next occurrence's ID is derived from it, so every node
	// computes the same ID and no user can.
	Seed   string         `json:"seed,omitempty"`
	Repeat Repeat         `json:"repeat,omitzero"`  // zero after the series has stopped or moved on to Next
	Missed int            `json:"missed,omitempty"` // consecutive missed occurrences before this one
	Next   rotunda.RoomID `json:"next,omitempty"`
	Burst  int            `json:"burst,omitempty"` // the part of BurstMax that is used up
	// Owner holds the settings that the next occurrence inherits, if another user has changed this room's settings.
	// Apply derives it, so it appears in snapshots but not in events.
	Owner *OwnerSettings `json:"owner,omitempty"`
	// Temporary lists the users who are host or co-host of this occurrence only. Apply derives it too, and never modifies
	// it in place.
	Temporary []rotunda.UserID `json:"temporary,omitempty"`
}

// Active reports whether another occurrence is still to be created from this room.
func (s Series) Active() bool { return s.Repeat.Rule != "" }

// ID returns the public identifier of the series, or "" if there is no series. It does not reveal any room's ID.
func (s Series) ID() string {
	if s.Seed == "" {
		return ""
	}
	return proof(s.Seed)[:16]
}

// SetRepeat makes a room recurring or changes its schedule. The schedule begins at the room's start time. An empty
// Rule stops the series and leaves this occurrence unchanged.
type SetRepeat struct {
	Rule     RepeatRule
	TimeZone string
	Seed     string // random; used only if the room is not yet part of a series
}

// CompleteOccurrence records that the series has moved on from an ended room to Next. An empty Next means that the
// series has stopped.
type CompleteOccurrence struct{ Next rotunda.RoomID }

// Name implements Command.
func (SetRepeat) Name() string { return "repeat" }

// Name implements Command.
func (CompleteOccurrence) Name() string { return "repeat_next" }

func (SetRepeat) subject(*State, Actor) rotunda.UserID          { return "" }
func (CompleteOccurrence) subject(*State, Actor) rotunda.UserID { return "" }

func (c SetRepeat) decide(d *draft) error {
	was := d.Series
	switch {
	case was.Active() && !d.actor.System && !d.actor.ActsFor(was.Repeat.Host):
		return errNotSeriesOwner
	case c.Rule == "":
		if was.Active() {
			d.emit(EventSeries{Series: &Series{Seed: was.Seed, Burst: was.Burst}})
		}
		return nil
	case d.actor.System && !d.actor.Manager:
		return fmt.Errorf("a node can only stop a series: %w", ErrForbidden)
	case d.Details.StartsAt.IsZero():
		return fmt.Errorf("startsAt: %w: required for a recurring room", ErrInvalid)
	case was.Seed == "" && c.Seed == "":
		return fmt.Errorf("seed: %w: required for a new series", ErrInvalid)
	}
	r, err := newRepeat(c.Rule, c.TimeZone, d.Details.StartsAt)
	if err != nil {
		return err
	}
	if old := was.Repeat; r.Rule == old.Rule && r.TimeZone == old.TimeZone && r.LocalTime == old.LocalTime {
		return nil
	}
	r.Host, r.Since = cmp.Or(d.Show, d.actor.User, was.Repeat.Host, d.Owner()), d.now // a manager does not change the owner
	d.emit(EventSeries{Series: &Series{Seed: cmp.Or(was.Seed, c.Seed), Repeat: r, Burst: was.Burst}})
	return nil
}

func (c CompleteOccurrence) decide(d *draft) error {
	if d.Phase != Ended {
		return fmt.Errorf("the room has not ended: %w", ErrConflict)
	}
	// One node may stop the series while another, which has not seen the host's ban yet, creates the next occurrence.
	// The link to that occurrence is then still recorded.
	if was := d.Series; was.Active() || was.Seed != "" && was.Next == "" && c.Next != "" {
		d.emit(EventSeries{Series: &Series{Seed: was.Seed, Next: c.Next}})
	}
	return nil
}

// Cancelled reports whether the room ended without having started.
func (s *State) Cancelled() bool { return s.Phase == Ended && s.StartedAt.IsZero() }

// AwaitsNext reports whether the room has ended and its series has neither moved on nor stopped.
func (s *State) AwaitsNext() bool { return s.Phase == Ended && s.Series.Active() }

// NextOccurrence returns the command that creates the room after s, and the user who hosts it. The result ok is false
// if the series is abandoned, which means that MissedMax occurrences in a row were neither started nor cancelled, or if
// it has exceeded BurstMax. gone reports whether a user who has been a co-host since the given time has been banned
// outside this room, or has deleted their profile; nil means that no user has.
func (s *State) NextOccurrence(now time.Time, gone func(u rotunda.UserID, since time.Time) bool) (host Actor, cmd Create, ok bool, err error) {
	if s.Show != "" {
		return s.NextOccurrenceOf(s.AppointedHost(), now, gone)
	}
	return s.NextOccurrenceOf(s.Series.Repeat.Host, now, gone)
}

// NextOccurrenceOf is like NextOccurrence, with the given user as the host.
func (s *State) NextOccurrenceOf(u rotunda.UserID, now time.Time, gone func(rotunda.UserID, time.Time) bool) (host Actor, cmd Create, ok bool, err error) {
	series := Series{Seed: s.Series.Seed, Burst: max(0, s.Series.Burst+1-int(s.EndedAt.Sub(s.CreatedAt)/burstRefill))}
	if s.Cancelled() && !s.EndedAt.Before(s.missedAt()) {
		series.Missed = s.Series.Missed + 1
	}
	if series.Missed >= MissedMax || series.Burst > BurstMax {
		return Actor{}, Create{}, false, nil
	}
	var start time.Time
	series.Repeat, start, err = s.Series.Repeat.next(instant.Later(now, s.Details.StartsAt))
	if err != nil {
		return Actor{}, Create{}, false, err
	}
	own := s.ownerSettings()
	in := &inheritance{
		series: series, setup: s.Setup, policy: own.Details.Policy, admission: inheritable(own.Admission),
		captions: own.Captions, interpretation: own.Interpretation, bans: slices.DeleteFunc(s.seriesBans(), func(b SeriesBan) bool { return b.User == u }),
	}
	in.cohosts, in.team = s.inheritedCohosts(u, in.policy, gone), s.remainingTeam(gone)
	in.inheritCaptionURL(s)
	in.inheritLink(s)
	in.entrants = s.entrantsOf(append(in.admission.links(), in.cohostLink))

	cmd = Create{StartsAt: &start, Admission: SetAdmission{Visibility: new(s.Visibility())}, inherited: in}
	cmd.inherit(own.Details, s.Setup, s.fixedPart, s.showPart)
	host = Actor{User: u, Name: s.called(u, "")}
	return host, cmd, true, nil
}

// summarizeSeries adds the series to a summary, unless the host's bans leave no space for it. The series then still
// continues, but later: when the ended room is compacted.
func (s *State) summarizeSeries(v *Summary) {
	if s.Series.Seed == "" {
		return
	}
	b, err := json.Marshal([]any{v.Faces, v.MoreSpeakers, v.Queue, s.Series.Repeat, `"faces":,"moreSpeakers":,"queue":,"repeat":,"series":`, s.Series.ID()})
	if err == nil && s.barred("", "")+len(b) <= barsMax {
		v.Series, v.Repeat = s.Series.ID(), s.Series.Repeat
	}
}

func init() {
	declare[EventSeries]("series_changed", public)
}

// EventSeries replaces the series or Setup.Record. The owner's settings and the temporary co-hosts remain while the series is active.
type EventSeries struct {
	Series       *Series     `json:"series,omitempty"`
	RecordSeries *bool       `json:"recordSeries,omitempty"`
	Entrants     Entrants    `json:"entrants,omitempty"` // inherited from the previous occurrence
	Bans         []SeriesBan `json:"bans,omitempty"`     // also inherited
}

func (e EventSeries) apply(s *State, _ Header) {
	s.addEntrants(e.Entrants)
	s.addBans(e.Bans)
	was := s.Series
	replace(&s.Series, e.Series)
	replace(&s.Setup.Record, e.RecordSeries)
	s.Series.Owner, s.Series.Temporary = nil, nil
	if s.Series.Active() {
		s.Series.Owner, s.Series.Temporary = was.Owner, was.Temporary
	}
}
