package lobby_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"rotunda"
	"rotunda/control/lobby"
	"rotunda/control/room"
)

var noon = time.Date(2026, 12, 21, 12, 0, 0, 0, time.UTC)

// live returns the summary of a room that has been live for the given duration.
func live(id, language string, since time.Duration) room.Summary {
	start := noon.Add(-since)
	return room.Summary{ID: rotunda.RoomID(id), State: room.Live, Language: language, CreatedAt: start, StartedAt: &start, Title: "Room " + id, HostName: "Ada"}
}

func newIndex(rooms ...room.Summary) *lobby.Index {
	var entries []*lobby.Entry
	for _, s := range rooms {
		entries = append(entries, lobby.NewEntry(s, nil))
	}
	return lobby.NewIndex(room.Live, entries)
}

func ids(rooms []*lobby.Entry) string {
	var out []string
	for _, e := range rooms {
		out = append(out, string(e.ID))
	}
	return strings.Join(out, " ")
}

func TestSuggestions(t *testing.T) {
	old := time.Hour
	rooms := newIndex(
		live("few", "en", old), live("many", "en", old), live("some", "en-GB", old), live("crowd", "de", old), live("unsaid", "", old),
		live("younger", "en", old-time.Minute), live("new1", "en", time.Minute), live("new2", "en", 2*time.Minute), live("neu", "de", time.Minute),
		live("hit", "en", time.Minute),
	)
	listeners := map[rotunda.RoomID]int{"few": 3, "many": 900, "some": 40, "crowd": 5000, "unsaid": 70, "hit": 300, "new1": 1}
	for _, c := range []struct {
		what      string
		languages []string
		want      string
	}{
		{"the user's language first, every fourth room new", []string{"en-US"}, "many hit some new1 few younger new2 unsaid crowd neu"},
		{"two languages", []string{"de", "en"}, "crowd many hit neu some few younger new1 new2 unsaid"},
		{"no languages", nil, "crowd many hit neu unsaid some few new1 younger new2"},
		{"a language that no room uses", []string{"sw"}, "unsaid crowd many neu hit some few new1 younger new2"},
	} {
		got, total, next := rooms.Suggest(lobby.NewQuery("", "", ""), lobby.Reader{Languages: c.languages, At: noon, Listeners: listeners}, lobby.Seen{}, 50)
		if ids(got) != c.want || total != 10 || next != nil {
			t.Errorf("%s: %s (of %d), want %s", c.what, ids(got), total, c.want)
		}
	}
}

func TestSearch(t *testing.T) {
	s := live("a", "", time.Hour)
	s.Title, s.HostName, s.Tags = "What the TIDE leaves behind", "Ada  Lovelace", []string{"sea", "café"}
	rooms := newIndex(s, live("b", "", time.Minute))
	for search, want := range map[string]int{
		"": 2, "tide": 1, "behind tide": 1, "lovelace": 1, "ada": 2, "Tide Ada CAFÉ": 1, "cafe\u0301": 1, "tide turns": 0, "  ": 2, "room b": 1,
	} {
		got, total, _ := rooms.List(lobby.NewQuery("", search, ""), nil, 10)
		if len(got) != want || total != want {
			t.Errorf("search %q = %s (total %d), want %d rooms", search, ids(got), total, want)
		}
	}
	if got, total, _ := rooms.List(lobby.NewQuery("sea", "b", ""), nil, 10); total != 1 || ids(got) != "a" {
		t.Errorf("tag and search = %s, want a", ids(got))
	}
}

// A client that pages through a list sees each room that exists throughout exactly once, even while other rooms are
// added and removed.
func TestPagingWhileRoomsChange(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		entries, listeners := map[string]*lobby.Entry{}, map[rotunda.RoomID]int{}
		draw := func(id string) *lobby.Entry {
			minutes := rapid.IntRange(0, 30).Draw(t, "minutes")
			listeners[rotunda.RoomID(id)] = rapid.IntRange(0, 5).Draw(t, "listeners")
			return lobby.NewEntry(live(id, rapid.SampledFrom([]string{"", "en", "de"}).Draw(t, "language"), time.Duration(minutes)*time.Minute), nil)
		}
		s := lobby.NewIndex(room.Live, nil)
		for i := range rapid.IntRange(0, 40).Draw(t, "rooms") {
			id := fmt.Sprint("r", i)
			entries[id] = draw(id)
			s.Replace(nil, entries[id])
		}
		stays := map[string]bool{}
		for id := range entries {
			stays[id] = true
		}
		suggest := rapid.Bool().Draw(t, "suggested")
		reader, limit := lobby.Reader{Languages: []string{"en"}, At: noon, Listeners: listeners}, rapid.IntRange(1, 9).Draw(t, "limit")
		var seen lobby.Seen
		var after *lobby.SortKey
		count := map[string]int{}
		snapshot, before := s.Snapshot(), ids(s.Entries())
		for page := 0; ; page++ {
			var some []*lobby.Entry
			more := false
			if suggest {
				var next *lobby.Seen
				if some, _, next = s.Suggest(lobby.Query{}, reader, seen, limit); next != nil {
					seen, more = *next, true
				}
			} else {
				some, _, after = s.List(lobby.Query{}, after, limit)
				more = after != nil
			}
			for _, e := range some {
				count[string(e.ID)]++
			}
			if !more {
				break
			}
			if removed := fmt.Sprint("r", rapid.IntRange(0, 39).Draw(t, "gone")); entries[removed] != nil {
				s.Replace(entries[removed], nil)
				delete(entries, removed)
				delete(stays, removed)
			}
			added := fmt.Sprint("late", page)
			entries[added] = draw(added)
			s.Replace(nil, entries[added])
		}
		for id := range stays {
			if count[id] != 1 {
				t.Fatalf("%s existed throughout and was listed %d times, want 1", id, count[id])
			}
		}
		for id, n := range count {
			if n > 1 {
				t.Fatalf("%s was listed %d times, want at most 1", id, n)
			}
		}
		if got := ids(snapshot.Entries()); got != before {
			t.Fatalf("the snapshot changed from %s to %s", before, got)
		}
		if !slices.IsSortedFunc(s.Entries(), func(a, b *lobby.Entry) int { return b.StartedAt.Compare(*a.StartedAt) }) {
			t.Fatal("the index is not sorted")
		}
	})
}

// BenchmarkPage measures the cost of one page. The number in each sub-benchmark's name is the total number of rooms.
func BenchmarkPage(b *testing.B) {
	for _, rooms := range []int{600, 5000} {
		var entries []*lobby.Entry
		listeners := map[rotunda.RoomID]int{}
		for i := range rooms {
			s := live(fmt.Sprintf("room%08d", i*2654435761%99999999), []string{"en", "de", "", "pt"}[i%4], time.Duration(i)*time.Second)
			entries = append(entries, lobby.NewEntry(s, nil))
			listeners[s.ID] = rooms / (i + 1)
		}
		s := lobby.NewIndex(room.Live, entries)
		reader := lobby.Reader{Languages: []string{"en"}, At: noon, Listeners: listeners}
		b.Run(fmt.Sprint("newest/", rooms), func(b *testing.B) {
			for b.Loop() {
				s.List(lobby.Query{}, nil, 30)
			}
		})
		b.Run(fmt.Sprint("suggested/", rooms), func(b *testing.B) {
			for b.Loop() {
				s.Suggest(lobby.Query{}, reader, lobby.Seen{}, 30)
			}
		})
		b.Run(fmt.Sprint("searched/", rooms), func(b *testing.B) {
			q := lobby.NewQuery("", "room 77", "")
			for b.Loop() {
				s.Suggest(q, reader, lobby.Seen{}, 30)
			}
		})
	}
}
