package room

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"rotunda"
)

// ConsentTextVersion is the default version of the consent text; see also ConsentToKeep. Version 2 says who can play the recording,
// how long it is kept, and that it may be published. Version 3 adds speech that did not reach the room because of an outage.
const ConsentTextVersion = 3

// ConsentToBackfill is the first version of the consent text that covers such speech.
const ConsentToBackfill = 3

// recordersMax is the maximum length of Recording.Nodes. The most recent nodes are kept.
const recordersMax = 16

// Recording holds a room's recording state, including which nodes store the audio.
type Recording struct {
	On    bool      `json:"on,omitempty"`
	Since time.Time `json:"since,omitzero"` // when recording last started or stopped; zero if it never started
	// Suspended is set while recording is off only because no node can store the audio.
	Suspended bool `json:"suspended,omitempty"`

	Title string           `json:"title,omitempty"` // the room's title when recording first started
	Nodes []rotunda.NodeID `json:"nodes,omitempty"` // nodes that store a part or a copy, most recent last; never changed in place

	Announced time.Time `json:"announced,omitzero"`   // when a host last started recording; a resumption does not count
	Runs      []Run     `json:"runs,omitempty"`       // never changed in place
	Outages   []Outage  `json:"recoveries,omitempty"` // never changed in place

	Edit  RecordingEdit `json:"edition,omitzero"`
	Ready bool          `json:"ready,omitempty"` // the log has an EventRecordReady
	Kept  Keeping       `json:"kept,omitzero"`

	Duration Seconds `json:"duration,omitempty"` // 0 if unknown
	// Changed is the sequence number of the last trim or withdrawal after the end, until the recording is measured again.
	Changed uint64 `json:"changed,omitempty"`

	Owner       rotunda.UserID `json:"owner,omitempty"` // use State.RecordingOwner to read this field
	OwnerName   string         `json:"ownerName,omitempty"`
	PublishedBy rotunda.UserID `json:"publishedBy,omitempty"` // use State.Publisher to read this field

	// WithdrawalKeys holds the hashes of the keys that each user can withdraw consent with. It is never modified in
	// place.
	WithdrawalKeys map[rotunda.UserID][]string `json:"withdrawalKeys,omitempty"`
	// Withdrawn holds, for each track, the last time that its speaker withdrew consent. Audio of the track from before
	// that time must be deleted, even if the user has consented again. A track's times strictly increase. The map holds
	// the latest voicesMax withdrawals and is never modified in place.
	Withdrawn map[rotunda.SSRC]time.Time `json:"withdrawn,omitempty"`
	// DeletedAt is when the recording was deleted, or zero. Deletion clears every other field except Owner.
	DeletedAt time.Time `json:"droppedAt,omitzero"`
}

// Consent is a user's consent to be recorded.
type Consent struct {
	TextVersion int       `json:"words"` // version of the consent text; see [ConsentTextVersion]
	At          time.Time `json:"at"`
	Name        string    `json:"name,omitempty"` // the user's display name when they consented
	Keep        Seconds   `json:"keep,omitempty"` // the retention period that the text stated; 0 if it is unknown
	// CutOut is set if the replay was kept without this speaker. The consent then ends with its own period, even if the cuts are undone.
	CutOut bool `json:"cutOut,omitempty"`
}

// Record starts recording all users who consent. It also counts as the actor's consent, unless the actor is a manager.
type Record struct{}

// StopRecording stops recording. Audio that was already recorded is kept.
type StopRecording struct{}

// SuspendRecording stops recording because no node can store the audio. It is decided offline if necessary, because the log may be
// on the same disk.
type SuspendRecording struct{}

// ResumeRecording restarts a suspended recording.
type ResumeRecording struct{}

// ReasonStorage is the Reason of the events of SuspendRecording and ResumeRecording.
const ReasonStorage = "storage"

// GiveConsent gives the actor's consent to be recorded whenever the room is recorded.
type GiveConsent struct {
	WhilePublished bool // the user was shown the text of ConsentToKeep; an existing consent is not extended
}

// WithdrawConsent withdraws consent, including for audio that was already recorded. It is also allowed after the room has ended.
type WithdrawConsent struct {
	User rotunda.UserID // empty: the actor
	// At is set by a node that repeats a withdrawal which a restore has undone. Audio recorded after it is not deleted.
	At time.Time
}

// DeleteRecording permanently deletes the recording of a room that has ended.
type DeleteRecording struct{}

// AddRecordingCopy registers another node that has a copy of the recording.
type AddRecordingCopy struct{ Node rotunda.NodeID }

func (Record) Name() string           { return "record" }
func (AddRecordingCopy) Name() string { return "record_keep" }
func (StopRecording) Name() string    { return "record_stop" }
func (GiveConsent) Name() string      { return "record_agree" }
func (WithdrawConsent) Name() string  { return "record_refuse" }

func (DeleteRecording) Name() string { return "record_drop" }

// Like AddRecordingCopy, these commands come only from nodes.
func (SuspendRecording) Name() string { return AddRecordingCopy{}.Name() }
func (ResumeRecording) Name() string  { return AddRecordingCopy{}.Name() }

func (SuspendRecording) subject(*State, Actor) rotunda.UserID { return "" }
func (ResumeRecording) subject(*State, Actor) rotunda.UserID  { return "" }

func (DeleteRecording) subject(*State, Actor) rotunda.UserID  { return "" }
func (Record) subject(*State, Actor) rotunda.UserID           { return "" }
func (AddRecordingCopy) subject(*State, Actor) rotunda.UserID { return "" }
func (StopRecording) subject(*State, Actor) rotunda.UserID    { return "" }
func (GiveConsent) subject(_ *State, a Actor) rotunda.UserID  { return a.User }
func (c WithdrawConsent) subject(_ *State, a Actor) rotunda.UserID {
	if c.User != "" {
		return c.User
	}
	return a.User
}

// HasConsented reports whether u has consented to being recorded and to playback of the recording.
func (s *State) HasConsented(u rotunda.UserID) bool {
	_, agreed := s.agreed[u]
	return agreed
}

// Consents returns each user's consent. The caller must not modify the map.
func (s *State) Consents() map[rotunda.UserID]Consent { return s.agreed }

func (Record) decide(d *draft) error {
	if !d.Recording.On {
		owner, _ := d.RecordingOwner()
		d.emit(Event{Type: EventRecording, Owner: owner})
	}
	if d.actor.Manager {
		return nil
	}
	return GiveConsent{}.decide(d)
}

func (StopRecording) decide(d *draft) error {
	if d.Recording.On || d.Recording.Suspended {
		d.emit(Event{Type: EventRecordingStopped})
	}
	return nil
}

func init() {
	declareRestriction[SuspendRecording](restriction{
		event: EventRecordingStopped, urgent: true, recorded: true,
		applies: func(s *State, e Event, _ *Event) bool {
			return e.Reason == ReasonStorage && s.Recording.On && s.Phase == Live
		},
	})
}

func (SuspendRecording) decide(d *draft) error {
	if d.Recording.On && d.Phase == Live {
		d.emit(Event{Type: EventRecordingStopped, Reason: ReasonStorage})
	}
	return nil
}

func (ResumeRecording) decide(d *draft) error {
	if d.Recording.Suspended {
		owner, _ := d.RecordingOwner()
		d.emit(Event{Type: EventRecording, Owner: owner, Reason: ReasonStorage})
	}
	return nil
}

func (DeleteRecording) decide(d *draft) error {
	switch {
	case d.Phase != Ended:
		return fmt.Errorf("the recording can be deleted only after the room has ended: %w", ErrConflict)
	case !d.Recording.Since.IsZero():
		d.emit(Event{Type: EventRecordDropped})
	}
	return nil
}

func (c AddRecordingCopy) decide(d *draft) error {
	switch {
	case c.Node.Valid() != nil:
		return fmt.Errorf("node: %w", ErrInvalid)
	case d.Recording.Since.IsZero():
		return fmt.Errorf("nothing was recorded: %w", ErrConflict)
	case !slices.Contains(d.Recording.Nodes, c.Node):
		d.emit(Event{Type: EventRecordKept, Node: c.Node})
	}
	return nil
}

func (c GiveConsent) decide(d *draft) error {
	u, version := d.actor.User, ConsentTextVersion
	if c.WhilePublished {
		version = ConsentToKeep
	}
	switch {
	case d.agreed[u].TextVersion >= ConsentTextVersion:
		return nil
	case len(d.agreed) >= voicesMax && !d.HasConsented(u):
		return fmt.Errorf("%d users have already consented: %w", voicesMax, ErrFull)
	}
	d.emit(Event{Type: EventRecordAgreed, User: u, Name: d.actor.Name, Count: version, Keep: Seconds((d.actor.RecordingKeep + time.Second - 1) / time.Second)})
	return nil
}

func (c WithdrawConsent) decide(d *draft) error {
	if u := c.subject(d.State, d.actor); d.HasConsented(u) {
		e := Event{Type: EventRecordRefused, User: u}
		if d.actor.System {
			e.WithdrawnAt = c.At.UTC()
		}
		d.emit(e)
	}
	return nil
}

func (s *State) applyRecording(e Event) {
	switch e.Type {
	case EventRecording, EventRecordingStopped:
		if s.Recording.Since.IsZero() {
			s.Recording.Title, s.Recording.Owner = s.Details.Title, cmp.Or(e.Owner, e.By)
			s.Recording.OwnerName = s.stage[s.Recording.Owner].Name
		}
		if e.Type == EventRecording && !s.Recording.Suspended {
			s.Recording.Announced = e.At
		}
		s.Recording.On, s.Recording.Since = e.Type == EventRecording, e.At
		s.Recording.Suspended = !s.Recording.On && e.Reason == ReasonStorage
		s.addRecorders()
	case EventRecordDropped:
		s.Recording, s.agreed = Recording{DeletedAt: e.At, Owner: s.Recording.Owner}, nil
	case EventRecordKept:
		s.Recording.addNode(e.Node)
	case EventRecordReady:
		s.Recording.Ready = true
		s.applyDuration(e)
	case EventRecordMeasured:
		s.applyDuration(e)
	case EventRecordEdited:
		if e.Edit == nil {
			return
		}
		s.applyKeeping(e)
		if e.Edit.Access == AccessPublic && s.Recording.Edit.Access != AccessPublic {
			s.Recording.PublishedBy = e.By
		}
		if !s.Recording.Edit.sameAudio(*e.Edit) {
			s.invalidateDuration(e)
		}
		s.Recording.Edit = *e.Edit
	case EventRecordKey:
		s.Recording.addWithdrawalKey(e.User, e.Note)
	case EventRecordAgreed:
		put(&s.agreed, e.User, Consent{TextVersion: e.Count, At: e.At, Name: e.Name, Keep: e.Keep})
	case EventRecordRefused:
		delete(s.agreed, e.User)
		s.Recording.withdraw(s.SSRC(e.User), cmp.Or(e.WithdrawnAt, e.At))
		if s.SSRC(e.User) != 0 {
			s.invalidateDuration(e)
		}
	}
}

// withdraw records that the speaker of the track ssrc has withdrawn consent. It ignores the SSRC 0, which means that
// the user was never on stage and has no audio.
func (r *Recording) withdraw(ssrc rotunda.SSRC, at time.Time) {
	if ssrc == 0 {
		return
	}
	if before := r.Withdrawn[ssrc]; !at.After(before) { // node clocks may differ, but the recording store needs increasing times
		at = before.Add(time.Millisecond)
	}
	all := maps.Clone(r.Withdrawn)
	if _, known := all[ssrc]; !known && len(all) >= voicesMax {
		delete(all, slices.MinFunc(slices.Collect(maps.Keys(all)), func(a, b rotunda.SSRC) int {
			return cmp.Or(all[a].Compare(all[b]), cmp.Compare(a, b))
		}))
	}
	put(&all, ssrc, at)
	r.Withdrawn = all
}

// addRecorders adds the standby and the home to Recording.Nodes if recording is on.
func (s *State) addRecorders() {
	if !s.Recording.On {
		return
	}
	s.Recording.addNode(s.Standby.Node)
	if !s.Edges.Has(s.Home) {
		s.Recording.addNode(s.Home)
	}
}

// addNode makes id the most recent node that stores part of the recording. It ignores an empty id.
func (r *Recording) addNode(id rotunda.NodeID) {
	if id == "" || len(r.Nodes) > 0 && r.Nodes[len(r.Nodes)-1] == id {
		return
	}
	nodes := append(slices.DeleteFunc(slices.Clone(r.Nodes), func(n rotunda.NodeID) bool { return n == id }), id)
	r.Nodes = nodes[max(0, len(nodes)-recordersMax):]
}

// summarizeRecording adds what lists show of an ended room's recording. If every speaker has withdrawn, there is no audio.
func (s *State) summarizeRecording(v *Summary) {
	if s.Phase != Ended || s.Recording.Since.IsZero() || len(s.agreed) == 0 {
		return
	}
	v.Recorded, v.Replay = true, s.Recording.Edit.Access == AccessPublic && !s.ID.Private() && !s.onlySilenceAgreed()
	v.RecordingPrivate = s.Recording.Edit.Access == AccessPrivate
	v.RecordingReady, v.Duration, v.DurationPending = s.Recording.Ready, s.Recording.Duration, s.Recording.Changed != 0
	v.Kept, v.ConsentedKeep = s.Recording.Kept, s.consentedKeep()
	if owner, name := s.RecordingOwner(); owner != s.Host {
		v.RecordingOwner, v.RecordingOwnerName = owner, name
	}
	if v.Replay && s.Publisher() != s.Host {
		v.Publisher = s.Publisher()
	}
}

// onlySilenceAgreed reports whether users have spoken, and none of them has agreed to the recording, as after the only speaker withdraws.
func (s *State) onlySilenceAgreed() (only bool) {
	for u, v := range s.voices {
		if _, agreed := s.agreed[u]; agreed && v.talk.Spoke > 0 {
			return false
		}
		only = only || v.talk.Spoke > 0
	}
	return only
}
