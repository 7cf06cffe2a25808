package audio_test

import (
	"net/http"
	"testing"

	"rotunda"
	"rotunda/node/meshtest"
)

// mostWays is by how many ways a room's program comes to a node, of the node and the stream that have most.
func mostWays(m *meshtest.Mesh, id string) (most int) {
	for _, n := range m.Nodes() {
		for _, c := range n.Parts().Mesh.Trace(rotunda.RoomID(id)) {
			if c.Stream.Track == rotunda.Program {
				most = max(most, len(c.Ways))
			}
		}
	}
	return most
}

// A room's own word on how many ways its sound takes counts at every node, whatever the nodes are configured to.
func testWaysOfARoom(t *testing.T, m *meshtest.Mesh) {
	ada, bob := m.Nth(1).Guest("Ada"), m.Nth(2).Guest("Bob")
	var thrifty, usual struct{ ID, Hitless string }
	ada.Do("POST", "/rooms", map[string]any{"title": "Thrifty", "hitless": "off"}, &thrifty, http.StatusCreated)
	ada.Do("POST", "/rooms", map[string]any{"title": "As usual"}, &usual, http.StatusCreated)
	ada.Do("POST", "/rooms", map[string]any{"title": "Odd", "hitless": "thrice"}, nil, http.StatusUnprocessableEntity)
	if thrifty.Hitless != "off" || usual.Hitless != "" {
		t.Errorf("the rooms say %q and %q", thrifty.Hitless, usual.Hitless)
	}
	const tone = 440.0
	var ears []*meshtest.Receiver
	for _, id := range []string{thrifty.ID, usual.ID} { // the one that is to have one way begins first
		ada.SayTone(id, tone)
		ada.Do("DELETE", "/rooms/"+id+"/participants/"+ada.ID()+"/mute", nil, nil, http.StatusOK)
		ears = append(ears, bob.Receive(id, 1), bob.AtNth(0).Receive(id, 1)) // one of them is not at the room's home
	}
	for _, e := range ears {
		m.Await("the rooms are heard", func() bool { return e.HasTone(tone) })
	}
	m.Await("the usual room comes by two ways", func() bool { return mostWays(m, usual.ID) == 2 })
	// It has two for a moment where its way changes.
	m.Await("the room that is to have one way comes by one", func() bool { return mostWays(m, thrifty.ID) == 1 })
}
