package features_test

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"rotunda"
	"rotunda/cascade"
	"rotunda/node/meshtest"
)

// within waits for a condition, and fails the test if that takes longer than promised.
func within(m *meshtest.Mesh, promised time.Duration, what string, holds func() bool) {
	m.T().Helper()
	if d := meshtest.Took(func() { m.AwaitEvery(10*time.Millisecond, what, holds) }); d > promised {
		m.T().Errorf("%s: took %v, want at most %v", what, d, promised)
	}
}

// listed says at how many nodes a room is among the live ones.
func listed(m *meshtest.Mesh, p *meshtest.User, id string) (n int) {
	m.T().Helper()
	for i := range m.Nodes() {
		var list struct{ Rooms []struct{ ID, Title string } }
		p.AtNth(i).Do("GET", "/rooms?state=live", nil, &list, http.StatusOK)
		for _, r := range list.Rooms {
			if r.ID == id {
				n++
			}
		}
	}
	return n
}

// status posts an offer for a microphone, any offer, and returns the status of the answer.
func offers(p *meshtest.User, id string) int {
	p.T().Helper()
	q, err := http.NewRequest("POST", p.Base+"/v1/rooms/"+id+"/whip", bytes.NewReader([]byte("v=0\r\n")))
	noError(p.T(), err)
	q.Header.Set("Content-Type", "application/sdp")
	q.Header.Set("Authorization", "Bearer "+p.Token())
	a, err := p.HTTP.Do(q)
	noError(p.T(), err)
	a.Body.Close()
	return a.StatusCode
}

// What people expect of a room within a time, over three regions: it is listed everywhere two seconds after it begins and no
// more two seconds after its end; a new title is at every node within a second; who begins to speak is shown within half a
// second; what somebody held is free five seconds after they have left. And whoever only listens cannot publish, at any node.
func testWithinTheirTimes(t *testing.T, m *meshtest.Mesh) {
	ada, bob, eve := m.Nth(1).Guest("Ada"), m.Nth(0).Guest("Bob"), m.Nth(2).Guest("Eve")
	id := ada.CreateTitledRoom("Promises")
	within(m, 2*time.Second, "the room is listed in every region", func() bool { return listed(m, eve, id) == 3 })
	for i := range m.Nodes() {
		if status := offers(eve.AtNth(i), id); status != http.StatusForbidden {
			t.Errorf("a listener offers a microphone to node %d: %d, want 403", i, status)
		}
	}
	for i := range 9 { // whoever is let on stage at one node may speak at every other at once
		p := m.Nth(i % 3).Guest(fmt.Sprint("Guest ", i))
		ada.Do("POST", "/rooms/"+id+"/invitations", map[string]any{"user": p.ID()}, nil, http.StatusOK)
		p.Do("POST", "/rooms/"+id+"/invitations/"+p.ID()+"/accept", nil, nil, http.StatusOK)
		if status := offers(p.AtNth((i+1)%3), id); status != http.StatusUnprocessableEntity {
			t.Errorf("invited, accepted at node %d, and offers a microphone that is none to node %d: %d, want 422", i%3, (i+1)%3, status)
		}
	}

	feed := bob.FollowEvents(id)
	feed.Until("a snapshot", func(event, _ string) bool { return event == "snapshot" })
	ada.Do("PATCH", "/rooms/"+id, map[string]any{"title": "Kept promises"}, nil, http.StatusOK)
	within(m, time.Second, "the new title is at every node, in the room and in the list", func() bool {
		for i := range m.Nodes() {
			var v struct{ Title string }
			eve.AtNth(i).Do("GET", "/rooms/"+id, nil, &v, http.StatusOK)
			s := m.Nth(i).Parts().Control.Directory.Rooms()
			if v.Title != "Kept promises" || len(s) != 1 || s[0].Title != v.Title {
				return false
			}
		}
		return true
	})
	late := eve.FollowEvents(id) // before any sound: a newcomer reads what the room is about from the first event
	if first := late.Until("a snapshot", func(event, _ string) bool { return event != "" }); !strings.Contains(first, `"title":"Kept promises"`) ||
		!strings.Contains(first, `"rulesVersion":1`) {
		t.Errorf("the first thing that a newcomer is told is %s", first)
	}

	standby, other := 0, 2 // node 1 is the home
	if ada.Standby(rotunda.RoomID(id)) == m.Nth(other) {
		standby, other = other, standby
	}
	ear := eve.AtNth(other).Receive(id, 1)
	ada.SayTone(id, 440)
	speaks := func(n int) func() bool {
		return func() bool {
			return ear.SourceCount() == n
		}
	}
	m.Await("the microphone is there", func() bool {
		s, err := m.Nth(1).Parts().Control.Get(t.Context(), rotunda.RoomID(id))
		noError(t, err)
		p, _ := s.Participant(ada.User)
		return p.Live
	})
	mute := "/rooms/" + id + "/participants/" + ada.ID() + "/mute"
	ada.Do("DELETE", mute, nil, nil, http.StatusOK)
	m.Await("Ada is heard", func() bool { return speaks(1)() && ear.HasTone(440) })
	ada.Do("POST", mute, nil, nil, http.StatusOK)
	m.Await("Ada is heard no more", speaks(0))
	ada.Do("DELETE", mute, nil, nil, http.StatusOK)
	within(m, 500*time.Millisecond, "a listener far away is shown who speaks", speaks(1))

	pulls := func(node int) bool {
		return slices.ContainsFunc(m.Nth(node).Parts().Mesh.Trace(rotunda.RoomID(id)), func(c cascade.Carried) bool {
			return c.Stream.Track == rotunda.Program && c.Stream.Epoch != 0 && c.Local
		})
	}
	m.Await("Eve listens, and the home buffers the program for her", func() bool {
		return m.Nth(other).Metric("rotunda_listeners") == 1 && pulls(other) && pulls(1)
	})
	ear.Player.Close(t.Context())
	within(m, 5*time.Second, "no session and no pull of the program is held for a listener who has left", func() bool {
		return m.Nth(other).Metric("rotunda_listeners") == 0 && !pulls(other)
	})
	// The home buffers for 10 s after it last counted a listener, who may only be cut off. The standby watches it for as long.
	within(m, 15*time.Second, "the home and the standby release the program", func() bool { return !pulls(standby) && !pulls(1) })
	ada.Do("POST", "/rooms/"+id+"/end", nil, nil, http.StatusOK)
	within(m, 2*time.Second, "a room that is over is listed nowhere", func() bool { return listed(m, eve, id) == 0 })
}
