package routes

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"rotunda/control/eventlog"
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
