package room

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"rotunda"
)

// RecordingWords is the version of the consent question. Version 2 says who can play the recording, for how long it is kept, and
// that it may be published.
const RecordingWords = 2

// recordersMax is how many nodes a room remembers that have kept a part of its recording: the latest ones.
const recordersMax = 16

// Recording says whether what is said in a room is kept, and where.
type Recording struct {
	On    bool             `json:"on,omitempty"`
	Since time.Time        `json:"since,omitzero"`  // when it was switched on or off last; zero: never
	Title string           `json:"title,omitempty"` // the room's when it was first switched on
	Nodes []rotunda.NodeID `json:"nodes,omitempty"` // homes and standbys while it was on, the latest one last; never changed in place

	Edition Edition `json:"edition,omitzero"`

	Owner       rotunda.UserID `json:"owner,omitempty"` // use State.RecordingOwner
	OwnerName   string         `json:"ownerName,omitempty"`
	PublishedBy rotunda.UserID `json:"publishedBy,omitempty"` // use State.Publisher

	// WithdrawalKeys has the hashes of each user's withdrawal keys. It is never changed in place.
	WithdrawalKeys map[rotunda.UserID][]string `json:"withdrawalKeys,omitempty"`
	// Withdrawn has the time of each track's latest withdrawal. Audio of the track from before that time must be deleted, even if
	// the user has consented again. A track's times strictly increase. The map holds the latest voicesMax withdrawals and is never changed in place.
	Withdrawn map[rotunda.SSRC]time.Time `json:"withdrawn,omitempty"`
	// DroppedAt is when the recording was deleted, or zero. Only it and Owner survive the deletion.
	DroppedAt time.Time `json:"droppedAt,omitzero"`
}

// Agreement is somebody's consent to be recorded.
type Agreement struct {
	Words int       `json:"words"` // RecordingWords at that time
	At    time.Time `json:"at"`
	Name  string    `json:"name,omitempty"` // what they were called then
}

// Record has what is said kept from now on, of everybody who agrees; the actor does so by it.
type Record struct{}

// StopRecord ends that. What was kept stays.
type StopRecord struct{}

// AgreeRecord lets the actor's own voice be kept, wherever the room is recorded.
type AgreeRecord struct{}

// RefuseRecord takes that back, also for what was kept so far, and also after the room's end.
type RefuseRecord struct {
	User rotunda.UserID // empty: the actor
}

// DropRecord deletes what was kept of a room that is over, for good.
type DropRecord struct{}

// KeepRecord says that a node has a copy of what was recorded, too.
type KeepRecord struct{ Node rotunda.NodeID }

func (Record) Name() string       { return "record" }
func (KeepRecord) Name() string   { return "record_keep" }
func (StopRecord) Name() string   { return "record_stop" }
func (AgreeRecord) Name() string  { return "record_agree" }
func (RefuseRecord) Name() string { return "record_refuse" }

func (DropRecord) Name() string { return "record_drop" }

func (DropRecord) subject(*State, Actor) rotunda.UserID      { return "" }
func (Record) subject(*State, Actor) rotunda.UserID          { return "" }
func (KeepRecord) subject(*State, Actor) rotunda.UserID      { return "" }
func (StopRecord) subject(*State, Actor) rotunda.UserID      { return "" }
func (AgreeRecord) subject(_ *State, a Actor) rotunda.UserID { return a.User }
func (c RefuseRecord) subject(_ *State, a Actor) rotunda.UserID {
	if c.User != "" {
		return c.User
	}
	return a.User
}

// Recorded reports whether what u says is kept while the room is recorded, and may be heard again.
func (s *State) Recorded(u rotunda.UserID) bool {
	_, agreed := s.agreed[u]
	return agreed
}

// Agreements says who agreed to be recorded, and to which words. The map is the caller's to read.
func (s *State) Agreements() map[rotunda.UserID]Agreement { return s.agreed }

func (Record) decide(d *draft) error {
	if !d.Recording.On {
		owner, _ := d.RecordingOwner()
		d.emit(Event{Type: EventRecording, Owner: owner})
	}
	return AgreeRecord{}.decide(d)
}

func (StopRecord) decide(d *draft) error {
	if d.Recording.On {
		d.emit(Event{Type: EventRecordingStopped})
	}
	return nil
}

func (DropRecord) decide(d *draft) error {
	switch {
	case d.Phase != Ended:
		return fmt.Errorf("the recording can be deleted only after the room has ended: %w", ErrConflict)
	case !d.Recording.Since.IsZero():
		d.emit(Event{Type: EventRecordDropped})
	}
	return nil
}

func (c KeepRecord) decide(d *draft) error {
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

func (AgreeRecord) decide(d *draft) error {
	u := d.actor.User
	switch {
	case d.agreed[u].Words == RecordingWords:
		return nil
	case len(d.agreed) >= voicesMax && !d.Recorded(u):
		return fmt.Errorf("%d users have already consented: %w", voicesMax, ErrFull)
	}
	d.emit(Event{Type: EventRecordAgreed, User: u, Name: d.actor.Name, Count: RecordingWords})
	return nil
}

func (c RefuseRecord) decide(d *draft) error {
	if u := c.subject(d.State, d.actor); d.Recorded(u) {
		d.emit(Event{Type: EventRecordRefused, User: u})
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
		s.Recording.On, s.Recording.Since = e.Type == EventRecording, e.At
		s.recorders()
	case EventRecordDropped:
		s.Recording, s.agreed = Recording{DroppedAt: e.At, Owner: s.Recording.Owner}, nil
	case EventRecordKept:
		s.Recording.recordedBy(e.Node)
	case EventRecordEdited:
		if e.Edition == nil {
			return
		}
		if e.Edition.Access == AccessPublic && s.Recording.Edition.Access != AccessPublic {
			s.Recording.PublishedBy = e.By
		}
		s.Recording.Edition = *e.Edition
	case EventRecordKey:
		s.Recording.addWithdrawalKey(e.User, e.Note)
	case EventRecordAgreed:
		put(&s.agreed, e.User, Agreement{Words: e.Count, At: e.At, Name: e.Name})
	case EventRecordRefused:
		delete(s.agreed, e.User)
		s.Recording.withdraw(s.SSRC(e.User), e.At)
	}
}

// withdraw records a withdrawal of the track ssrc. A user who was never on stage has the SSRC 0 and no audio.
func (r *Recording) withdraw(ssrc rotunda.SSRC, at time.Time) {
	if ssrc == 0 {
		return
	}
	if before := r.Withdrawn[ssrc]; !at.After(before) { // clocks differ, and the store relies on the order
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

// recorders notes who records the room now.
func (s *State) recorders() {
	if !s.Recording.On {
		return
	}
	s.Recording.recordedBy(s.Standby.Node)
	s.Recording.recordedBy(s.Home)
}

// recordedBy notes a node, "" none, as the latest that has a part.
func (r *Recording) recordedBy(id rotunda.NodeID) {
	if id == "" || len(r.Nodes) > 0 && r.Nodes[len(r.Nodes)-1] == id {
		return
	}
	nodes := append(slices.DeleteFunc(slices.Clone(r.Nodes), func(n rotunda.NodeID) bool { return n == id }), id)
	r.Nodes = nodes[max(0, len(nodes)-recordersMax):]
}
