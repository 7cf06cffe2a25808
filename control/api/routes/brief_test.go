package routes

import (
	"fmt"
	"net/http/httptest"
	"strconv"
	"testing"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/eventlog"
)

// Readers in brief mode share a group. They receive a snapshot and then changes, resume after reconnecting, and are removed when they leave.
func TestBriefMode(t *testing.T) {
	for name, start := range map[string]func(*httptest.Server){
		"HTTP/1.1":          (*httptest.Server).Start,
		"HTTP/1.1 with TLS": (*httptest.Server).StartTLS,
		"HTTP/2":            func(s *httptest.Server) { s.EnableHTTP2 = true; s.StartTLS() },
	} {
		t.Run(name, func(t *testing.T) { testBriefMode(t, start) })
	}
}

func testBriefMode(t *testing.T, start func(*httptest.Server)) {
	p := newCrowd()
	n := newNode(t, "us-east-1", new(eventlog.Memory), func(c *api.Config) {
		c.Presence = p
		c.Limits.UserCommands = api.Rate{PerSecond: 1e6, Burst: 1e6}
	})
	s := httptest.NewUnstartedServer(n.handler)
	start(s)
	t.Cleanup(func() {
		n.api.Feeds().Close()
		s.Close()
	})
	ada := bearer(t, "ada", nil)
	path := n.room(ada)
	type reader struct {
		next func() (sent, error)
		stop func()
	}
	var readers []reader
	for i := range 20 {
		next, stop := listenTo(t, s.Client(), s.URL+path+"/events?brief=true", "Authorization", bearer(t, rotunda.UserID(fmt.Sprint("bob", i)), nil))
		readers = append(readers, reader{next, stop})
		if e, err := next(); err != nil || e.event != "snapshot" {
			t.Fatalf("first event = %+v, %v; want a snapshot", e, err)
		}
	}
	// until returns the next event with the given name, skipping presence events.
	until := func(r reader, name string) sent {
		t.Helper()
		for {
			e, err := r.next()
			if err != nil {
				t.Fatalf("waiting for %s: %v", name, err)
			}
			if e.event == name {
				return e
			}
			if e.id != "" && e.event != "snapshot" {
				t.Fatalf("got event %+v, want %s", e, name)
			}
		}
	}
	n.want(200, "POST", path+"/requests?brief=true", bearer(t, "bob0", nil), "")
	n.want(200, "POST", path+"/requests?brief=true", bearer(t, "bob1", nil), "") // visible only to bob1 and ada
	n.want(200, "DELETE", path+"/participants/ada/mute", ada, "")
	last := ""
	for i, r := range readers {
		until(r, "requested")
		if i == 1 {
			until(r, "requested")
		}
		last = until(r, "unmuted").id
	}
	if e := until(readers[1], "queue"); at(e.data, "waiting") == nil {
		t.Errorf("queue event = %+v, want a waiting count", e)
	}
	readers[5].stop()
	waitFor(t, "the disconnected reader is no longer present", func() bool { return p.attending("bob5") == 0 })
	n.want(200, "POST", path+"/participants/ada/mute", ada, "")
	seen, err := strconv.Atoi(last)
	if err != nil {
		t.Fatal(err)
	}
	next, _ := listenTo(t, s.Client(), s.URL+path+"/events?brief=true", "Last-Event-ID", last)
	if e, err := next(); err != nil || e.event != "muted" || e.id != strconv.Itoa(seen+1) {
		t.Errorf("first event after %s = %+v, %v; want muted with the next ID", last, e, err)
	}
	n.want(200, "DELETE", path+"/participants/bob7", ada, `{"ban":true}`)
	until(readers[7], "muted")
	until(readers[7], "removed")
	if e, err := readers[7].next(); err == nil {
		t.Errorf("the banned user received %+v, want the stream to end", e)
	}
	n.api.Feeds().Close()
	for {
		if _, err := readers[9].next(); err != nil {
			break
		}
	}
	waitFor(t, "all groups are released", func() bool {
		return p.following.Load() == 0
	})
}
