package features_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/feature/bots"
	"rotunda/node/meshtest"
	"rotunda/node/rooms/trace"
)

// presenceEvent holds the fields of a presence event that these tests read.
type presenceEvent struct {
	Listeners, Joined, Waiting int
	Roster                     []struct{ User string }
	Reactions                  map[string]int
}

func untilPresence(r meshtest.Feed, what string, holds func(presenceEvent) bool) (p presenceEvent) {
	r.T.Helper()
	r.Until(what, func(event, data string) bool {
		p = presenceEvent{}
		return event == "presence" && json.Unmarshal([]byte(data), &p) == nil && holds(p)
	})
	return p
}

func TestBotsAreNotListeners(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodes(t, 2, bots.Feature())
		ada, bob, cyd := m.Nth(0).Guest("Ada"), m.Nth(1).Guest("Bob"), m.Nth(1).Guest("Cyd")
		id := ada.CreateTitledRoom("Bots")
		path, feed := "/rooms/"+id, ada.FollowEvents(id)
		ada.Do("PUT", path+"/languages/es", nil, nil, http.StatusOK)
		ada.Do("PUT", path+"/interpreters/ines", map[string]string{"language": "es"}, nil, http.StatusOK)
		ada.ReceiveHere(id, 1)
		botAt(m, 1, "follower").FollowEvents(id)
		botAt(m, 1, "whep").ReceiveHere(id, 1)
		if status := upgradeStatus(cyd, id, "mix"); status != http.StatusSwitchingProtocols {
			t.Fatalf("the audio socket: status %d", status)
		}
		cyd.FollowEvents(id)
		for _, p := range []*meshtest.User{botAt(m, 1, "stream"), bob} {
			a, err := m.Client().Get(p.Base + "/v1" + path + "/listen.opus?lang=es&token=" + p.Token())
			noError(t, err)
			defer a.Body.Close()
		}
		m.Await("the room names four bots", func() bool {
			var v room.View
			ada.AtNth(1).Do("GET", path, nil, &v, http.StatusOK)
			return len(v.Bots) == 4
		})
		bob.FollowEvents(id)
		p := untilPresence(feed, "Bob is listed", func(p presenceEvent) bool {
			return slices.ContainsFunc(p.Roster, func(one struct{ User string }) bool { return one.User == bob.ID() })
		})
		if p.Listeners != 1 || len(p.Roster) != 1 {
			t.Errorf("presence = %+v, want only Bob", p)
		}

		traced, err := m.Nth(0).Parts().Rooms.Trace(t.Context(), rotunda.RoomID(id))
		noError(t, err)
		sessions := 0
		for _, part := range traced.Nodes {
			sessions += part.Listeners
		}
		want := []trace.Channel{{Language: "es", Interpreters: []rotunda.UserID{"ines"}, Listeners: 1}}
		if traced.Listeners == nil || *traced.Listeners != 1 || sessions != 5 || fmt.Sprint(traced.Channels) != fmt.Sprint(want) {
			t.Errorf("trace = %+v, want 1 listener, 5 sessions and the channels %v", traced, want)
		}

		var ended room.View
		ada.Do("POST", path+"/end", nil, &ended, http.StatusOK)
		if len(ended.Audience) != 1 || ended.Audience[0].Listeners != 1 || ended.Totals.Attended != 2 {
			t.Errorf("audience = %v, totals = %+v; want one listener, and Ada and Bob as attendees", ended.Audience, ended.Totals)
		}
	})
}

// The listener leaves before the end. The room is ended at its home, or at a node that has never served it.
func TestPeakOfAShortRoom(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodes(t, 4)
		ada := m.Nth(0).Guest("Ada")
		for _, home := range []bool{true, false} {
			id := ada.CreateTitledRoom("Short")
			feed := ada.FollowEvents(id)
			a, err := m.Client().Get(m.Nth(0).URL + "/v1/rooms/" + id + "/listen.opus")
			noError(t, err)
			untilPresence(feed, "a listener has joined", func(p presenceEvent) bool { return p.Listeners == 1 })
			a.Body.Close()
			untilPresence(feed, "the listener has left", func(p presenceEvent) bool { return p.Listeners == 0 })
			at := 0
			if !home {
				at = slices.IndexFunc(m.Nodes(), func(n *meshtest.Node) bool { return n.Parts().Rooms.State(rotunda.RoomID(id)) == nil })
			}
			var v room.View
			ada.AtNth(at).Do("POST", "/rooms/"+id+"/end", nil, &v, http.StatusOK)
			hasPeak := func() bool { return len(v.Audience) == 1 && v.Audience[0].Listeners == 1 }
			if home && !hasPeak() {
				t.Errorf("audience = %v at the end, want one listener", v.Audience)
			}
			m.Await("the room has its peak", func() bool {
				ada.Do("GET", "/rooms/"+id, nil, &v, http.StatusOK)
				return hasPeak()
			})
		}
	})
}

// No user is at the node that created the room, and that node stops later.
func TestWaitingForAScheduledRoom(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodes(t, 3)
		ada, bob := m.Nth(0).Guest("Ada"), m.Nth(1).Guest("Bob")
		var r struct{ ID string }
		ada.AtNth(2).Do("POST", "/rooms", map[string]any{"title": "Tides", "startsAt": time.Now().Add(time.Hour)}, &r, http.StatusCreated)
		feed := ada.FollowEvents(r.ID)
		botAt(m, 1, "bot").FollowEvents(r.ID)
		bob.FollowEvents(r.ID)
		bob.FollowEvents(r.ID)
		m.Nth(0).Guest("Cyd").FollowEvents(r.ID)
		p := untilPresence(feed, "two users wait", func(p presenceEvent) bool { return p.Waiting >= 2 })
		if p.Waiting != 2 || p.Listeners != 0 || len(p.Roster) != 0 || len(p.Reactions) != 0 {
			t.Errorf("presence = %+v, want only two users who wait", p)
		}
		m.Stop(m.Nth(2))
		m.Nth(1).Guest("Dee").FollowEvents(r.ID)
		untilPresence(feed, "three users wait", func(p presenceEvent) bool { return p.Waiting == 3 })
		ada.Do("POST", "/rooms/"+r.ID+"/start", nil, nil, http.StatusOK)
		bob.Receive(r.ID, 1)
		untilPresence(feed, "only the user who listens is listed", func(p presenceEvent) bool { return p.Waiting == 0 && p.Listeners == 1 && len(p.Roster) == 1 })
	})
}
