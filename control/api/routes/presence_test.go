package routes

import (
	"bufio"
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/eventlog"
	"rotunda/control/live"
	"rotunda/control/room"
)

// crowd is a Presence of one node.
type crowd struct {
	following atomic.Int32 // the calls of Changes that have not returned

	mu        sync.Mutex // guards the rest
	summary   json.RawMessage
	changed   chan struct{}
	reactions []string
	here      map[rotunda.UserID]int
	attended  []live.Attendee
	since     map[rotunda.UserID]time.Time
	listening []live.RosterPerson // by user id
	missing   bool                // a node does not answer
	turnout   map[rotunda.RoomID]int
	asked     []live.RosterQuery
}

func newCrowd() *crowd { return &crowd{changed: make(chan struct{}), here: map[rotunda.UserID]int{}} }

func (c *crowd) Listeners(rotunda.RoomID) (int, bool) { return 12, true }

func (c *crowd) Turnout() map[rotunda.RoomID]int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.turnout
}

func (c *crowd) Peak(rotunda.RoomID) int { return 0 }

func (c *crowd) Totals(rotunda.RoomID) room.Totals { return room.Totals{} }

func (c *crowd) Joined(rotunda.RoomID) int { return 3 }

func (c *crowd) React(_ rotunda.RoomID, user rotunda.UserID, emoji string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.reactions = append(c.reactions, string(user)+" "+emoji)
}

func (c *crowd) say(summary string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.summary = json.RawMessage(summary)
	close(c.changed)
	c.changed = make(chan struct{})
}

func (c *crowd) Follow(ctx context.Context, _ rotunda.RoomID, fn func(json.RawMessage) error) error {
	for {
		c.mu.Lock()
		summary, changed := c.summary, c.changed
		c.mu.Unlock()
		if summary != nil {
			if err := fn(summary); err != nil {
				return err
			}
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-changed:
		}
	}
}

func (c *crowd) Changes(ctx context.Context, id rotunda.RoomID, fn func(json.RawMessage) error) error {
	c.following.Add(1)
	defer c.following.Add(-1)
	return c.Follow(ctx, id, fn)
}

func (c *crowd) Attend(_ rotunda.RoomID, who live.Attendee) (leave func()) {
	add := func(n int) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.here[who.User] += n
	}
	add(1)
	c.mu.Lock()
	c.attended = append(c.attended, who)
	c.mu.Unlock()
	return func() { add(-1) }
}

func (c *crowd) Since(_ rotunda.RoomID, user rotunda.UserID) time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.since[user]
}

// Roster gives pages that are shorter than they might be.
func (c *crowd) Roster(_ context.Context, _ rotunda.RoomID, q live.RosterQuery) (live.RosterPage, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.asked = append(c.asked, q)
	page := live.RosterPage{Complete: !c.missing}
	for _, p := range c.listening {
		switch {
		case p.User <= q.After || !strings.Contains(strings.ToLower(p.Name), strings.ToLower(q.Search)):
		case len(page.People) == min(q.Limit, 3):
			page.More = true
			return page, nil
		default:
			page.People = append(page.People, p)
		}
	}
	return page, nil
}

func (c *crowd) attending(u rotunda.UserID) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.here[u]
}

// followAs opens a stream as somebody.
func followAs(t *testing.T, base, path, bearer string) (next func() (sent, error), stop func()) {
	t.Helper()
	return listenTo(t, http.DefaultClient, base+path, "Authorization", bearer)
}

// listenTo reads a room's events by a client of one's own. header may be empty: Authorization or Last-Event-ID.
func listenTo(t *testing.T, client *http.Client, url, header, value string, more ...string) (next func() (sent, error), stop func()) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	if !strings.Contains(url, "/events") {
		url += "/events"
	}
	r, err := http.NewRequestWithContext(ctx, "GET", url, nil)
	if err != nil {
		t.Fatal(err)
	}
	if header == "Authorization" && value != "" {
		value = "Bearer " + value
	}
	if value != "" {
		r.Header.Set(header, value)
	}
	for i := 0; i+1 < len(more); i += 2 {
		r.Header.Set(more[i], more[i+1])
	}
	resp, err := client.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	if resp.StatusCode != 200 || resp.Header.Get("Content-Type") != "text/event-stream" || resp.Header.Get("Cache-Control") != "no-store" {
		t.Fatalf("stream: %d %v", resp.StatusCode, resp.Header)
	}
	stop = func() {
		cancel()
		resp.Body.Close()
		client.CloseIdleConnections()
	}
	t.Cleanup(stop)
	lines := bufio.NewReader(resp.Body)
	return func() (sent, error) { return readEvent(lines) }, stop
}

func waitFor(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !ok(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("%s: not within a minute", what)
		}
	}
}

// What never was in the log comes between its events, without an id: it moves nobody's place.
func TestPresenceInTheFeed(t *testing.T) {
	p := newCrowd()
	n := newNode(t, "us-east-1", new(eventlog.Memory), func(c *api.Config) { c.Presence = p })
	base := serve(t, n)
	ada, bob := bearer(t, "ada", nil), bearer(t, "bob", nil)
	room := n.room(ada)
	n.is(room, "", 12, "listeners")
	n.want(200, "PATCH", "/v1/profile", bob, `{"name":"Robert","hidden":true}`)
	next, stop := followAs(t, base, room, bob)
	must := func(want string) sent {
		t.Helper()
		e, err := next()
		if err != nil || e.event != want {
			t.Fatalf("%+v, %v, want %s", e, err, want)
		}
		return e
	}
	must("snapshot")
	p.say("{\"listeners\": 7,\r\n \"reactions\": {\"👏\": 2}}")
	if e := must("presence"); e.id != "" || at(e.data, "listeners") != float64(7) || at(e.data, "reactions", "👏") != float64(2) {
		t.Errorf("presence: %+v", e)
	}
	n.want(200, "POST", room+"/refresh", ada, "")
	if e := must("refreshed"); e.id != "2" || at(e.data, "joined") != float64(3) {
		t.Errorf("after it: %+v", e)
	}
	if p.attending("bob") != 1 || len(p.attended) != 1 || p.attended[0].Name != "Robert" {
		t.Errorf("bob is here %d times, known as %+v", p.attending("bob"), p.attended)
	}
	stop()
	waitFor(t, "bob has left", func() bool { return p.attending("bob") == 0 })
	next, stop = followAs(t, base, room+"/events?brief=true", bob)
	must("snapshot")
	must("presence_change")
	stop()
	for range 20 { // who comes when the sum is there already is told of the room first
		next, stop = followAs(t, base, room, bob)
		must("snapshot")
		must("presence")
		stop()
	}
}

// A warning is for whom it is about and for the host and co-hosts; everybody else learns that something happened, and
// keeps their place. What the patches lead to is what each of them may see.
func TestFeedTellsEachTheirs(t *testing.T) {
	for name, query := range map[string]string{"in full": "", "in brief": "?brief=true"} {
		t.Run(name, func(t *testing.T) { feedTellsEachTheirs(t, query) })
	}
}

func feedTellsEachTheirs(t *testing.T, query string) {
	n := newNode(t, "us-east-1", new(eventlog.Memory), nil)
	base := serve(t, n)
	ada, bob, eve := bearer(t, "ada", nil), bearer(t, "bob", nil), bearer(t, "eve", nil)
	room := n.room(ada)
	readers := map[string]string{"ada": ada, "bob": bob, "eve": eve, "nobody": ""}
	feeds, views := map[string]func() (sent, error){}, map[string]any{}
	join := func(who string) {
		read, _ := followAs(t, base, room+"/events"+query, readers[who])
		next := func() (e sent, err error) {
			for e.event == "" || e.event == "queue" {
				if e, err = read(); err != nil {
					break
				}
			}
			return e, err
		}
		e, err := next()
		if err != nil {
			t.Fatal(err)
		}
		feeds[who], views[who] = next, any(e.data)
	}
	for who := range readers {
		join(who)
	}
	heard := map[string]sent{}
	all := func(want map[string]string) {
		t.Helper()
		for who, next := range feeds {
			e, err := next()
			if err != nil {
				t.Fatal(err)
			}
			heard[who] = e
			expected := want[who]
			if expected == "" {
				expected = want["others"]
			}
			if e.event != expected {
				t.Errorf("%s hears %s, want %s", who, e.event, expected)
			}
			if raw, _ := json.Marshal(e.data); e.event == "withheld" && strings.Contains(string(raw), "Let others") {
				t.Errorf("%s hears %s", who, raw)
			}
			views[who] = mergeApply(views[who], e.data["patch"])
		}
	}
	check := func() {
		t.Helper()
		for who, bearer := range readers {
			seen, is := views[who].(map[string]any), n.want(200, "GET", room, bearer, "").body
			if query != "" { // how many wait comes by itself, and who has asked is the reader's place too
				for _, view := range []map[string]any{seen, is} {
					delete(view, "queue")
					delete(view, "place")
				}
				if seen["requests"] == nil {
					seen["requests"] = map[string]any{}
				}
			}
			want, _ := json.Marshal(withoutNull(any(is)))
			if got, _ := json.Marshal(withoutNull(any(seen))); string(got) != string(want) {
				t.Errorf("%s's patches lead to %s, they may see %s", who, got, want)
			}
		}
	}
	// Why something was done is for whom it was done to, and for who keeps order.
	for _, path := range []string{"/requests/eve/deny", "/participants/eve"} {
		n.want(200, "POST", room+"/requests", eve, "")
		all(map[string]string{"others": "requested"})
		method, want := "POST", "denied"
		if strings.HasPrefix(path, "/participants") {
			method, want = "DELETE", "removed"
		}
		n.want(200, method, room+path, ada, `{"reason":"Not today."}`)
		all(map[string]string{"others": want})
		for who, e := range heard {
			reason, _ := e.data["reason"].(string)
			if told := who == "ada" || who == "eve"; told != (reason == "Not today.") {
				t.Errorf("%s hears %s for the reason %q", who, e.event, reason)
			}
		}
		check()
	}
	join("eve") // her feed ended with the removal
	n.want(200, "POST", room+"/participants/bob/warn", ada, `{"reason":"Let others finish."}`)
	all(map[string]string{"ada": "warned", "bob": "warned", "others": "withheld"})
	check()
	n.want(200, "POST", room+"/participants/eve/warn", ada, `{"reason":"Loud.","public":true}`)
	all(map[string]string{"others": "warned"})
	check()
	n.want(200, "POST", room+"/requests", bob, "")
	all(map[string]string{"others": "requested"})
	n.want(200, "POST", room+"/requests/bob/approve", ada, "")
	all(map[string]string{"others": "approved"})
	n.want(200, "POST", room+"/pins", bob, `{"url":"https://example.org/birds"}`)
	all(map[string]string{"ada": "pin_proposed", "bob": "pin_proposed", "others": "withheld"})
	check()
	// Who becomes a co-host sees from then on what co-hosts see, and no longer when they are none.
	n.want(200, "PUT", room+"/participants/bob/role", ada, `{"role":"cohost"}`)
	all(map[string]string{"others": "role"})
	check()
	n.want(200, "PUT", room+"/participants/bob/role", ada, `{"role":"speaker"}`)
	all(map[string]string{"others": "role"})
	check()
}

// Streams end for whom the log says so: a removal from the room or a ban, a ban from the mesh, a token taken back. Only who was removed
// may follow again.
func TestStreamsEndForTheRefused(t *testing.T) {
	log := new(eventlog.Memory)
	n, other := newNode(t, "us-east-1", log, nil), newNode(t, "eu-west-1", log, nil)
	base := serve(t, n)
	ada := bearer(t, "ada", nil)
	room := n.room(ada)
	for who, end := range map[rotunda.UserID]func(){
		"ann": func() { other.want(200, "DELETE", room+"/participants/ann", ada, "") },
		"bob": func() { other.want(200, "DELETE", room+"/participants/bob", ada, `{"ban":true}`) },
		"cyd": func() { other.ban("cyd") },
		"dan": func() { other.must(other.people.Revoke(t.Context(), "olga", "j-dan", time.Time{})) },
		"eve": func() { other.want(204, "POST", "/v1/profile/sign-out", bearer(t, "eve", nil), "") },
	} {
		next, _ := followAs(t, base, room, bearer(t, who, nil))
		if _, err := next(); err != nil {
			t.Fatal(err)
		}
		end()
		for i := 0; ; i++ {
			if _, err := next(); err != nil {
				break
			} else if i > 3 {
				t.Fatalf("%s's stream goes on", who)
			}
		}
		if who == "ann" {
			again, _ := followAs(t, base, room, bearer(t, who, nil))
			for range 2 { // the second comes by itself, or not at all: that something has happened before ends nothing
				if _, err := again(); err != nil {
					t.Errorf("whoever was removed and comes back: %v", err)
				}
				other.want(200, "POST", room+"/refresh", ada, "")
			}
			continue
		}
		if a := n.ask("GET", room+"/events", bearer(t, who, nil), ""); a.status != 401 && a.status != 403 {
			t.Errorf("%s may follow again: %d", who, a.status)
		}
	}
}
