package node

import (
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"slices"
	"testing"
	"time"

	"rotunda"
	"rotunda/node/client/rtc"
	"rotunda/node/rooms/presence"
)

// Who listens and reacts on any node is known to everybody on every node within a second or two, also where nobody
// listens; who leaves is counted no more.
func testCrowd(t *testing.T, m *testMesh) {
	ada := m.guest(1, "Ada")
	id := ada.createRoom("A crowd")
	feeds := []reader{ada.follow(id), ada.at(0).follow(id)} // on the home, and where nobody listens
	until := func(what string, is func(presence.Summary) bool) {
		t.Helper()
		for _, f := range feeds {
			f.until(what, func(event, data string) bool {
				var s presence.Summary
				return event == "presence" && json.Unmarshal([]byte(data), &s) == nil && is(s)
			})
		}
	}
	ada.listen(id, 1) // and is on stage: not one of the crowd
	var ears []*testListener
	for i := range 3 {
		ears = append(ears, m.guest(i, "Listener").listen(id, 1))
	}
	until("three listen", func(s presence.Summary) bool { return s.Listeners == 3 })
	bob := m.guest(2, "Bob")
	bob.follow(id)
	until("Bob is there", func(s presence.Summary) bool {
		return slices.ContainsFunc(s.Roster, func(p presence.Person) bool { return p.User == rotunda.UserID(bob.User) && p.Name == "Bob" })
	})
	began := time.Now()
	for range 3 {
		bob.do("POST", "/rooms/"+id+"/reactions", map[string]any{"emoji": "👏"}, nil, http.StatusAccepted)
	}
	peak := 0
	until("the reactions arrive and then expire", func(s presence.Summary) bool {
		n := s.Reactions["👏"]
		if n == 3 && peak < 3 {
			t.Logf("a feed showed all reactions after %v", time.Since(began))
		}
		if peak = max(peak, n); peak == 0 || n > 0 || s.Reactions == nil {
			return false
		}
		if peak != 3 {
			t.Errorf("got at most %d reactions at once, want 3", peak)
		}
		peak = 0 // for the next feed
		return true
	})
	ears[0].player.Close(t.Context())
	until("one listens no more", func(s presence.Summary) bool { return s.Listeners == 2 })
	var v struct{ Listeners int }
	ada.at(0).do("GET", "/rooms/"+id, nil, &v, http.StatusOK)
	if v.Listeners != 2 {
		t.Errorf("the room shows %d listeners, want 2", v.Listeners)
	}
}

// Who looks at a room from a node that has no part in it is told how many listen, if not at the first look.
func testCountedFromOutside(t *testing.T, m *testMesh) {
	ada := m.guest(1, "Ada")
	id := ada.createRoom("Seen from outside")
	m.guest(1, "Bob").listen(id, 1)
	m.eventually("one listens", func() bool {
		var v struct{ Listeners int }
		ada.at(2).do("GET", "/rooms/"+id, nil, &v, http.StatusOK)
		return v.Listeners == 1
	})
	m.eventually("every node's list of rooms says so", func() bool {
		for node := range m.nodes {
			type listed struct {
				ID        string
				Listeners int
			}
			var list struct{ Rooms []listed }
			ada.at(node).do("GET", "/rooms?state=live&order=suggested", nil, &list, http.StatusOK)
			if !slices.Contains(list.Rooms, listed{id, 1}) {
				return false
			}
		}
		return true
	})
}

// Who comes to a locked room sees what it shows to everybody, and is no one of those who are there until it is unlocked.
func testOutsideALockedRoom(t *testing.T, m *testMesh) {
	ada := m.guest(1, "Ada")
	id := ada.createRoom("Behind a door")
	bob, cyd := m.guest(0, "Bob"), m.guest(0, "Cyd")
	bob.follow(id)
	until := func(feed reader, what string, want ...*person) {
		t.Helper()
		feed.until(what, func(event, data string) bool {
			var s presence.Summary
			return event == "presence" && json.Unmarshal([]byte(data), &s) == nil && len(s.Roster) == len(want) &&
				!slices.ContainsFunc(want, func(w *person) bool {
					return !slices.ContainsFunc(s.Roster, func(p presence.Person) bool { return p.User == rotunda.UserID(w.User) })
				})
		})
	}
	host := ada.follow(id)
	until(host, "Bob is there", bob)
	ada.do("PUT", "/rooms/"+id+"/lock", nil, nil, http.StatusOK)
	m.eventually("Bob's node knows", func() bool {
		s, err := m.nodes[0].services.Load().control.Get(t.Context(), rotunda.RoomID(id))
		return err == nil && s.Locked()
	})
	seen := cyd.follow(id)
	until(seen, "Bob is there, and Cyd is not", bob)
	bob.do("POST", "/rooms/"+id+"/reactions", map[string]any{"emoji": "👏"}, nil, http.StatusAccepted)
	until(seen, "and still is not when the next sum has come", bob)
	if got, _ := ada.roster(id, "", 50); slices.Contains(got, cyd.User) || !slices.Contains(got, bob.User) {
		t.Errorf("%v are listed; Bob is %s, and Cyd, who is outside, %s", got, bob.User, cyd.User)
	}
	ada.do("DELETE", "/rooms/"+id+"/lock", nil, nil, http.StatusOK)
	until(host, "Cyd is there when it is open", bob, cyd)
}

// Who was in a room when it was locked goes on at another node, with what their own gave them; nobody else does, and not after the next lock.
func testBackIntoALockedRoom(t *testing.T, m *testMesh) {
	ada, bob, eve := m.guest(1, "Ada"), m.guest(0, "Bob"), m.guest(0, "Eve")
	id := ada.createRoom("Who was here may stay")
	ada.sayTone(id, 440)
	ada.do("DELETE", "/rooms/"+id+"/participants/"+ada.User+"/mute", nil, nil, http.StatusOK)
	feed := bob.follow(id)
	ear := bob.listen(id, 1)
	m.eventually("Bob hears Ada", func() bool { return ear.hasTone(440) })
	lock := func() {
		t.Helper()
		ada.do("PUT", "/rooms/"+id+"/lock", nil, nil, http.StatusOK)
		was := bob.pass
		feed.until("what lets Bob in again", func(event, data string) bool {
			var given struct{ Pass string }
			if event == "stay" {
				must(t, json.Unmarshal([]byte(data), &given))
				bob.pass = given.Pass
			}
			return event == "stay" && given.Pass != was
		})
		m.eventually("all nodes know", func() bool {
			return !slices.ContainsFunc(m.nodes, func(n *Node) bool {
				s, err := n.services.Load().control.Get(t.Context(), rotunda.RoomID(id))
				return err != nil || !s.Passes(rotunda.UserID(bob.User), bob.pass)
			})
		})
	}
	refused := func(who string, p *person) {
		t.Helper()
		var why *rtc.HTTPError
		if _, err := rtc.DialPlayer(t.Context(), rtc.ClientConfig{Network: m.network, URL: p.whepURL(id), Token: p.Token}, func(rtc.Received) {}); !errors.As(err, &why) || why.Status != http.StatusForbidden {
			t.Errorf("%s: %v, want 403", who, err)
		}
	}
	lock()
	refused("Bob at another node, without a word", &person{m: m, url: m.urls[2], Token: bob.Token})
	eve.pass = bob.pass
	refused("Eve, with Bob's", eve.at(2))
	next := bob.at(2).listen(id, 1)
	m.eventually("Bob hears Ada at another node", func() bool { return next.hasTone(440) })

	before := *bob.at(1)
	ada.do("DELETE", "/rooms/"+id+"/lock", nil, nil, http.StatusOK)
	lock()
	refused("Bob at a third node, with that of the lock before", &before)
	bob.at(1).listen(id, 1)
}

// Who came a moment before the room was locked was in it as much as anybody: by the events, by the sound, or by having waited for it to begin.
func testInJustBeforeTheLock(t *testing.T, m *testMesh) {
	ada, bob, cyd, dee := m.guest(1, "Ada"), m.guest(0, "Bob"), m.guest(2, "Cyd"), m.guest(0, "Dee")
	stays := func(feed reader, who string) {
		t.Helper()
		feed.until("what lets "+who+" in again", func(event, _ string) bool { return event == "stay" })
	}
	id := ada.createRoom("Quick to the door")
	feed := bob.follow(id)
	ada.do("PUT", "/rooms/"+id+"/lock", nil, nil, http.StatusOK)
	stays(feed, "Bob")

	id = ada.createRoom("Quick to the door again")
	cyd.listen(id, 1)
	ada.do("PUT", "/rooms/"+id+"/lock", nil, nil, http.StatusOK)
	stays(cyd.follow(id), "Cyd")

	var planned struct{ ID string }
	ada.do("POST", "/rooms", map[string]any{"title": "Doors open at eight", "startsAt": time.Now().Add(time.Hour)}, &planned, http.StatusCreated)
	id = planned.ID
	feed = dee.follow(id)
	ada.do("POST", "/rooms/"+id+"/start", nil, nil, http.StatusOK)
	ada.do("PUT", "/rooms/"+id+"/lock", nil, nil, http.StatusOK)
	stays(feed, "Dee")
}

// Whoever takes another name while on stage, or while asking to speak, is called so on every node at once, though the log has the old one.
func testRenamedOnStage(t *testing.T, m *testMesh) {
	ada, bob := m.guest(1, "Ada"), m.guest(2, "Bob")
	id := ada.createRoom("New names")
	bob.do("POST", "/rooms/"+id+"/requests", map[string]any{}, nil, http.StatusOK)
	feeds := []reader{ada.follow(id), bob.follow(id), ada.at(0).follow(id)}
	called := func(names map[string]string) {
		t.Helper()
		for _, f := range feeds {
			f.until("the new names", func(event, data string) bool {
				var s struct{ Names map[string]string }
				return event == "presence" && json.Unmarshal([]byte(data), &s) == nil && maps.Equal(s.Names, names)
			})
		}
	}
	ada.do("PATCH", "/profile", map[string]any{"name": "Ada L."}, nil, http.StatusOK)
	called(map[string]string{ada.User: "Ada L."})
	bob.do("PATCH", "/profile", map[string]any{"name": "Robert"}, nil, http.StatusOK)
	called(map[string]string{ada.User: "Ada L.", bob.User: "Robert"})
	ada.do("PATCH", "/profile", map[string]any{"name": "Ada"}, nil, http.StatusOK)
	called(map[string]string{bob.User: "Robert"})
}

// The log knows where the people of the stage are connected, soon after they come and some seconds after they have gone; and
// when their node dies.
func TestStageInTheLog(t *testing.T) {
	virtual(t, func(t *testing.T) {
		m := startNodes(t, 3)
		ada := m.guest(1, "Ada")
		id := ada.createRoom("Where is Ada?")
		at := func(nodes ...rotunda.NodeID) func() bool {
			return func() bool {
				s, err := m.nodes[0].services.Load().control.Get(t.Context(), rotunda.RoomID(id))
				if err != nil {
					return false
				}
				p, _ := s.Participant(rotunda.UserID(ada.User))
				return slices.Equal(p.Nodes, nodes)
			}
		}
		ada.listen(id, 1)
		m.eventually("Ada is at her node", at("eu-west-1"))
		third := 0 // neither home nor standby: she is all that it has to do with the room
		m.eventually("the room has a standby", func() bool {
			s, err := m.nodes[0].services.Load().control.Get(t.Context(), rotunda.RoomID(id))
			if err == nil && s.Standby.Node == m.nodes[0].cfg.ID {
				third = 2
			}
			return err == nil && s.Standby.Node != ""
		})
		visit := ada.at(third).listen(id, 1)
		m.eventually("and at a third", func() bool { return !at("eu-west-1")() })
		visit.player.Close(t.Context())
		m.eventually("which she has left", at("eu-west-1"))
		ada.at(2).listen(id, 1)
		m.eventually("and at another", at("ap-south-1", "eu-west-1"))
		m.stops[2]()
		m.eventually("which is gone", at("eu-west-1"))
	})
}
