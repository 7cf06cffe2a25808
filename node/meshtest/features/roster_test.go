package features_test

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/node"
	"rotunda/node/config"
	"rotunda/node/meshtest"
)

// Whoever listens or follows on any node is listed on every node, and found by name, but for those who hide; who has gone is
// listed no more.
func TestRosterOfAllNodes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodes(t, 3)
		ada := m.Nth(1).Guest("Ada")
		id := ada.CreateTitledRoom("Who is here?")
		want := []string{ada.ID()}
		var last *meshtest.User
		for i := range 3 {
			ear := m.Nth(i).Guest(fmt.Sprint("Ear ", i))
			ear.Receive(id, 1)
			last = m.Nth(i).Guest(fmt.Sprint("Reader ", i))
			last.FollowEvents(id)
			want = append(want, ear.ID(), last.ID())
		}
		hidden := m.Nth(2).Guest("Hidden")
		hidden.Do("PATCH", "/profile", map[string]any{"hidden": true}, nil, http.StatusOK)
		hidden.FollowEvents(id)
		slices.Sort(want)
		began := time.Now()
		for i := range 3 {
			m.Await(fmt.Sprintf("node %d lists everybody", i), func() bool {
				got, complete := ada.AtNth(i).Roster(id, "", 3)
				if !complete || !slices.Equal(got, want) {
					t.Logf("node %d lists %v, complete %t", i, got, complete)
					time.Sleep(time.Second) // within the rate
					return false
				}
				return true
			})
		}
		t.Logf("everybody listed everywhere after %v", time.Since(began))
		began = time.Now()
		ada.Roster(id, "q=ear", 50)
		t.Logf("a search that nobody has asked before took %v", time.Since(began))
		if got, complete := last.AtNth(0).Roster(id, "role=listener&q=READER+2", 50); !complete || !slices.Equal(got, []string{last.ID()}) {
			t.Errorf("searched for Reader 2: %v, complete %t", got, complete)
		}
		last.Do("PATCH", "/profile", map[string]any{"hidden": true}, nil, http.StatusOK)
		m.Await("who hides is listed no more", func() bool {
			time.Sleep(time.Second)
			got, _ := ada.AtNth(0).Roster(id, "", 50)
			return !slices.Contains(got, last.ID())
		})
		m.Stop(m.Nth(2))
		m.Await("nor who was at a node that has stopped", func() bool {
			time.Sleep(time.Second)
			got, complete := ada.AtNth(0).Roster(id, "role=listener", 50)
			return complete && len(got) == 4
		})
	})
}

// A hand comes down, and an invitation is taken back, when its owner has left the last node; not while they are on any.
func TestHandsOfThoseWhoLeft(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodesWith(t, 3, func(_ *config.Config, o *node.Options) { o.HandsEvery = time.Second })
		ada, bob, cyd, dan, eve := m.Nth(1).Guest("Ada"), m.Nth(0).Guest("Bob"), m.Nth(2).Guest("Cyd"), m.Nth(2).Guest("Dan"), m.Nth(0).Guest("Eve")
		id := ada.CreateTitledRoom("Questions")
		ear := bob.Receive(id, 1)
		far := bob.AtNth(2).Receive(id, 1)
		stay := cyd.Receive(id, 1)
		goes := dan.Receive(id, 1)
		eve.Receive(id, 1)
		for _, p := range []*meshtest.User{bob, cyd} {
			p.Do("POST", "/rooms/"+id+"/requests", nil, nil, http.StatusOK)
		}
		for _, p := range []*meshtest.User{dan, eve} {
			ada.Do("POST", "/rooms/"+id+"/invitations", map[string]any{"user": p.ID()}, nil, http.StatusOK)
		}
		waiting := func() (users []string) {
			s, err := m.Nth(0).Parts().Control.Get(t.Context(), rotunda.RoomID(id))
			noError(t, err)
			for _, ask := range s.Queue() {
				users = append(users, string(ask.User))
			}
			for u := range s.Invitations() {
				users = append(users, string(u))
			}
			slices.Sort(users)
			return users
		}
		among := func(people ...*meshtest.User) []string {
			var users []string
			for _, p := range people {
				users = append(users, p.ID())
			}
			slices.Sort(users)
			return users
		}
		left := time.Now()
		ear.Player.Close(t.Context())
		goes.Player.Close(t.Context())
		m.AwaitEvery(10*time.Millisecond, "Dan's invitation is taken back", func() bool { return slices.Equal(waiting(), among(bob, cyd, eve)) })
		if after := time.Since(left); after < 3*time.Second {
			t.Errorf("taken back %v after he had left, want three seconds or more", after)
		}
		left = time.Now()
		far.Player.Close(t.Context())
		m.AwaitEvery(10*time.Millisecond, "Bob's hand comes down", func() bool { return slices.Equal(waiting(), among(cyd, eve)) })
		if after := time.Since(left); after < 3*time.Second {
			t.Errorf("down %v after he had left, want three seconds or more", after)
		}
		select {
		case <-stay.Player.Done():
			t.Error("Cyd's session is over, so this shows nothing")
		default:
		}
	})
}
