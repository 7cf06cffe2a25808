package routes

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/api"
	"rotunda/control/auth/token"
	"rotunda/control/eventlog"
	"rotunda/control/room"
)

// titles returns the room titles of a page, in order.
func titles(a answered) string {
	var out []string
	for _, r := range a.body["rooms"].([]any) {
		out = append(out, at(r, "title").(string))
	}
	return strings.Join(out, " ")
}

func TestLobbySuggests(t *testing.T) {
	c := newCrowd()
	now := time.Now()
	n := newNode(t, "us-east-1", new(eventlog.Memory), func(cfg *api.Config) {
		cfg.Presence = c
		cfg.Now = func() time.Time { return now }
	})
	ada := bearer(t, "ada", nil)
	turnout := map[rotunda.RoomID]int{}
	for title, r := range map[string]struct {
		language  string
		listeners int
	}{"Little": {"en", 3}, "Large": {"en-GB", 50}, "Groß": {"de", 900}} {
		made := n.want(201, "POST", "/v1/rooms", ada, fmt.Sprintf(`{"title":%q,"language":%q,"tags":["sea"]}`, title, r.language))
		turnout[rotunda.RoomID(made.body["id"].(string))] = r.listeners
	}
	c.mu.Lock()
	c.turnout = turnout
	c.mu.Unlock()
	const list = "/v1/rooms?state=live&order=suggested&languages=en-US,fr"
	waitFor(t, "the rooms are listed", func() bool { return n.want(200, "GET", list, "", "").body["total"] == 3.0 })
	a := n.want(200, "GET", list, "", "")
	if titles(a) != "Large Little Groß" || a.body["total"] != 3.0 || at(a.body["rooms"].([]any)[0], "listeners") != 50.0 {
		t.Errorf("got suggestions %s, want Large (50 listeners), Little, Groß", a.raw)
	}
	first := n.want(200, "GET", list+"&limit=2", "", "")
	next := strings.TrimSuffix(strings.TrimPrefix(first.header.Get("Link"), "<"), `>; rel="next"`)
	if got := n.want(200, "GET", next, "", ""); titles(first) != "Large Little" || titles(got) != "Groß" || got.body["total"] != 3.0 || got.body["nextCursor"] != nil {
		t.Errorf("got pages %s and %s, want Large Little and then Groß", titles(first), got.raw)
	}
	for search, want := range map[string]string{"LITTLE": "Little", "ada gross": "Groß", "ada large groß": "", "ada groß": "Groß", "sea large": "Large"} {
		if got := n.want(200, "GET", list+"&q="+url.QueryEscape(search), "", ""); titles(got) != want {
			t.Errorf("search %q = %q, want %q", search, titles(got), want)
		}
	}
	for _, cursor := range []string{"x", "e30x", "bnVsbA=="} {
		n.want(422, "GET", list+"&cursor="+cursor, "", "")
	}

	// The response is 304 until something visible changes. Elapsed time and an opened microphone do not count as changes.
	tag := a.header.Get("ETag")
	now = now.Add(countsInterval)
	for id := range turnout {
		n.want(200, "DELETE", "/v1/rooms/"+string(id)+"/participants/ada/mute", ada, "")
	}
	if got := n.want(304, "GET", list, "", "", "If-None-Match", tag); got.raw != "" || got.header.Get("ETag") != tag {
		t.Errorf("got 304 with body %q and ETag %s, want no body and the same ETag", got.raw, got.header.Get("ETag"))
	}
	n.room(ada)
	if got := n.want(200, "GET", list, "", "", "If-None-Match", tag); got.body["total"] != 4.0 || got.header.Get("ETag") == tag {
		t.Errorf("after adding a room: got %s, want 4 rooms and a new ETag", got.raw)
	}
}

// nodeWithRooms returns a node with the given number of live rooms in its directory.
func nodeWithRooms(tb testing.TB, rooms int) *node {
	tb.Helper()
	log := new(eventlog.Memory)
	for i := range rooms {
		start := time.Now().Add(-time.Duration(i) * time.Second)
		id := rotunda.RoomID(fmt.Sprintf("room%08d", i))
		b, err := json.Marshal(room.Summary{ID: id, Seq: 1, State: room.Live, Mode: "discussion", Title: fmt.Sprint("Room ", i), HostName: "Ada", Host: "ada", StartedAt: &start, CreatedAt: start, Tags: []string{"sea"}})
		if err != nil {
			tb.Fatal(err)
		}
		if _, err := log.Append(tb.Context(), id, eventlog.Batch{Records: []eventlog.Record{{ID: "e", Data: []byte(`{"type":"created"}`)}}, Summary: b}); err != nil {
			tb.Fatal(err)
		}
	}
	n := newNodeOf(tb, control.Config{Log: log, Node: "a"}, log, func(cfg *api.Config) { cfg.Limits.Reads = api.Rate{PerSecond: 1e9, Burst: 1e9} })
	for shelf := n.control.Directory.List(room.Live); len(shelf.Entries()) < rooms; shelf = n.control.Directory.List(room.Live) {
		<-n.control.Directory.RoomsChanged()
	}
	return n
}

// BenchmarkLobby measures the cost and response size of a lobby request with 600 and 5,000 live rooms.
func BenchmarkLobby(b *testing.B) {
	for _, rooms := range []int{600, 5000} {
		n := nodeWithRooms(b, rooms)
		for name, path := range map[string]string{"newest": "", "suggested": "&order=suggested&languages=en", "searched": "&order=suggested&q=77"} {
			path = "/v1/rooms?state=live&limit=30" + path
			tag := n.want(200, "GET", path, "", "").header.Get("ETag")
			for what, known := range map[string]string{"": "", "-unchanged": tag} {
				b.Run(fmt.Sprint(name, what, "/", rooms), func(b *testing.B) {
					size := 0
					for b.Loop() {
						r := httptest.NewRequest(http.MethodGet, path, nil)
						r.Header.Set("If-None-Match", known)
						w := httptest.NewRecorder()
						n.handler.ServeHTTP(w, r)
						size = w.Body.Len()
					}
					b.ReportMetric(float64(size), "octets")
				})
			}
		}
	}
}

// A backend can find a room by the external ID that it assigned.
func TestLobbyFindsExternalIDs(t *testing.T) {
	n := newNode(t, "us-east-1", new(eventlog.Memory), nil)
	ada := bearer(t, "ada", nil)
	n.want(201, "POST", "/v1/rooms", ada, `{"title":"Tides"}`)
	if made := n.want(201, "POST", "/v1/rooms", ada, `{"title":"Lesson","externalId":"lesson-42"}`); made.body["externalId"] != "lesson-42" {
		t.Errorf("got room %s, want externalId lesson-42", made.raw)
	}
	waitFor(t, "the rooms are listed", func() bool { return n.want(200, "GET", "/v1/rooms", "", "").body["total"] == 2.0 })
	for id, want := range map[string]string{"lesson-42": "Lesson", "lesson-4": ""} {
		if got := n.want(200, "GET", "/v1/rooms?externalId="+id, "", ""); titles(got) != want {
			t.Errorf("externalId %s: got %s, want %q", id, got.raw, want)
		}
	}

	// The backend also finds a room that lists omit, but only by its external ID.
	backend := bearer(t, "backend", func(c *token.Claims) { c.AssignHost = true })
	n.want(201, "POST", "/v1/rooms", backend, `{"title":"Exam","externalId":"exam","visibility":"unlisted","host":{"id":"grace","name":"Grace"}}`)
	waitFor(t, "the backend finds its room", func() bool { return titles(n.want(200, "GET", "/v1/rooms?externalId=exam", backend, "")) == "Exam" })
	for query, caller := range map[string]string{"externalId=exam": ada, "q=exam": backend} {
		if got := n.want(200, "GET", "/v1/rooms?"+query, caller, ""); titles(got) != "" {
			t.Errorf("%s: got %s, want no room", query, got.raw)
		}
	}
}
