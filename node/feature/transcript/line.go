package transcript

import (
	"cmp"
	"slices"
	"time"

	"rotunda"
	"rotunda/control/caption"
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
	// Estimated means that the speech may have begun up to caption.CaptionerLag before Start.
	Estimated bool `json:"estimated,omitempty"`
}

// earliest returns the earliest time at which the line's speech may have begun.
func (l Line) earliest() int64 {
	if l.Estimated {
		return l.Start - caption.CaptionerLag.Milliseconds()
	}
	return l.Start
}

// forgottenFunc is the type of Config.Forgotten.
type forgottenFunc = func(rotunda.UserID) (at, latest time.Time)

// admit returns what to store for l. That is l with the consents of its speaker and of users, or a removal if one of them had
// not consented when the line began, because l may replace a stored line. ok is false if there is nothing to store: the room
// is not being recorded, or the line began before the recording.
//
// An interpreter's line is also a removal, because it repeats the words of a speaker whom it does not name.
func admit(s *room.State, l Line, users []rotunda.UserID) (_ Line, ok bool) {
	if s.Recording.Since.IsZero() {
		return l, false
	}
	if l.Text == "" { // a removal needs no consent
		return Line{ID: l.ID}, true
	}
	earliest := l.earliest()
	if l.Speaker != "" {
		users = append(slices.Clip(users), l.Speaker)
	}
	l.Consents = map[rotunda.UserID]int64{}
	for _, u := range users {
		c, ok := s.Consents()[u]
		if !ok || s.Interprets(u) != "" || earliest < c.At.UnixMilli() {
			return Line{ID: l.ID}, s.Phase == room.Live
		}
		l.Consents[u] = c.At.UnixMilli()
	}
	return l, s.Phase == room.Live && s.Recording.On && earliest >= s.Recording.Since.UnixMilli()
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

// expired reports whether one of the line's consents has expired. Such a line is hidden, but not yet deleted.
func (l Line) expired(s *room.State, now time.Time, keep room.Retention) bool {
	for u := range l.Consents {
		if s.ConsentExpired(u, now, keep) {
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
