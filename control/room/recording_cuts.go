package room

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

const (
	// CutsMax is how many passages can be cut from a recording.
	CutsMax = 100
	// cutSlack is how far a cut may extend beyond the room's lifetime. The audio's clock can differ from the log's.
	cutSlack = 24 * time.Hour
)

// Cut is a passage that the owner has removed from every output of a recording. The stored audio is unchanged.
type Cut struct {
	From  time.Time `json:"from" doc:"The wall-clock time at which the passage starts." example:"2026-11-23T12:11:12Z"`
	Until time.Time `json:"until" doc:"The wall-clock time at which it ends." example:"2026-11-23T12:11:16.5Z"`
}

// Equal reports whether two cuts have the same times, to the millisecond.
func (c Cut) Equal(o Cut) bool { return c.compare(o) == 0 }

func (c Cut) compare(o Cut) int {
	return cmp.Or(cmp.Compare(c.From.UnixMilli(), o.From.UnixMilli()), cmp.Compare(c.Until.UnixMilli(), o.Until.UnixMilli()))
}

// Cuts is a list of cuts, sorted by start time. Overlapping cuts are not merged, so that each can be undone.
type Cuts []Cut

// Overlap reports whether a cut removes any part of a period.
func (all Cuts) Overlap(from, until time.Time) bool {
	return slices.ContainsFunc(all, func(c Cut) bool { return c.From.Before(until) && from.Before(c.Until) })
}

// Cover reports whether the cuts remove all of a period, which must not be empty.
func (all Cuts) Cover(from, until time.Time) bool {
	for _, c := range all {
		if !c.From.After(from) && c.Until.After(from) {
			from = c.Until
		}
	}
	return !from.Before(until)
}

// EditsReplay reports whether the command adds cuts or sets the title or the description. Such a command needs an ended room.
func (c EditRecording) EditsReplay() bool {
	return len(c.AddCuts) > 0 || c.Title != nil || c.Description != nil
}

// editReplay applies the command's cuts, title and description to next.
func (c EditRecording) editReplay(s *State, next *RecordingEdit) (err error) {
	if c.EditsReplay() && s.Phase != Ended {
		return fmt.Errorf("a replay can be cut or renamed only after the room has ended: %w", ErrConflict)
	}
	if c.Title != nil {
		if next.Title, err = text("title", *c.Title, TitleMax, false); err != nil {
			return err
		}
	}
	if c.Description != nil {
		description, err := text("description", *c.Description, DescriptionMax, true)
		if err != nil {
			return err
		}
		if next.Description = &description; description == s.Details.Description {
			next.Description = nil
		}
	}
	next.Cuts, err = c.cuts(s)
	return err
}

// cuts returns the recording's cuts after the command.
func (c EditRecording) cuts(s *State) (after Cuts, err error) {
	for _, cut := range s.Recording.Edit.Cuts {
		if !slices.ContainsFunc(c.RemoveCuts, cut.Equal) {
			after = append(after, cut)
		}
	}
	for _, cut := range c.AddCuts {
		cut = Cut{cut.From.UTC().Truncate(time.Millisecond), cut.Until.UTC().Truncate(time.Millisecond)}
		if !cut.From.Before(cut.Until) || cut.From.Before(s.CreatedAt.Add(-cutSlack)) || cut.Until.After(s.EndedAt.Add(cutSlack)) {
			return nil, fmt.Errorf("addCuts: %w: from and until must be times during the room, and until must be later", ErrInvalid)
		}
		after = append(after, cut)
	}
	slices.SortFunc(after, Cut.compare)
	if after = slices.CompactFunc(after, Cut.Equal); len(after) > CutsMax {
		return nil, fmt.Errorf("addCuts: %w: a recording can have at most %d cuts", ErrInvalid, CutsMax)
	}
	return after, nil
}

// ReplayTitle returns the title that the owner has given the recording, or else the room's title.
func (s *State) ReplayTitle() string { return cmp.Or(s.Recording.Edit.Title, s.Details.Title) }

// ReplayDescription returns the description that the owner has given the recording, or else the room's description.
func (s *State) ReplayDescription() string {
	return *cmp.Or(s.Recording.Edit.Description, &s.Details.Description)
}

// viewReplay adds the recording's cuts, title and description to its view.
func (s *State) viewReplay(v *ViewRecording) {
	e := s.Recording.Edit
	v.Title, v.Cuts = e.Title, slices.Clone(e.Cuts)
	if e.Description != nil {
		v.Description = new(*e.Description)
	}
}
