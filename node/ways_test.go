package node

import (
	"net/http"
	"testing"

	"rotunda"
)

// mostWays is by how many ways a room's program comes to a node, of the node and the stream that have most.
func (m *testMesh) mostWays(id string) (most int) {
	for _, n := range m.nodes {
		for _, c := range n.mesh.Trace(rotunda.RoomID(id)) {
			if c.Stream.Track == rotunda.Program {
				most = max(most, len(c.Ways))
			}
		}
	}
	return most
}

// A room's own word on how many ways its sound takes counts at every node, whatever the nodes are configured to.
func testWaysOfARoom(t *testing.T, m *testMesh) {
	ada, bob := m.guest(1, "Ada"), m.guest(2, "Bob")
	var thrifty, usual struct{ ID, Hitless string }
	ada.do("POST", "/rooms", map[string]any{"title": "Thrifty", "hitless": "off"}, &thrifty, http.StatusCreated)
	ada.do("POST", "/rooms", map[string]any{"title": "As usual"}, &usual, http.StatusCreated)
	ada.do("POST", "/rooms", map[string]any{"title": "Odd", "hitless": "thrice"}, nil, http.StatusUnprocessableEntity)
	if thrifty.Hitless != "off" || usual.Hitless != "" {
		t.Errorf("the rooms say %q and %q", thrifty.Hitless, usual.Hitless)
	}
	const tone = 440.0
	var ears []*testListener
	for _, id := range []string{thrifty.ID, usual.ID} { // the one that is to have one way begins first
		ada.sayTone(id, tone)
		ada.do("DELETE", "/rooms/"+id+"/participants/"+ada.User+"/mute", nil, nil, http.StatusOK)
		ears = append(ears, bob.listen(id, 1), bob.at(0).listen(id, 1)) // one of them is not at the room's home
	}
	for _, e := range ears {
		m.eventually("the rooms are heard", func() bool { return e.hasTone(tone) })
	}
	m.eventually("the usual room comes by two ways", func() bool { return m.mostWays(usual.ID) == 2 })
	// It has two for a moment where its way changes.
	m.eventually("the room that is to have one way comes by one", func() bool { return m.mostWays(thrifty.ID) == 1 })
}
