package directory

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/lobby"
	"rotunda/control/room"
	"rotunda/metrics"
)

// newDirectory returns a directory over an empty log, with summaries that are not encrypted.
func newDirectory() *Directory {
	return New(Config{
		Log: new(eventlog.Memory), Now: time.Now, Logger: slog.New(slog.DiscardHandler), Metrics: metrics.New("test", ""),
		Encode: func(s room.Summary) ([]byte, error) { return json.Marshal(s) },
		Decode: func(_ rotunda.RoomID, b []byte) (s room.Summary, err error) {
			err = json.Unmarshal(b, &s)
			return s, err
		},
		Timeout: func() time.Duration { return time.Minute }, ProbeError: func() error { return nil }, Unavailable: eventlog.ErrUnavailable,
	})
}

func TestRetiringBeforeTheDirectoryHasLoaded(t *testing.T) {
	d := newDirectory()
	d.noteRetired("room", 1)
	if len(d.Rooms()) != 0 {
		t.Errorf("the directory lists %v", d.Rooms())
	}
}

// idOf is the id of the room of that number.
func idOf(i int) rotunda.RoomID { return rotunda.RoomID(fmt.Sprintf("room%06d", i)) }

// crowdedDirectory is a node that knows of so many rooms, half of them live.
func crowdedDirectory(tb testing.TB, rooms int) *Directory {
	tb.Helper()
	d := newDirectory()
	heads := make([]eventlog.Head, rooms)
	for i := range heads {
		s := room.New("abcdefghij").Summary()
		if s.State = room.Ended; i%2 == 0 {
			s.State = room.Live
		}
		b, err := json.Marshal(s)
		if err != nil {
			tb.Fatal(err)
		}
		heads[i] = eventlog.Head{Room: idOf(i), Position: eventlog.Position{Seq: 1}, Summary: b}
	}
	d.take(true, heads)
	return d
}

// A room whose summary an older version wrote is listed as it was; what lists show besides by now comes with its next event.
func TestSummaryOfAnOlderVersion(t *testing.T) {
	d := newDirectory()
	d.take(true, []eventlog.Head{{Room: "k3v9", Position: eventlog.Position{Seq: 5}, Summary: []byte(`{"id":"k3v9","seq":5,"state":"live","title":"Talk",
		"mode":"discussion","tags":["sea"],"language":"en","startsAt":null,"createdAt":"2026-11-23T20:00:01Z","startedAt":"2026-11-23T20:00:01Z","endedAt":null,
		"host":"ada","hostName":"Ada","home":"us-east-1","speakers":3,"locked":false}`)}})
	shelf := d.List(room.Live)
	rooms, total, _ := shelf.List(lobby.NewQuery("sea", "ada talk", ""), nil, 10)
	if total != 1 || len(rooms) != 1 || rooms[0].ID != "k3v9" || rooms[0].Speakers != 3 || rooms[0].Faces != nil || rooms[0].Queue != nil {
		t.Errorf("%d rooms: %+v", total, rooms)
	}
	if all := d.Rooms(); len(all) != 1 || all[0].HostName != "Ada" {
		t.Errorf("all rooms: %+v", all)
	}
}

func scrapeOf(d *Directory) string {
	r := httptest.NewRecorder()
	d.cfg.Metrics.Handler().ServeHTTP(r, httptest.NewRequest("GET", "/metrics", nil))
	return r.Body.String()
}

// Fifty thousand rooms have the series of one: they are counted, not listed.
func TestSeriesOfManyRooms(t *testing.T) {
	many := 50_000
	if os.Getenv("ROTUNDA_THOROUGH") == "" {
		many = 5000
	}
	one, all := scrapeOf(crowdedDirectory(t, 1)), scrapeOf(crowdedDirectory(t, many))
	if a, b := strings.Count(one, "\n"), strings.Count(all, "\n"); a != b {
		t.Errorf("%d lines of metrics with one room, %d with %d", a, b, many)
	}
	if want := fmt.Sprintf(`rotunda_rooms{state="live"} %d`, many/2); !strings.Contains(all, want) {
		t.Errorf("the metrics do not say %s", want)
	}
	if strings.Contains(all, string(idOf(7))) {
		t.Error("a room is named in the metrics")
	}
}

// What a scrape costs a node that knows of fifty thousand rooms.
func BenchmarkScrape(b *testing.B) {
	d := crowdedDirectory(b, 50_000)
	size := 0
	for b.Loop() {
		size = len(scrapeOf(d))
	}
	b.ReportMetric(float64(size), "octets")
}

// A filter that matches only the last of many archived rooms reads a bounded number of rows for each page, and still finds it. A search
// for its title finds it at once.
func TestLongSearchIsPaged(t *testing.T) {
	d, now := newDirectory(), time.Now()
	for i := range examinedMax + 1 {
		s := room.Summary{ID: idOf(i), Seq: 2, State: room.Ended, Title: fmt.Sprint("Part-", i, "."), Host: "ada", EndedAt: &now}
		s.StartedAt = new(now.Add(-time.Duration(i) * time.Second))
		s.Replay = i < examinedMax
		if err := d.ReplaceArchived(t.Context(), s.ID, lobby.NewEntry(s, nil), nil); err != nil {
			t.Fatal(err)
		}
	}
	r := lobby.Request{Query: lobby.NewQuery("", fmt.Sprint("Part-", examinedMax, "."), ""), Limit: 10}
	if p := d.Page(t.Context(), r); len(p.Rooms) != 1 || p.Next != nil || p.Incomplete {
		t.Errorf("the search for its title returns %+v", p)
	}
	r.Query = lobby.NewQuery("", "part", "")
	if p := d.Page(t.Context(), r); len(p.Rooms) != 10 || p.Next == nil || !p.Incomplete || p.Total != candidatesMax {
		t.Errorf("the search for a word of every title returns %+v", p)
	}
	r.Query = lobby.Query{}.Where(lobby.Filter{Replay: new(false)})
	first := d.Page(t.Context(), r)
	if r.After = first.Next; first.Next.ID != "-" {
		t.Errorf("the cursor names the room %s, which the page does not list", first.Next.ID)
	}
	if second := d.Page(t.Context(), r); len(first.Rooms) != 0 || !first.Incomplete || len(second.Rooms) != 1 || second.Next != nil {
		t.Errorf("the pages are %+v and %+v", first, second)
	}
	if d.archive.weight > archiveCachedMax {
		t.Errorf("the cache holds %d rooms", d.archive.weight)
	}
}
