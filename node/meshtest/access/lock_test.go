package access_test

import (
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"testing"
	"time"

	"rotunda"
	"rotunda/client/rtc"
	"rotunda/node/meshtest"
	"rotunda/node/rooms/presence"
)

// Who comes to a locked room sees what it shows to everybody, and is no one of those who are there until it is unlocked.
func testOutsideALockedRoom(t *testing.T, m *meshtest.Mesh) {
	ada := m.Nth(1).Guest("Ada")
	id := ada.CreateTitledRoom("Behind a door")
	bob, cyd := m.Nth(0).Guest("Bob"), m.Nth(0).Guest("Cyd")
	bob.Receive(id, 1)
	until := func(feed meshtest.Feed, what string, want ...*meshtest.User) {
		t.Helper()
		feed.Until(what, func(event, data string) bool {
			var s presence.Summary
			return event == "presence" && json.Unmarshal([]byte(data), &s) == nil && len(s.Roster) == len(want) &&
				!slices.ContainsFunc(want, func(w *meshtest.User) bool {
					return !slices.ContainsFunc(s.Roster, func(p presence.Person) bool { return p.User == w.User })
				})
		})
	}
	host := ada.FollowEvents(id)
	until(host, "Bob is there", bob)
	ada.Do("PUT", "/rooms/"+id+"/lock", nil, nil, http.StatusOK)
	m.Await("Bob's node knows", func() bool {
		s, err := m.Nth(0).Parts().Control.Get(t.Context(), rotunda.RoomID(id))
		return err == nil && s.Locked()
	})
	seen := cyd.FollowEvents(id)
	until(seen, "Bob is there, and Cyd is not", bob)
	bob.Do("POST", "/rooms/"+id+"/reactions", map[string]any{"emoji": "👏"}, nil, http.StatusAccepted)
	until(seen, "and still is not when the next sum has come", bob)
	if got, _ := ada.Roster(id, "", 50); slices.Contains(got, cyd.ID()) || !slices.Contains(got, bob.ID()) {
		t.Errorf("%v are listed; Bob is %s, and Cyd, who is outside, %s", got, bob.ID(), cyd.ID())
	}
	ada.Do("DELETE", "/rooms/"+id+"/lock", nil, nil, http.StatusOK)
	m.AwaitEvery(time.Second, "Cyd is a participant when it is open", func() bool {
		got, _ := ada.Roster(id, "", 50)
		return slices.Contains(got, cyd.ID())
	})
	cyd.Receive(id, 1)
	until(host, "Cyd listens", bob, cyd)
}

// During a raid, another node refuses a new guest's audio and does not list them. A guest who came earlier stays.
func testRaidKeepsNewGuestsOut(t *testing.T, m *meshtest.Mesh) {
	ada, bob, eve := m.Nth(1).Guest("Ada"), m.Nth(0).Guest("Bob"), m.Nth(0).Guest("Eve")
	id := ada.CreateTitledRoom("Raided")
	lists := func(feed meshtest.Feed, n int) {
		t.Helper()
		feed.Until("the roster has the admitted guests", func(event, data string) bool {
			var s presence.Summary
			return event == "presence" && json.Unmarshal([]byte(data), &s) == nil && len(s.Roster) == n
		})
	}
	raid := func(method string) {
		t.Helper()
		ada.Do(method, "/rooms/"+id+"/raid", nil, nil, http.StatusOK)
		m.Await("the guests' node has the change", func() bool {
			s, err := m.Nth(0).Parts().Control.Get(t.Context(), rotunda.RoomID(id))
			return err == nil && s.Raided() == (method == "PUT")
		})
	}
	bob.Receive(id, 1)
	lists(bob.FollowEvents(id), 1)
	raid("PUT")
	feed := eve.FollowEvents(id)
	lists(feed, 1)
	var refusal *rtc.HTTPError
	config := rtc.ClientConfig{Network: m.Network(), URL: eve.WHEPURL(id), Token: eve.Token()}
	if _, err := rtc.DialPlayer(t.Context(), config, func(rtc.Received) {}); !errors.As(err, &refusal) || refusal.Status != http.StatusForbidden {
		t.Errorf("a new guest listens: %v, want 403", err)
	}
	bob.Receive(id, 1)
	if got, _ := ada.Roster(id, "", 50); slices.Contains(got, eve.ID()) || !slices.Contains(got, bob.ID()) {
		t.Errorf("the roster is %v, want it with %s and without %s", got, bob.ID(), eve.ID())
	}
	raid("DELETE")
	eve.Receive(id, 1)
	lists(feed, 2)
}

// Who was in a room when it was locked goes on at another node, with what their own gave them; nobody else does, and not after the next lock.
func testBackIntoALockedRoom(t *testing.T, m *meshtest.Mesh) {
	ada, bob, eve := m.Nth(1).Guest("Ada"), m.Nth(0).Guest("Bob"), m.Nth(0).Guest("Eve")
	id := ada.CreateTitledRoom("Who was here may stay")
	ada.SayTone(id, 440)
	ada.Do("DELETE", "/rooms/"+id+"/participants/"+ada.ID()+"/mute", nil, nil, http.StatusOK)
	feed := bob.FollowEvents(id)
	ear := bob.Receive(id, 1)
	m.Await("Bob hears Ada", func() bool { return ear.HasTone(440) })
	lock := func() {
		t.Helper()
		ada.Do("PUT", "/rooms/"+id+"/lock", nil, nil, http.StatusOK)
		was := bob.Pass
		feed.Until("what lets Bob in again", func(event, data string) bool {
			var given struct{ Pass string }
			if event == "stay" {
				noError(t, json.Unmarshal([]byte(data), &given))
				bob.Pass = given.Pass
			}
			return event == "stay" && given.Pass != was
		})
		m.Await("all nodes know", func() bool {
			return !slices.ContainsFunc(m.Nodes(), func(n *meshtest.Node) bool {
				s, err := n.Parts().Control.Get(t.Context(), rotunda.RoomID(id))
				return err != nil || !s.Passes(bob.User, bob.Pass)
			})
		})
	}
	refused := func(who string, p *meshtest.User) {
		t.Helper()
		var why *rtc.HTTPError
		if _, err := rtc.DialPlayer(t.Context(), rtc.ClientConfig{Network: m.Network(), URL: p.WHEPURL(id), Token: p.Token()},
			func(rtc.Received) {}); !errors.As(err, &why) || why.Status != http.StatusForbidden {
			t.Errorf("%s: %v, want 403", who, err)
		}
	}
	lock()
	refused("Bob at another node, without a word", m.Nth(2).Bearer(bob.Token()))
	eve.Pass = bob.Pass
	refused("Eve, with Bob's", eve.AtNth(2))
	next := bob.AtNth(2).Receive(id, 1)
	m.Await("Bob hears Ada at another node", func() bool { return next.HasTone(440) })

	before := *bob.AtNth(1)
	ada.Do("DELETE", "/rooms/"+id+"/lock", nil, nil, http.StatusOK)
	lock()
	refused("Bob at a third node, with that of the lock before", &before)
	bob.AtNth(1).Receive(id, 1)
}

// Who came a moment before the room was locked was in it as much as anybody: by the events, by the sound, or by having waited for it to begin.
func testInJustBeforeTheLock(t *testing.T, m *meshtest.Mesh) {
	ada, bob, cyd, dee := m.Nth(1).Guest("Ada"), m.Nth(0).Guest("Bob"), m.Nth(2).Guest("Cyd"), m.Nth(0).Guest("Dee")
	stays := func(feed meshtest.Feed, who string) {
		t.Helper()
		feed.Until("what lets "+who+" in again", func(event, _ string) bool { return event == "stay" })
	}
	id := ada.CreateTitledRoom("Quick to the door")
	feed := bob.FollowEvents(id)
	ada.Do("PUT", "/rooms/"+id+"/lock", nil, nil, http.StatusOK)
	stays(feed, "Bob")

	id = ada.CreateTitledRoom("Quick to the door again")
	cyd.Receive(id, 1)
	ada.Do("PUT", "/rooms/"+id+"/lock", nil, nil, http.StatusOK)
	stays(cyd.FollowEvents(id), "Cyd")

	var planned struct{ ID string }
	ada.Do("POST", "/rooms", map[string]any{"title": "Doors open at eight", "startsAt": time.Now().Add(time.Hour)}, &planned, http.StatusCreated)
	id = planned.ID
	feed = dee.FollowEvents(id)
	ada.Do("POST", "/rooms/"+id+"/start", nil, nil, http.StatusOK)
	ada.Do("PUT", "/rooms/"+id+"/lock", nil, nil, http.StatusOK)
	stays(feed, "Dee")
}
