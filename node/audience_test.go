package node

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/feature/bots"
	"rotunda/node/rooms/trace"
)

// presenceEvent holds the fields of a presence event that these tests read.
type presenceEvent struct {
	Listeners, Joined, Waiting int
	Roster                     []struct{ User string }
	Reactions                  map[string]int
}

func (r reader) untilPresence(what string, holds func(presenceEvent) bool) (p presenceEvent) {
	r.t.Helper()
	r.until(what, func(event, data string) bool {
		p = presenceEvent{}
		return event == "presence" && json.Unmarshal([]byte(data), &p) == nil && holds(p)
	})
	return p
}

func TestBotsAreNotListeners(t *testing.T) {
	virtual(t, func(t *testing.T) {
		m := startNodes(t, 2, bots.Feature())
		ada, bob, cyd := m.guest(0, "Ada"), m.guest(1, "Bob"), m.guest(1, "Cyd")
		id := ada.createRoom("Bots")
		path, feed := "/rooms/"+id, ada.follow(id)
		ada.do("PUT", path+"/languages/es", nil, nil, http.StatusOK)
		ada.do("PUT", path+"/interpreters/ines", map[string]string{"language": "es"}, nil, http.StatusOK)
		ada.listenHere(id, 1)
		m.botAt(1, "follower").follow(id)
		m.botAt(1, "whep").listenHere(id, 1)
		if status := cyd.upgradeStatus(id, "mix"); status != http.StatusSwitchingProtocols {
			t.Fatalf("the audio socket: status %d", status)
		}
		cyd.follow(id)
		for _, p := range []*person{m.botAt(1, "stream"), bob} {
			a, err := m.client.Get(p.url + "/v1" + path + "/listen.opus?lang=es&token=" + p.Token)
			must(t, err)
			defer a.Body.Close()
		}
		m.every(askAgain, "the room names four bots", func() bool {
			var v room.View
			ada.at(1).do("GET", path, nil, &v, http.StatusOK)
			return len(v.Bots) == 4
		})
		bob.follow(id)
		p := feed.untilPresence("Bob is listed", func(p presenceEvent) bool {
			return slices.ContainsFunc(p.Roster, func(one struct{ User string }) bool { return one.User == bob.User })
		})
		if p.Listeners != 1 || len(p.Roster) != 1 {
			t.Errorf("presence = %+v, want only Bob", p)
		}

		traced, err := m.nodes[0].services.Load().rooms.Trace(t.Context(), rotunda.RoomID(id))
		must(t, err)
		sessions := 0
		for _, part := range traced.Nodes {
			sessions += part.Listeners
		}
		want := []trace.Channel{{Language: "es", Interpreters: []rotunda.UserID{"ines"}, Listeners: 1}}
		if traced.Listeners == nil || *traced.Listeners != 1 || sessions != 5 || fmt.Sprint(traced.Channels) != fmt.Sprint(want) {
			t.Errorf("trace = %+v, want 1 listener, 5 sessions and the channels %v", traced, want)
		}

		var ended room.View
		ada.do("POST", path+"/end", nil, &ended, http.StatusOK)
		if len(ended.Audience) != 1 || ended.Audience[0].Listeners != 1 || ended.Totals.Attended != 1 {
			t.Errorf("audience = %v, totals = %+v; want one listener", ended.Audience, ended.Totals)
		}
	})
}

// The listener leaves before the end. The room is ended at its home, or at a node that has never served it.
func TestPeakOfAShortRoom(t *testing.T) {
	virtual(t, func(t *testing.T) {
		m := startNodes(t, 4)
		ada := m.guest(0, "Ada")
		for _, home := range []bool{true, false} {
			id := ada.createRoom("Short")
			feed := ada.follow(id)
			a, err := m.client.Get(m.urls[0] + "/v1/rooms/" + id + "/listen.opus")
			must(t, err)
			feed.untilPresence("a listener has joined", func(p presenceEvent) bool { return p.Listeners == 1 })
			a.Body.Close()
			feed.untilPresence("the listener has left", func(p presenceEvent) bool { return p.Listeners == 0 })
			at := 0
			if !home {
				at = slices.IndexFunc(m.nodes, func(n *Node) bool { return n.services.Load().rooms.State(rotunda.RoomID(id)) == nil })
			}
			var v room.View
			ada.at(at).do("POST", "/rooms/"+id+"/end", nil, &v, http.StatusOK)
			hasPeak := func() bool { return len(v.Audience) == 1 && v.Audience[0].Listeners == 1 }
			if home && !hasPeak() {
				t.Errorf("audience = %v at the end, want one listener", v.Audience)
			}
			m.every(askAgain, "the room has its peak", func() bool {
				ada.do("GET", "/rooms/"+id, nil, &v, http.StatusOK)
				return hasPeak()
			})
		}
	})
}

// No user is at the node that created the room, and that node stops later.
func TestWaitingForAScheduledRoom(t *testing.T) {
	virtual(t, func(t *testing.T) {
		m := startNodes(t, 3)
		ada, bob := m.guest(0, "Ada"), m.guest(1, "Bob")
		var r struct{ ID string }
		ada.at(2).do("POST", "/rooms", map[string]any{"title": "Tides", "startsAt": time.Now().Add(time.Hour)}, &r, http.StatusCreated)
		feed := ada.follow(r.ID)
		m.botAt(1, "bot").follow(r.ID)
		bob.follow(r.ID)
		bob.follow(r.ID)
		m.guest(0, "Cyd").follow(r.ID)
		p := feed.untilPresence("two users wait", func(p presenceEvent) bool { return p.Waiting >= 2 })
		if p.Waiting != 2 || p.Listeners != 0 || len(p.Roster) != 0 || len(p.Reactions) != 0 {
			t.Errorf("presence = %+v, want only two users who wait", p)
		}
		m.stops[2]()
		m.guest(1, "Dee").follow(r.ID)
		feed.untilPresence("three users wait", func(p presenceEvent) bool { return p.Waiting == 3 })
		ada.do("POST", "/rooms/"+r.ID+"/start", nil, nil, http.StatusOK)
		feed.untilPresence("the users are in the room", func(p presenceEvent) bool { return p.Waiting == 0 && len(p.Roster) == 3 })
	})
}
