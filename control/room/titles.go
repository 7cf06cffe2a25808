package room

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// TitleScope limits what a new title applies to. The zero value renames the room and, for its owner, the series.
type TitleScope string

// The scopes of a title.
const (
	TitleOfRoom    TitleScope = "room"    // later occurrences do not inherit it
	TitleOfChapter TitleScope = "chapter" // it lasts until the next title or the end of the room
)

// titles holds the effects of edits with the scope TitleOfChapter.
type titles struct {
	// Room is the room's own title while Details.Title is that of a chapter, and empty otherwise.
	Room string `json:"room,omitempty"`
	// Chapters has the first ChaptersMax titles, because other edits push them out of the history. It is never modified in place.
	Chapters []Chapter `json:"chapters,omitempty"`
}

// ownTitle returns the title that the room will have after its end.
func (s *State) ownTitle() string { return cmp.Or(s.titles.Room, s.Details.Title) }

// decideScoped decides an edit that has a TitleScope. The title gets a separate event, because the scope does not apply to other fields.
func (c Edit) decideScoped(d *draft) error {
	switch {
	case c.TitleScope != TitleOfRoom && c.TitleScope != TitleOfChapter:
		return fmt.Errorf("titleScope: %w: must be room or chapter", ErrInvalid)
	case c.Title == nil:
		return fmt.Errorf("title: %w: required with titleScope", ErrInvalid)
	case c.TitleScope == TitleOfChapter && d.Phase != Live:
		return fmt.Errorf("a chapter can begin only while the room is live: %w", ErrConflict)
	}
	rest := c
	rest.Title, rest.TitleScope = nil, ""
	if err := rest.decide(d); err != nil {
		return err
	}
	next := d.Details
	next.Title = *c.Title
	next, err := next.checked()
	if err != nil {
		return err
	}
	if next.Title != d.Details.Title || c.TitleScope == TitleOfRoom && next.Title != d.ownTitle() {
		e := editEvent(d.Details, next)
		e.TitleScope = c.TitleScope
		d.emit(e)
	}
	return nil
}

// trackTitle remembers the room's own title during chapters. It must be called before an edit sets the title.
func (s *State) trackTitle(next Chapter, scope TitleScope) {
	switch {
	case scope == TitleOfChapter:
		s.titles.Room = s.ownTitle()
		if len(s.titles.Chapters) < ChaptersMax {
			s.titles.Chapters = append(slices.Clone(s.titles.Chapters), next)
		}
	case scope == TitleOfRoom, next.Title != s.Details.Title:
		s.titles.Room = ""
	}
}

// derivedChapters returns a chapter for each of the room's titles, described links and answered questions, up to ChaptersMax.
func (s *State) derivedChapters() []Chapter {
	all := append([]Chapter{{s.StartedAt, cmp.Or(s.Recording.Title, s.ownTitle())}}, s.titles.Chapters...)
	for _, r := range s.history {
		listed := slices.ContainsFunc(s.titles.Chapters, func(c Chapter) bool { return c.At.Equal(r.At) && c.Title == r.Title })
		if !listed && slices.Contains(r.Changed, "title") && !r.At.Before(s.StartedAt) {
			all = append(all, Chapter{r.At, r.Title})
		}
	}
	shown, _ := s.Pins()
	for _, p := range shown {
		if hasWords(p.Note) {
			all = append(all, Chapter{p.At, p.Note})
		}
	}
	for _, q := range s.Questions.Answered {
		if hasWords(q.Text) {
			all = append(all, Chapter{q.At, q.Text})
		}
	}
	slices.SortStableFunc(all, func(a, b Chapter) int { return a.At.Compare(b.At) })
	return all[:min(len(all), ChaptersMax)]
}

// hasWords reports whether s contains anything other than URLs.
func hasWords(s string) bool {
	return slices.ContainsFunc(strings.Fields(strings.ToLower(s)), func(word string) bool {
		return !strings.HasPrefix(word, "https://") && !strings.HasPrefix(word, "http://") && !strings.HasPrefix(word, "www.")
	})
}
