package transcript

import (
	"cmp"
	"slices"
	"time"

	"rotunda"
	"rotunda/control/room"
)

// Line is a final caption line as it is stored.
type Line struct {
	ID       string         `json:"id"` // unique in the room; a later line with the same ID replaces this one
	Language string         `json:"lang"`
	Speaker  rotunda.UserID `json:"speaker,omitempty"`
	Text     string         `json:"text"`
	Machine  bool           `json:"machine,omitempty"`
	Edited   bool           `json:"edited,omitempty"`
	Start    int64          `json:"start"` // wall-clock time in Unix milliseconds
	End      int64          `json:"end"`
	// Consents holds, for each user whose speech the line may contain, the time of the consent under which it was stored,
	// in Unix milliseconds. A consent that is given again has another time, so it does not restore the line.
	Consents map[rotunda.UserID]int64 `json:"consents"`
}

// forgottenFunc is the type of Config.Forgotten.
type forgottenFunc = func(rotunda.UserID) (at, latest time.Time)

// admit returns l with the consents of its speaker and of users. ok is false if the room is not being recorded, or if the
// line began before the recording or before one of these users consented.
func admit(s *room.State, l Line, users []rotunda.UserID) (_ Line, ok bool) {
	if l.Text == "" { // a removal needs no consent
		return Line{ID: l.ID}, !s.Recording.Since.IsZero()
	}
	if s.Phase != room.Live || !s.Recording.On || l.Start < s.Recording.Since.UnixMilli() {
		return l, false
	}
	if l.Speaker != "" {
		users = append(slices.Clip(users), l.Speaker)
	}
	l.Consents = map[rotunda.UserID]int64{}
	for _, u := range users {
		c, ok := s.Consents()[u]
		if !ok || l.Start < c.At.UnixMilli() {
			return l, false
		}
		l.Consents[u] = c.At.UnixMilli()
	}
	return l, true
}

// withdrawn reports whether one of the line's consents has ended, by a withdrawal or by the deletion of a profile.
func (l Line) withdrawn(s *room.State, forgotten forgottenFunc) bool {
	for u, at := range l.Consents {
		c, ok := s.Consents()[u]
		if deleted, _ := forgotten(u); !ok || c.At.UnixMilli() != at || deleted.After(c.At) {
			return true
		}
	}
	return false
}

// latest returns the last version of each line, sorted by start time. It omits lines whose last version has no text.
func latest(stored []Line) []Line {
	var lines []Line
	index := map[string]int{}
	for _, l := range stored {
		if i, ok := index[l.ID]; ok {
			lines[i] = l
			continue
		}
		index[l.ID] = len(lines)
		lines = append(lines, l)
	}
	lines = slices.DeleteFunc(lines, func(l Line) bool { return l.Text == "" })
	slices.SortStableFunc(lines, func(a, b Line) int { return cmp.Compare(a.Start, b.Start) })
	return lines
}
