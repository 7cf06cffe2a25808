package features_test

import (
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/node/meshtest"
	"rotunda/node/rooms/presence"
)

// Who listens and reacts on any node is known to everybody on every node within a second or two, also where nobody
// listens; who leaves is counted no more.
func testCrowd(t *testing.T, m *meshtest.Mesh) {
	ada := m.Nth(1).Guest("Ada")
	id := ada.CreateTitledRoom("A crowd")
	feeds := []meshtest.Feed{ada.FollowEvents(id), ada.AtNth(0).FollowEvents(id)} // on the home, and where nobody listens
	until := func(what string, is func(presence.Summary) bool) {
		t.Helper()
		for _, f := range feeds {
			f.Until(what, func(event, data string) bool {
				var s presence.Summary
				return event == "presence" && json.Unmarshal([]byte(data), &s) == nil && is(s)
			})
		}
	}
	ada.Receive(id, 1) // and is on stage: not one of the crowd
	var ears []*meshtest.Receiver
	for i := range 3 {
		ears = append(ears, m.Nth(i).Guest("Listener").Receive(id, 1))
	}
	until("three listen", func(s presence.Summary) bool { return s.Listeners == 3 })
	bob := m.Nth(2).Guest("Bob")
	bob.FollowEvents(id)
	ear := bob.Receive(id, 1)
	until("Bob is there", func(s presence.Summary) bool {
		return s.Listeners == 4 && slices.ContainsFunc(s.Roster, func(p presence.Person) bool { return p.User == bob.User && p.Name == "Bob" })
	})
	ear.Player.Close(t.Context())
	until("Bob has left", func(s presence.Summary) bool { return s.Listeners == 3 && len(s.Roster) == 3 })
	began := time.Now()
	for range 3 {
		bob.Do("POST", "/rooms/"+id+"/reactions", map[string]any{"emoji": "👏"}, nil, http.StatusAccepted)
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
	ears[0].Player.Close(t.Context())
	until("one listens no more", func(s presence.Summary) bool { return s.Listeners == 2 })
	var v struct{ Listeners int }
	ada.AtNth(0).Do("GET", "/rooms/"+id, nil, &v, http.StatusOK)
	if v.Listeners != 2 {
		t.Errorf("the room shows %d listeners, want 2", v.Listeners)
	}
}

// Who looks at a room from a node that has no part in it is told how many listen, if not at the first look.
func testCountedFromOutside(t *testing.T, m *meshtest.Mesh) {
	ada := m.Nth(1).Guest("Ada")
	id := ada.CreateTitledRoom("Seen from outside")
	m.Nth(1).Guest("Bob").Receive(id, 1)
	m.Await("one listens", func() bool {
		var v struct{ Listeners int }
		ada.AtNth(2).Do("GET", "/rooms/"+id, nil, &v, http.StatusOK)
		return v.Listeners == 1
	})
	m.Await("every node's list of rooms says so", func() bool {
		for node := range m.Nodes() {
			type listed struct {
				ID        string
				Listeners int
			}
			var list struct{ Rooms []listed }
			ada.AtNth(node).Do("GET", "/rooms?state=live&order=suggested", nil, &list, http.StatusOK)
			if !slices.Contains(list.Rooms, listed{id, 1}) {
				return false
			}
		}
		return true
	})
}

// Whoever takes another name while on stage, or while asking to speak, is called so on every node at once, though the log has the old one.
func testRenamedOnStage(t *testing.T, m *meshtest.Mesh) {
	ada, bob := m.Nth(1).Guest("Ada"), m.Nth(2).Guest("Bob")
	id := ada.CreateTitledRoom("New names")
	bob.Do("POST", "/rooms/"+id+"/requests", map[string]any{}, nil, http.StatusOK)
	feeds := []meshtest.Feed{ada.FollowEvents(id), bob.FollowEvents(id), ada.AtNth(0).FollowEvents(id)}
	called := func(names map[string]string) {
		t.Helper()
		for _, f := range feeds {
			f.Until("the new names", func(event, data string) bool {
				var s struct{ Names map[string]string }
				return event == "presence" && json.Unmarshal([]byte(data), &s) == nil && maps.Equal(s.Names, names)
			})
		}
	}
	ada.Do("PATCH", "/profile", map[string]any{"name": "Ada L."}, nil, http.StatusOK)
	called(map[string]string{ada.ID(): "Ada L."})
	bob.Do("PATCH", "/profile", map[string]any{"name": "Robert"}, nil, http.StatusOK)
	called(map[string]string{ada.ID(): "Ada L.", bob.ID(): "Robert"})
	ada.Do("PATCH", "/profile", map[string]any{"name": "Ada"}, nil, http.StatusOK)
	called(map[string]string{bob.ID(): "Robert"})
}

// The log knows where the people of the stage are connected, soon after they come and some seconds after they have gone; and
// when their node dies.
func TestStageInTheLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodes(t, 3)
		ada := m.Nth(1).Guest("Ada")
		id := ada.CreateTitledRoom("Where is Ada?")
		at := func(nodes ...rotunda.NodeID) func() bool {
			return func() bool {
				s, err := m.Nth(0).Parts().Control.Get(t.Context(), rotunda.RoomID(id))
				if err != nil {
					return false
				}
				p, _ := s.Participant(ada.User)
				return slices.Equal(p.Nodes, nodes)
			}
		}
		ada.Receive(id, 1)
		m.Await("Ada is at her node", at("eu-west-1"))
		third := 0 // neither home nor standby: she is all that it has to do with the room
		m.Await("the room has a standby", func() bool {
			s, err := m.Nth(0).Parts().Control.Get(t.Context(), rotunda.RoomID(id))
			if err == nil && s.Standby.Node == m.Nth(0).ID {
				third = 2
			}
			return err == nil && s.Standby.Node != ""
		})
		visit := ada.AtNth(third).Receive(id, 1)
		m.Await("and at a third", func() bool { return !at("eu-west-1")() })
		visit.Player.Close(t.Context())
		m.Await("which she has left", at("eu-west-1"))
		ada.AtNth(2).Receive(id, 1)
		m.Await("and at another", at("ap-south-1", "eu-west-1"))
		m.Stop(m.Nth(2))
		m.Await("which is gone", at("eu-west-1"))
	})
}
