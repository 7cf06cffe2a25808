package api

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"rotunda/control"
	"rotunda/control/eventlog"
	"rotunda/control/room"
)

// A client that follows all rooms receives each event once and in order, and can resume at another node.
func TestFollowAllRooms(t *testing.T) {
	log := new(eventlog.Memory)
	one, two := newNode(t, "n1", log, nil), newNode(t, "n2", log, nil)
	first, second := httptest.NewServer(one.handler), httptest.NewServer(two.handler)
	defer first.Close()
	defer second.Close()
	ada := bearer(t, "ada", nil)
	before := one.room(ada) // predates the stream, so it appears only when it changes

	got := map[string][]string{}
	read := func(next func() (sent, error), n int) (last string) {
		t.Helper()
		for range n {
			e, err := next()
			if err != nil {
				t.Fatal(err)
			}
			room, _ := e.data["room"].(string)
			got[room] = append(got[room], fmt.Sprint(e.event, " ", e.data["seq"]))
			if e.data["type"] != e.event || e.data["patch"] == nil {
				t.Errorf("event %s has data %v, want the same type and a patch", e.event, e.data)
			}
			last = e.id
		}
		return last
	}
	next, stop := listenTo(t, http.DefaultClient, first.URL+"/v1/events", "Authorization", operator(t))
	after := one.room(ada)
	one.want(200, "PUT", before+"/lock", ada, "")
	last := read(next, 2)
	stop()

	one.want(200, "PUT", after+"/lock", ada, "") // while no client is connected
	two.want(200, "POST", before+"/end", ada, "")
	next, stop = listenTo(t, http.DefaultClient, second.URL+"/v1/events", "Authorization", operator(t), "Last-Event-ID", last)
	defer stop()
	read(next, 2)
	one.want(200, "POST", after+"/end", ada, "")
	read(next, 1)
	id := func(path string) string { return path[strings.LastIndexByte(path, '/')+1:] }
	want := map[string][]string{id(before): {"locked 2", "ended 3"}, id(after): {"created 1", "locked 2", "ended 3"}}
	if !maps.EqualFunc(got, want, slices.Equal) {
		t.Errorf("got events %v, want %v", got, want)
	}
}

func TestAllRoomsAreForOperators(t *testing.T) {
	n := newNode(t, "n1", new(eventlog.Memory), nil)
	n.want(401, "GET", "/v1/events", "", "")
	n.want(403, "GET", "/v1/events", bearer(t, "ada", nil), "")
	if a := n.want(422, "GET", "/v1/events", operator(t), "", "Last-Event-ID", "yesterday"); a.slug() == "" {
		t.Errorf("invalid Last-Event-ID: got %s, want a problem type", a.raw)
	}
}

// An encoded message contains the room's event, and has the field cut set if it would exceed the size limit.
func TestMessageSizeLimit(t *testing.T) {
	s := room.New("r")
	step := func(e room.Event) control.Change {
		before := s
		s = before.Clone()
		e.Seq = before.Seq + 1
		s.Apply(e)
		return control.Change{State: s, Event: e, Before: before}
	}
	made := step(room.Event{Type: room.EventCreated, User: "ada", SSRC: 1, Node: "n1", External: "lesson-42", Details: &room.Details{Title: "Tides", Description: strings.Repeat("long ", 1000)}})
	for _, c := range []control.Change{made, {State: s}} {
		for _, max := range []int{0, 20_000, 1000} {
			b, err := Message(c, max)
			var m map[string]any
			if err != nil || json.Unmarshal(b, &m) != nil || max > 0 && len(b) > max {
				t.Fatalf("got %d bytes, want valid JSON of at most %d: %v", len(b), max, err)
			}
			if cut := m["cut"] == true; cut != (max == 1000) || m["room"] != "r" || m["externalId"] != "lesson-42" || m["seq"] != 1.0 || !cut && !strings.Contains(string(b), "Tides") {
				t.Errorf("limit of %d bytes: unexpected message %.200s", max, b)
			}
		}
	}
}
