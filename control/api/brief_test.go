package api

import (
	"bufio"
	"bytes"
	"fmt"
	"net/http/httptest"
	"reflect"
	"strconv"
	"testing"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/eventlog"
	"rotunda/control/room"
)

// After any change to a long speaker queue, applying the patches gives each client the correct view of the queue, in
// both brief and full mode.
func TestPatchesReproduceQueue(t *testing.T) {
	readers := []rotunda.UserID{"", "ada", "u0", "u3", "u190", "late"}
	for _, brief := range []bool{false, true} {
		f := newFeed(brief)
		s := room.New("r")
		views := map[rotunda.UserID]any{}
		messages := 0
		deliver := func(c control.Change) {
			t.Helper()
			for _, u := range readers {
				b, _, err := f.message(c, u)
				if err != nil {
					t.Fatal(err)
				}
				if len(b) == 0 {
					continue
				}
				messages++
				e, err := readEvent(bufio.NewReader(bytes.NewReader(b)))
				if err != nil {
					t.Fatal(err)
				}
				if e.event == "snapshot" {
					views[u] = any(e.data)
				} else {
					views[u] = mergeApply(views[u], e.data["patch"])
				}
			}
		}
		do := func(e room.Event) {
			t.Helper()
			before := s
			s = before.Clone()
			e.Seq, e.At = before.Seq+1, time.Unix(int64(before.Seq), 0).UTC()
			s.Apply(e)
			deliver(control.Change{State: s, Event: e, Before: before})
		}
		check := func(when string) {
			t.Helper()
			for _, u := range readers {
				want, err := tree(s.ViewAs(room.Reader{User: u, Brief: brief}))
				if err != nil {
					t.Fatal(err)
				}
				got := views[u].(map[string]any)
				for _, v := range []map[string]any{want, got} {
					if v["requests"] == nil {
						v["requests"] = map[string]any{}
					}
					if brief { // changes to only these fields are not sent as patches; the queue event carries them
						delete(v, "seq")
						delete(v, "queue")
						delete(v, "place")
					}
				}
				if !reflect.DeepEqual(withoutNull(got), withoutNull(any(want))) {
					t.Errorf("%s, brief %v: the view of %q differs: got %d requests, want %d", when, brief, u, len(got["requests"].(map[string]any)), len(want["requests"].(map[string]any)))
				}
			}
		}
		s.Apply(room.Event{Seq: 1, Type: room.EventCreated, User: "ada", SSRC: 1, Node: "n1", Details: &room.Details{Title: "x"}})
		deliver(control.Change{State: s})
		for i := range 210 {
			do(room.Event{Type: room.EventRequested, User: rotunda.UserID(fmt.Sprint("u", i)), Name: "Somebody"})
		}
		if check("after 210 requests"); brief && messages > 3*len(readers)+listedInBrief {
			t.Errorf("too many messages for 210 requests: %d to %d readers", messages, len(readers))
		}
		do(room.Event{Type: room.EventWithdrawn, User: "u200"})
		do(room.Event{Type: room.EventWithdrawn, User: "u0"})
		do(room.Event{Type: room.EventApproved, User: "u1", SSRC: 2})
		check("after withdrawals and an approval")
		do(room.Event{Type: room.EventRole, User: "u1", Role: rotunda.Cohost})
		do(room.Event{Type: room.EventDenied, User: "u190", By: "ada", Reason: "Later."})
		do(room.Event{Type: room.EventRemoved, User: "u3", By: "ada"})
		check("after a denial and a removal")
		do(room.Event{Type: room.EventDeniedAll, Count: s.Waiting()})
		check("with an empty queue")
		do(room.Event{Type: room.EventRequested, User: "late", Name: "Late"})
		check("after a new request")
	}
}

// listedInBrief is how many requests a host sees in brief mode.
const listedInBrief = 100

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
	n := newNode(t, "us-east-1", new(eventlog.Memory), func(c *Config) {
		c.Presence = p
		c.Limits.UserCommands = Rate{1e6, 1e6}
	})
	s := httptest.NewUnstartedServer(n.handler)
	start(s)
	t.Cleanup(func() {
		n.api.CloseStreams()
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
	n.api.CloseStreams()
	for {
		if _, err := readers[9].next(); err != nil {
			break
		}
	}
	waitFor(t, "all groups are released", func() bool {
		n.api.groups.mu.Lock()
		defer n.api.groups.mu.Unlock()
		return len(n.api.groups.byRoom) == 0
	})
}
