package room

import (
	"fmt"
	"slices"
	"time"

	"rotunda"
	"rotunda/control/sanitize"
)

// Limits on a recording's chapters.
const (
	ChaptersMax     = 100
	ChapterTitleMax = 120 // characters
)

// Access determines who may play a recording.
type Access string

// The kinds of access.
const (
	AccessLink    Access = ""        // anyone with the room's link; see also draft.withholdRecording
	AccessPublic  Access = "public"  // everyone; listed in the owner's podcast feed
	AccessPrivate Access = "private" // only the owner
)

// RecordingEdit holds the owner's non-destructive edits to a recording. It uses wall-clock times, because file positions
// shift when a speaker withdraws consent.
type RecordingEdit struct {
	Begins   time.Time `json:"begins,omitzero"` // zero: the start of the audio
	Ends     time.Time `json:"ends,omitzero"`   // zero: the end of the audio
	Access   Access    `json:"access,omitempty"`
	Chapters []Chapter `json:"chapters,omitempty"` // nil means derived from the room's titles and pins; never modified in place
	Dropped  []Upload  `json:"dropped,omitempty"`  // never modified in place

	Cuts        Cuts    `json:"cuts,omitempty"`        // never modified in place
	Title       string  `json:"title,omitempty"`       // empty: the room's title
	Description *string `json:"description,omitempty"` // nil: the room's description; never modified in place

	Shared bool `json:"shared,omitempty"` // the owner chose AccessLink before the room ended
}

// DroppedMax is how many uploaded passages can be dropped from a recording.
const DroppedMax = 200

// Upload is a passage that a speaker uploaded after an outage. Its times are in milliseconds since 1970, and Until is exclusive.
type Upload struct {
	SSRC  rotunda.SSRC `json:"ssrc"`
	From  int64        `json:"from"`
	Until int64        `json:"until"`
}

// Overlaps reports whether two passages have audio in common.
func (u Upload) Overlaps(o Upload) bool {
	return u.SSRC == o.SSRC && u.From < o.Until && o.From < u.Until
}

// Trimmed reports whether the edit removes the start or the end of the recording.
func (e RecordingEdit) Trimmed() bool { return !e.Begins.IsZero() || !e.Ends.IsZero() }

// Chapter is a titled section of a recording.
type Chapter struct {
	At    time.Time `json:"at"`
	Title string    `json:"title"`
}

// EditRecording edits a recording. Nil fields are unchanged.
type EditRecording struct {
	Begins, Ends  *time.Time
	Access        *Access
	Chapters      *[]Chapter
	Drop, Restore []Upload

	AddCuts, RemoveCuts []Cut
	Title, Description  *string // an empty title restores the room's title
}

func (EditRecording) Name() string                         { return "record_edit" }
func (EditRecording) subject(*State, Actor) rotunda.UserID { return "" }

func (c EditRecording) decide(d *draft) error {
	if d.Recording.Since.IsZero() {
		return fmt.Errorf("nothing was recorded: %w", ErrConflict)
	}
	next := d.Recording.Edit
	replace(&next.Begins, c.Begins)
	replace(&next.Ends, c.Ends)
	if c.Access != nil {
		next.Access, next.Shared = *c.Access, *c.Access == AccessLink && d.Phase != Ended
	}
	if !next.Ends.IsZero() && !next.Begins.Before(next.Ends) {
		return fmt.Errorf("ends: %w: must be later than begins", ErrInvalid)
	}
	if !slices.Contains([]Access{AccessLink, AccessPublic, AccessPrivate}, next.Access) {
		return fmt.Errorf("access: %w: must be link, public or private", ErrInvalid)
	}
	if next.Access == AccessPublic && d.ID.Private() {
		return fmt.Errorf("access: the recording of a private room cannot be public: %w", ErrConflict)
	}
	if c.Chapters != nil {
		if len(*c.Chapters) > ChaptersMax {
			return fmt.Errorf("chapters: %w: at most %d", ErrInvalid, ChaptersMax)
		}
		next.Chapters = nil
		for _, chapter := range *c.Chapters {
			title, err := sanitize.Line(chapter.Title, ChapterTitleMax)
			if err != nil || title == "" {
				return fmt.Errorf("chapters: %w: each title must have 1 to %d characters", ErrInvalid, ChapterTitleMax)
			}
			next.Chapters = append(next.Chapters, Chapter{chapter.At, title})
		}
		slices.SortStableFunc(next.Chapters, func(a, b Chapter) int { return a.At.Compare(b.At) })
	}
	var err error
	if next.Dropped, err = c.dropped(next.Dropped); err != nil {
		return err
	}
	if err := c.editReplay(d.State, &next); err != nil {
		return err
	}
	if !next.equal(d.Recording.Edit) {
		d.emit(EventRecordEdited{Edit: next})
	}
	return nil
}

// dropped returns the passages that are dropped after the command.
func (c EditRecording) dropped(before []Upload) (after []Upload, err error) {
	for _, u := range slices.Concat(before, c.Drop) {
		if !slices.Contains(after, u) && !slices.ContainsFunc(c.Restore, u.Overlaps) {
			after = append(after, u)
		}
	}
	switch {
	case slices.ContainsFunc(slices.Concat(c.Drop, c.Restore), func(u Upload) bool { return u.From >= u.Until }):
		return nil, fmt.Errorf("uploads: %w: use the IDs in the recording's index", ErrInvalid)
	case len(after) > DroppedMax:
		return nil, fmt.Errorf("dropUploads: %w: at most %d passages can be dropped", ErrInvalid, DroppedMax)
	}
	return after, nil
}

func init() {
	declare[EventRecordEdited]("recording_edited", public|urgent|recorded)
}

// EventRecordEdited replaces the owner's edits. With KeptBytes, it also keeps the replay.
type EventRecordEdited struct {
	Edit      RecordingEdit    `json:"edition"`
	KeptBytes int64            `json:"keptBytes,omitempty"` // see KeepRecording
	CutOut    []rotunda.UserID `json:"cutOut,omitempty"`    // see Consent.CutOut
}

func (e EventRecordEdited) apply(s *State, h Header) {
	s.applyKeeping(e, h.At)
	if e.Edit.Access == AccessPublic && s.Recording.Edit.Access != AccessPublic {
		s.Recording.PublishedBy = h.By
	}
	if e.Edit.Access == AccessPublic && s.Recording.Edit.Access != AccessPublic && s.Recording.PublishedAt.IsZero() {
		s.Recording.PublishedAt = h.At
	}
	if !s.Recording.Edit.sameAudio(e.Edit) {
		s.invalidateDuration(h.Seq)
	}
	s.Recording.Edit = e.Edit
}

func replace[T any](to, from *T) {
	if from != nil {
		*to = *from
	}
}

// sameAudio reports whether two edits select the same audio.
func (e RecordingEdit) sameAudio(o RecordingEdit) bool {
	return e.Begins.Equal(o.Begins) && e.Ends.Equal(o.Ends) && slices.Equal(e.Dropped, o.Dropped) && slices.EqualFunc(e.Cuts, o.Cuts, Cut.Equal)
}

func (e RecordingEdit) equal(o RecordingEdit) bool {
	sameDescription := e.Description == o.Description || e.Description != nil && o.Description != nil && *e.Description == *o.Description
	return e.sameAudio(o) && e.Access == o.Access && e.Shared == o.Shared && e.Title == o.Title && sameDescription &&
		slices.EqualFunc(e.Chapters, o.Chapters, func(a, b Chapter) bool { return a.At.Equal(b.At) && a.Title == b.Title })
}

// Chapters returns the owner's chapters or, by default, chapters derived from the room's titles, pinned links and answered
// questions. There are at most ChaptersMax.
func (s *State) Chapters() []Chapter {
	if own := s.Recording.Edit.Chapters; own != nil {
		return own
	}
	return s.derivedChapters()
}
