package room

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"rotunda"
)

// ConsentToKeep is the first version of the consent text that says that a published recording stays until it is unpublished.
const ConsentToKeep = 4

// Retention determines when recordings expire.
type Retention struct {
	Period    time.Duration `json:"period"`              // counts from the end of the room or, for a kept replay, from when it was unpublished
	Max       time.Duration `json:"max,omitempty"`       // how long after the end of its room even a kept replay expires; 0 means never
	NoKeeping bool          `json:"noKeeping,omitempty"` // no further replays may be kept; those that are kept stay
}

// Outlasts reports whether a kept replay outlasts other recordings.
func (r Retention) Outlasts() bool { return r.Max == 0 || r.Max > r.Period }

// Keeps reports whether owners can keep their replays.
func (r Retention) Keeps() bool { return r.Outlasts() && !r.NoKeeping }

// Keeping records that a replay is or was kept, which suspends its retention period.
type Keeping struct {
	Bytes       int64     `json:"bytes,omitempty" doc:"The size that counts towards the owner's limit. Omitted after unpublishing." example:"14420000"`
	Unpublished time.Time `json:"unpublishedAt,omitzero" required:"false" doc:"When the replay was unpublished." example:"2027-11-23T12:00:00Z"`
	Released    int64     `json:"releasedBytes,omitempty" doc:"The size that counted until the replay was unpublished." example:"14420000"`
}

// Active reports whether the replay stays until it is unpublished.
func (k Keeping) Active() bool { return k.Bytes > 0 }

// Expiry returns when the recording of an ended room expires. For a kept replay, it assumes that it is unpublished now.
func (r Retention) Expiry(now, ended time.Time, k Keeping) time.Time {
	from := cmp.Or(k.Unpublished, ended)
	if k.Active() {
		from = now
	}
	expires := ended.Add(max(0, from.Sub(ended))).Add(r.Period)
	if limit := ended.Add(r.Max); r.Max > 0 && expires.After(limit) {
		return limit
	}
	return expires
}

// within returns r with a period no longer than the one that speakers have consented to, unless that is unknown.
func (r Retention) within(consented Seconds) Retention {
	if consented > 0 {
		r.Period = min(r.Period, time.Duration(consented)*time.Second)
	}
	return r
}

// consentedKeep returns the shortest retention period that a speaker has consented to, or 0 if none is known.
func (s *State) consentedKeep() (shortest Seconds) {
	for u, consent := range s.agreed {
		if consent.Keep > 0 && s.SSRC(u) != 0 {
			shortest = min(cmp.Or(shortest, consent.Keep), consent.Keep)
		}
	}
	return shortest
}

// latest returns the latest of a room's times. A room seems to end before its creation or its start if the clock jumped back.
func latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }

// RetainedFrom returns when the retention periods of an ended room start.
func (s *State) RetainedFrom() time.Time { return latest(s.CreatedAt, s.StartedAt, s.EndedAt) }

// RetainedFrom is like [State.RetainedFrom].
func (s *Summary) RetainedFrom() time.Time {
	return latest(s.CreatedAt, *cmp.Or(s.StartedAt, &s.CreatedAt), *cmp.Or(s.EndedAt, &s.CreatedAt))
}

// RecordingExpiry returns when the room's recording expires, assuming that the room ends now if it is still open.
func (s *State) RecordingExpiry(now time.Time, r Retention) time.Time {
	return r.within(s.consentedKeep()).Expiry(now, latest(s.RetainedFrom(), cmp.Or(s.EndedAt, now)), s.Recording.Kept)
}

// RecordingExpired reports whether the room has ended and its recording, if any, has expired. An expired recording is hidden.
// Package expiry decides when it is deleted.
func (s *State) RecordingExpired(now time.Time, r Retention) bool {
	return s.Phase == Ended && now.After(s.RecordingExpiry(now, r))
}

// RecordingExpired is like [State.RecordingExpired].
func (s *Summary) RecordingExpired(now time.Time, r Retention) bool {
	return s.EndedAt != nil && now.After(r.within(s.ConsentedKeep).Expiry(now, s.RetainedFrom(), s.Kept))
}

// KeepRecording keeps a published replay until it is unpublished. It counts as the actor's consent to that, unless the actor is
// a manager. The caller checks the expiry and the owner's storage limit.
type KeepRecording struct {
	Bytes  int64
	CutOut []rotunda.UserID // the speakers who have no speech in the edited replay
}

// Name returns the command name of [EditRecording], because it needs the same permissions.
func (KeepRecording) Name() string                         { return EditRecording{}.Name() }
func (KeepRecording) subject(*State, Actor) rotunda.UserID { return "" }

func (c KeepRecording) decide(d *draft) error {
	limited := d.NotConsentingToKeep(d.actor.User)
	switch missing := slices.DeleteFunc(slices.Clone(limited), func(u rotunda.UserID) bool { return slices.Contains(c.CutOut, u) }); {
	case d.Recording.Kept.Active():
		return nil
	case d.Phase != Ended || d.Recording.Edit.Access != AccessPublic:
		return fmt.Errorf("only the published recording of an ended room can be kept: %w", ErrConflict)
	case len(missing) > 0:
		return fmt.Errorf("the speakers %v consented only to the retention period: %w", missing, ErrConflict)
	case c.Bytes <= 0:
		return fmt.Errorf("the recording has no audio: %w", ErrConflict)
	}
	d.emit(EventRecordEdited{Edit: d.Recording.Edit, KeptBytes: c.Bytes, CutOut: limited})
	return nil
}

// NotConsentingToKeep returns the recorded speakers, apart from caller, whose consent does not cover a kept replay.
func (s *State) NotConsentingToKeep(caller rotunda.UserID) (users []rotunda.UserID) {
	for u, consent := range s.agreed {
		if u != caller && s.SSRC(u) != 0 && consent.TextVersion < ConsentToKeep {
			users = append(users, u)
		}
	}
	slices.Sort(users)
	return users
}

// viewLimitedConsents shows the host and co-hosts whose consent would prevent keeping the replay, while they can still act on it.
func (s *State) viewLimitedConsents(v *ViewRecording, reader rotunda.UserID) {
	if s.Phase == Ended || !s.Moderates(reader) {
		return
	}
	owner, _ := s.RecordingOwner()
	for _, u := range s.NotConsentingToKeep(reader) {
		if u != owner && !s.team[u] { // they consent by keeping the replay
			put(&v.Limited, u, s.agreed[u].Name)
		}
	}
}

// ConsentExpired reports whether u was cut out of a kept replay, and the period to which they consented has passed. Their audio is
// then hidden. Package expiry decides when it is deleted.
func (s *State) ConsentExpired(u rotunda.UserID, now time.Time, r Retention) bool {
	consent := s.agreed[u]
	return consent.CutOut && now.After(r.within(consent.Keep).Expiry(now, s.RetainedFrom(), Keeping{}))
}

// applyKeeping applies an EventRecordEdited.
func (s *State) applyKeeping(e EventRecordEdited, at time.Time) {
	switch k := &s.Recording.Kept; {
	case e.KeptBytes > 0:
		*k = Keeping{Bytes: e.KeptBytes}
		for u, consent := range s.agreed {
			consent.CutOut = slices.Contains(e.CutOut, u)
			s.agreed[u] = consent
		}
	case k.Active() && e.Edit.Access != AccessPublic:
		*k = Keeping{Unpublished: at, Released: k.Bytes}
	}
}
