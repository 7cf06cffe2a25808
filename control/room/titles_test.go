package room

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"rotunda"
)

func (st *seriesTest) chapterTitles() string {
	var all []string
	for _, c := range st.s.Chapters() {
		all = append(all, c.Title)
	}
	return strings.Join(all, ", ")
}

func (st *seriesTest) refuses(a Actor, cmd Command, want error) {
	st.Helper()
	if _, err := st.s.Decide(st.now, a, cmd); !errors.Is(err, want) {
		st.Errorf("%+v by %q = %v, want %v", cmd, a.User, err, want)
	}
}

func TestTitleScopes(t *testing.T) {
	for _, c := range []struct{ edits, episode, next, chapters string }{
		{"Ebb", "Ebb", "Ebb", "Tides, Ebb"},
		{"Ebb:room", "Ebb", "Tides", "Tides, Ebb"},
		{"Ebb:chapter Ebb:chapter Flood:chapter", "Tides", "Tides", "Tides, Ebb, Flood"},
		{"Ebb:room Flood:chapter", "Ebb", "Tides", "Tides, Ebb, Flood"},
		{"Ebb:chapter Ebb:room", "Ebb", "Tides", "Tides, Ebb"},
		{"Ebb:chapter Ebb", "Tides", "Tides", "Tides, Ebb"}, // clients send unchanged fields back
		{"Ebb:chapter Seas Flood:chapter", "Seas", "Seas", "Tides, Ebb, Seas, Flood"},
	} {
		st := newSeriesTest(t, "a", Weekly, Create{Record: true})
		st.do(who("ada"), Start{})
		for edit := range strings.FieldsSeq(c.edits) {
			title, scope, _ := strings.Cut(edit, ":")
			st.now = st.now.Add(time.Minute)
			st.do(who("ada"), Edit{Title: &title, TitleScope: TitleScope(scope), Description: new("About")})
			if got := st.s.View().Title; got != title {
				t.Errorf("%s: the live title is %q, want %q", c.edits, got, title)
			}
		}
		st.do(who("ada"), End{})
		if got := st.s.Summary().Title; got != c.episode || st.chapterTitles() != c.chapters {
			t.Errorf("%s: the episode is %q with %q, want %q with %q", c.edits, got, st.chapterTitles(), c.episode, c.chapters)
		}
		st.advance("2027-01-12T18:00:00Z")
		if d := st.s.Details; d.Title != c.next || d.Description != "About" {
			t.Errorf("%s: the next occurrence has %q and %q, want %q and the new description", c.edits, d.Title, d.Description, c.next)
		}
	}
}

func TestSeriesThatBeginsDuringAChapter(t *testing.T) {
	st := newSeriesTest(t, "a", Weekly, Create{})
	st.do(who("ada"), SetRepeat{})
	st.do(who("ada"), Start{})
	st.do(who("ada"), Edit{Title: new("Ebb"), TitleScope: TitleOfChapter})
	st.do(who("ada"), SetRepeat{Rule: Weekly, TimeZone: "UTC"})
	st.do(who("ada"), Edit{Title: new("Flood"), TitleScope: TitleOfChapter})
	if v := st.s.ViewFor(""); v.OwnTitle != "Tides" || v.Title != "Flood" {
		t.Errorf("the view has the titles %q and %q, want Tides and Flood", v.OwnTitle, v.Title)
	}
	st.do(who("ada"), End{})
	if st.advance("2027-01-12T18:00:00Z"); st.s.Details.Title != "Tides" {
		t.Errorf("the next occurrence is %q, want Tides", st.s.Details.Title)
	}
}

func TestInvalidTitleScopes(t *testing.T) {
	st := newSeriesTest(t, "a", Weekly, Create{})
	st.refuses(who("ada"), Edit{Title: new("Ebb"), TitleScope: TitleOfChapter}, ErrConflict)
	st.refuses(who("ada"), Edit{Title: new("Ebb"), TitleScope: "week"}, ErrInvalid)
	st.refuses(who("ada"), Edit{Title: new(" "), TitleScope: TitleOfRoom}, ErrInvalid)
	st.refuses(who("ada"), Edit{TitleScope: TitleOfRoom}, ErrInvalid)
}

func TestDerivedChapters(t *testing.T) {
	st := newSeriesTest(t, "a", Weekly, Create{Record: true})
	st.do(who("ada"), Start{})
	st.do(who("ada"), Edit{Title: new("Ebb"), TitleScope: TitleOfChapter})
	for i := range HistoryMax {
		st.do(who("ada"), Edit{Rules: new(fmt.Sprint("Rule ", i))})
	}
	for i, note := range []string{"", "HTTPS://example.org/moon", "Tables at www.example.org"} {
		st.do(who("ada"), ProposePin{URL: fmt.Sprint("https://example.org/", i), Note: note})
	}
	if got, want := st.chapterTitles(), "Tides, Ebb, Tables at www.example.org"; got != want {
		t.Errorf("chapters = %q, want %q", got, want)
	}
	st.do(who("ada"), Erase{})
	if state := encoded(t, st.s); strings.Contains(state, "Ebb") || strings.Contains(state, "Tides") {
		t.Errorf("the erased room has a title: %s", state)
	}
}

func TestSeriesKeepsItsChoiceToRecord(t *testing.T) {
	st := newSeriesTest(t, "a", Weekly, Create{})
	st.do(who("ada"), RecordSeries{On: true})
	for _, start := range []string{"2027-01-12T18:00:00Z", "2027-01-19T18:00:00Z"} {
		st.do(who("ada"), StopRecording{}) // applies to one occurrence
		st.do(who("ada"), End{})
		if st.advance(start); !st.s.Recording.On || !st.s.View().SeriesRecorded || st.s.HasConsented("ada") {
			t.Errorf("%s: recording = %+v with consents %v, want it on without consent", start, st.s.Recording, st.s.Consents())
		}
	}
	st.do(Manager(), RecordSeries{})
	st.do(who("ada"), Start{})
	st.do(who("bob"), Request{})
	st.do(who("ada"), SetRole{User: "bob", Role: rotunda.Host})
	st.refuses(who("bob"), RecordSeries{On: true}, ErrForbidden)
	st.refuses(Actor{System: true}, RecordSeries{On: true}, ErrForbidden)
	st.do(who("bob"), End{})
	if st.advance("2027-01-26T18:00:00Z"); st.s.Recording.On {
		t.Error("the series is still recorded")
	}
	st.do(who("ada"), SetRepeat{})
	st.refuses(who("ada"), RecordSeries{On: true}, ErrConflict)
}
