package room

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestCutsAndReplayDetails(t *testing.T) {
	st, ada := newSeriesTest(t, "a", Weekly, Create{Record: true}), who("ada")
	st.do(ada, Edit{Description: new("Weekly")})
	st.do(ada, Start{})
	began := st.now
	cut := func(from, until time.Duration) Cut {
		return Cut{began.Add(from * time.Second), began.Add(until * time.Second)}
	}
	refused := func(a Actor, c EditRecording, want error) {
		t.Helper()
		if _, err := st.s.Decide(st.now, a, c); !errors.Is(err, want) {
			t.Errorf("%+v: got %v, want %v", c, err, want)
		}
	}
	edit := EditRecording{AddCuts: []Cut{cut(4, 9), cut(1, 5)}, Title: new(" Spring tides "), Description: new("")}
	refused(ada, edit, ErrConflict)
	st.do(ada, End{})
	refused(who("bob"), edit, ErrForbidden)
	refused(ada, EditRecording{Title: new(strings.Repeat("a", TitleMax+1))}, ErrInvalid)
	var many []Cut
	for i := range time.Duration(CutsMax + 1) {
		many = append(many, cut(i, i+1))
	}
	for _, cuts := range [][]Cut{{cut(2, 2)}, {cut(2, 1)}, {{Until: began}}, {cut(1, 1e9)}, many} {
		refused(ada, EditRecording{AddCuts: cuts}, ErrInvalid)
	}

	st.do(ada, edit)
	if events := st.do(ada, edit); len(events) > 0 {
		t.Errorf("repeating the edit caused %v", events)
	}
	st.do(ada, EditRecording{Begins: new(time.Time), Ends: new(time.Time), Access: new(AccessPublic), Chapters: new([]Chapter)}) // an older client
	if got := st.s.View().Recording.Cuts; !slices.EqualFunc(got, []Cut{cut(1, 5), cut(4, 9)}, Cut.Equal) || !Cuts(got).Cover(got[0].From, got[1].Until) {
		t.Errorf("cuts = %v, want both in order", got)
	}
	if v := st.s.Summary(); v.Title != "Spring tides" || !v.DurationPending || st.s.ReplayDescription() != "" {
		t.Errorf("summary = %+v, description = %q; want the new title, a pending duration and no description", v, st.s.ReplayDescription())
	}
	if _, next, _, _ := st.s.NextOccurrence(st.now, nil); next.Title != "Tides" || next.Description != "Weekly" {
		t.Errorf("the next occurrence has %q and %q, want the room's own details", next.Title, next.Description)
	}

	st.do(ada, EditRecording{RemoveCuts: []Cut{cut(1, 5)}, Title: new("")})
	if got := st.s.Recording.Edit.Cuts; len(got) != 1 || !got[0].Equal(cut(4, 9)) || st.s.Summary().Title != "Tides" {
		t.Errorf("after undoing: cuts = %v, title = %q", got, st.s.Summary().Title)
	}
}
