package bench

import (
	"encoding/base64"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rotunda/client/api"
)

// guestToken returns an unsigned token of the nth guest.
func guestToken(n int64) string {
	return "guest." + base64.RawURLEncoding.EncodeToString(fmt.Appendf(nil, `{"sub":"g_%d"}`, n)) + ".x"
}

// fullCore is a core node without places. Once `opensAt` users wait in its line, it refers them to an edge.
type fullCore struct {
	edge    string
	opensAt int
	guests  atomic.Int64

	mu   sync.Mutex
	line []string // tokens
}

func (c *fullCore) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	switch path.Base(q.URL.Path) {
	case "guests":
		fmt.Fprintf(w, `{"token":%q}`, guestToken(c.guests.Add(1)))
	case "room-tokens":
		fmt.Fprint(w, `{"token":"good","expiresIn":1800}`)
	case "events":
		_ = http.NewResponseController(w).Flush()
		<-q.Context().Done()
	case "whep":
		c.mu.Lock()
		defer c.mu.Unlock()
		token := q.Header.Get("Authorization")
		if len(c.line) >= c.opensAt && q.Header.Get("Rotunda-Room-Tokens") == "true" {
			http.Redirect(w, q, c.edge+q.URL.Path, http.StatusTemporaryRedirect)
			return
		}
		if !slices.Contains(c.line, token) {
			c.line = append(c.line, token)
		}
		w.Header().Set("Rotunda-Position", fmt.Sprint(slices.Index(c.line, token)+1))
		w.Header().Set("Retry-After", "1")
		w.WriteHeader(http.StatusServiceUnavailable)
	default:
		http.NotFound(w, q)
	}
}

// newEdge starts an edge that fails the test if it gets any token but the room token. If drainsTo is set, it sends its clients there.
func newEdge(t *testing.T, drainsTo string) (url string, media *room) {
	media = newRoom(t)
	edge := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if token := q.Header.Get("Authorization"); token != "Bearer good" {
			t.Errorf("%s %s showed an edge %q", q.Method, q.URL, token)
		}
		if !strings.HasSuffix(q.URL.Path, "/events") {
			media.ServeHTTP(w, q)
			return
		}
		if drainsTo != "" {
			fmt.Fprintf(w, "event: move\ndata: {\"edges\":[{\"url\":%q,\"edge\":true}]}\n\n", drainsTo)
		}
		_ = http.NewResponseController(w).Flush()
		<-q.Context().Done()
	}))
	t.Cleanup(edge.Close)
	return edge.URL, media
}

func configAt(t *testing.T, c *fullCore, listeners int) Config {
	core := httptest.NewServer(c)
	t.Cleanup(core.Close)
	return Config{
		URL: core.URL + "/v1/rooms/r/whep", Room: api.Target{Base: core.URL, Room: "r"}, Feeds: true, Listeners: listeners, Concurrency: 1, Duration: time.Second,
	}
}

// The line only opens when all listeners have their own position, although only one may join at a time.
func TestListenersWaitInLineAndReachAnEdge(t *testing.T) {
	for _, feeds := range []bool{true, false} {
		t.Run(fmt.Sprint("feeds=", feeds), func(t *testing.T) {
			noLeaks(t)
			edge, _ := newEdge(t, "")
			cfg := configAt(t, &fullCore{edge: edge, opensAt: 5}, 5)
			cfg.Feeds = feeds
			got, err := Run(t.Context(), cfg)
			if err != nil || !maps.Equal(got.Nodes, map[string]int{edge: 5}) || got.Waited != 5 || got.StillWaiting != 0 {
				t.Fatalf("Run = %+v, %v; want five listeners who have waited, all at the edge", got, err)
			}
			if got.Waits == nil || got.Waits.P50 < 1000 {
				t.Errorf("got waits of %+v ms, want at least the second of Retry-After", got.Waits)
			}
		})
	}
}

func TestListenersWithoutAPlaceAreCounted(t *testing.T) {
	noLeaks(t)
	cfg := configAt(t, &fullCore{opensAt: 100}, 3)
	cfg.JoinWithin = 1500 * time.Millisecond
	if got, err := Run(t.Context(), cfg); err == nil || got.Waited != 3 || got.StillWaiting != 3 || got.Waits != nil {
		t.Errorf("Run = %+v, %v; want an error and three listeners who still wait", got, err)
	}
}

func TestListenersLeaveADrainingNode(t *testing.T) {
	noLeaks(t)
	next, _ := newEdge(t, "")
	draining, left := newEdge(t, next)
	cfg := configAt(t, &fullCore{edge: draining}, 4)
	cfg.Duration = 2 * time.Second
	got, err := Run(t.Context(), cfg)
	if err != nil || !maps.Equal(got.Nodes, map[string]int{next: 4}) || got.Moved != 4 || got.MovedNot != 0 {
		t.Errorf("Run = %+v, %v; want four listeners who have moved", got, err)
	}
	if got.Lost != 0 || got.Gone != 0 || got.FeedsCut != 0 {
		t.Errorf("%d packets, %d sessions and %d feeds were lost, want none", got.Lost, got.Gone, got.FeedsCut)
	}
	left.mu.Lock()
	defer left.mu.Unlock()
	if len(left.sessions) != 0 {
		t.Errorf("%d sessions remain at the draining node", len(left.sessions))
	}
}

func TestReportsDescribeLoss(t *testing.T) {
	for n, want := range map[counts][]playbackSpan{
		{expected: 500, received: 500}: nil,
		{expected: 500, received: 450}: {{LengthMs: 10_000, ImpairedMs: 1000, MissedMs: 1000}},
		{}:                             {{Stall: true, LengthMs: 10_000, ImpairedMs: 10_000, MissedMs: 10_000}},
	} {
		if got := spansOf(10_000, n); !slices.Equal(got, want) {
			t.Errorf("spansOf(%+v) = %+v, want %+v", n, got, want)
		}
	}
}
