package room

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"rotunda"
	"rotunda/internal/instant"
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

	TimeZone string `json:"timeZone,omitempty"` // of the series when recording first started; an ended room no longer has the schedule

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
	// PublishedAt is when the recording was first published. Snapshots of releases up to 0.9.0 lack it.
	PublishedAt time.Time `json:"publishedAt,omitzero"`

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
	WhilePublished bool // the user was shown the text of ConsentToKeep
	Extend         bool // WhilePublished also applies to an existing consent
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
		d.emit(EventRecording{Owner: owner})
	}
	if d.actor.Manager {
		return nil
	}
	return GiveConsent{}.decide(d)
}

func (StopRecording) decide(d *draft) error {
	if d.Recording.On || d.Recording.Suspended {
		d.emit(EventRecordingStopped{})
	}
	return nil
}

func (SuspendRecording) decide(d *draft) error {
	if d.Recording.On && d.Phase == Live {
		d.emit(EventRecordingStopped{Reason: ReasonStorage})
	}
	return nil
}

func (ResumeRecording) decide(d *draft) error {
	if d.Recording.Suspended {
		owner, _ := d.RecordingOwner()
		d.emit(EventRecording{Owner: owner, Reason: ReasonStorage})
	}
	return nil
}

func (DeleteRecording) decide(d *draft) error {
	switch {
	case d.Phase != Ended:
		return fmt.Errorf("the recording can be deleted only after the room has ended: %w", ErrConflict)
	case !d.Recording.Since.IsZero():
		d.emit(EventRecordDropped{})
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
		d.emit(EventRecordKept{Node: c.Node})
	}
	return nil
}

func (c GiveConsent) decide(d *draft) error {
	u, version := d.actor.User, ConsentTextVersion
	if c.WhilePublished {
		version = ConsentToKeep
	}
	switch {
	case d.agreed[u].TextVersion >= version, d.agreed[u].TextVersion >= ConsentTextVersion && !c.Extend:
		return nil
	case len(d.agreed) >= voicesMax && !d.HasConsented(u):
		return fmt.Errorf("%d users have already consented: %w", voicesMax, ErrFull)
	}
	d.emit(EventRecordAgreed{User: u, Name: d.actor.Name, Count: version, Keep: Seconds((d.actor.RecordingKeep + time.Second - 1) / time.Second)})
	return nil
}

func (c WithdrawConsent) decide(d *draft) error {
	if u := c.subject(d.State, d.actor); d.HasConsented(u) {
		e := EventRecordRefused{User: u}
		if d.actor.System {
			e.WithdrawnAt = c.At.UTC()
		}
		d.emit(e)
	}
	return nil
}

func init() {
	declare[EventRecording]("recording_started", public|recorded)
	declare[EventRecordingStopped]("recording_stopped", public|urgent|recorded)
	declare[EventRecordDropped]("recording_deleted", public|urgent|recorded)
	declare[EventRecordKept]("recording_kept", public)
	declare[EventRecordAgreed]("recording_agreed", public)
	declare[EventRecordRefused]("recording_refused", public|urgent)
	declareRestriction[SuspendRecording]()
}

// EventRecording starts recording, or resumes it with the reason ReasonStorage.
type EventRecording struct {
	cause
	Owner rotunda.UserID `json:"owner,omitempty"` // of the recording
}

func (e EventRecording) apply(s *State, h Header) {
	if !s.Recording.Suspended {
		s.Recording.Announced = h.At
	}
	s.switchRecording(true, h.At, cmp.Or(e.Owner, h.By))
}

// EventRecordingStopped stops recording, or suspends it with the reason ReasonStorage.
type EventRecordingStopped struct{ cause }

func (e EventRecordingStopped) apply(s *State, h Header) {
	if s.cancelPreparedRecording() {
		return
	}
	suspends := e.Reason == ReasonStorage
	if suspends && !s.Recording.Suspended {
		s.trackOutage(h.At, func(*Participant) bool { return true })
	}
	s.switchRecording(false, h.At, h.By)
	s.Recording.Suspended = suspends
}

func (e EventRecordingStopped) adopt(s *State, _ Header) (Body, bool) {
	return e, e.Reason == ReasonStorage && s.Recording.On && s.Phase == Live
}

// switchRecording turns recording on or off. The owner counts only the first time.
func (s *State) switchRecording(on bool, at time.Time, owner rotunda.UserID) {
	s.endSuspension(at)
	r := &s.Recording
	if r.Since.IsZero() {
		r.Title, r.TimeZone = s.Details.Title, s.Series.Repeat.TimeZone
		r.Owner, r.OwnerName = owner, s.stage[owner].Name
	}
	r.On, r.Since = on, at
	r.Suspended = false
	s.addRecorders()
}

// cancelPreparedRecording undoes a recording that was turned on in a room that is still scheduled, and reports whether there was one.
// Nothing is recorded until the room is live, so the room then counts as never recorded, and offers no replay.
func (s *State) cancelPreparedRecording() bool {
	r := &s.Recording
	if s.Phase != Scheduled || !r.On {
		return false
	}
	r.On, r.Since = false, time.Time{}
	r.Title, r.Nodes = "", nil
	r.Owner, r.OwnerName = "", ""
	return true
}

// EventRecordDropped deletes the recording.
type EventRecordDropped struct{}

func (EventRecordDropped) apply(s *State, h Header) {
	s.Recording, s.agreed = Recording{DeletedAt: h.At, Owner: s.Recording.Owner}, nil
}

// EventRecordKept adds a node that has a copy of the recording.
type EventRecordKept struct{ atNode }

func (e EventRecordKept) apply(s *State, _ Header) { s.Recording.addNode(e.Node) }

// EventRecordAgreed records a user's consent.
type EventRecordAgreed struct {
	named
	Count int     `json:"count,omitempty"` // Consent.TextVersion
	Keep  Seconds `json:"keep,omitempty"`
}

func (e EventRecordAgreed) apply(s *State, h Header) {
	consent, existed := s.agreed[e.User]
	extended := existed && consent.TextVersion == ConsentTextVersion && e.Count == ConsentToKeep
	if !extended { // an extension still covers the audio since the first consent
		consent = Consent{At: h.At, Name: e.Name, Keep: e.Keep}
	}
	consent.TextVersion = e.Count
	put(&s.agreed, e.User, consent)
}

// EventRecordRefused withdraws a user's consent.
type EventRecordRefused struct {
	target
	WithdrawnAt time.Time `json:"withdrawnAt,omitzero"` // see WithdrawConsent.At
}

func (e EventRecordRefused) apply(s *State, h Header) {
	delete(s.agreed, e.User)
	s.Recording.withdraw(s.SSRC(e.User), cmp.Or(e.WithdrawnAt, h.At))
	if s.SSRC(e.User) != 0 {
		s.invalidateDuration(h.Seq)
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
	if v.Replay && !s.Recording.PublishedAt.IsZero() {
		v.PublishedAt = instant.Later(s.Recording.PublishedAt, s.EndedAt)
	}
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
