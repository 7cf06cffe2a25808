package node

import (
	"net/http"
	"testing"

	"rotunda/node/media/egress"
)

// Bob steps down while Ada speaks, and no packet is missing of what his session hears. Nobody has taken the program until
// then, so it must begin, come to his node and have faded Ada in; as long he hears her by herself, as before.
func testSteppingDownMissesNothing(t *testing.T, m *testMesh) {
	const tone = 1000.0
	ada, bob := m.guest(0, "Ada"), m.guest(1, "Bob")
	room := ada.createRoom("Stepping down")
	ada.sayTone(room, tone)
	ada.do("DELETE", "/rooms/"+room+"/participants/"+ada.User+"/mute", nil, nil, http.StatusOK)
	bob.do("POST", "/rooms/"+room+"/requests", nil, nil, http.StatusOK)
	ada.do("POST", "/rooms/"+room+"/requests/"+bob.User+"/approve", nil, nil, http.StatusOK)
	bob.onStage(room)
	bob.sayTone(room, 440)
	m.eventually("Bob has a microphone", func() bool { return ada.view(room).Participants[bob.User].Live })
	ear := bob.listenHere(room, egress.SlotsMax)
	m.eventually("Bob hears Ada by herself", func() bool { return ear.hasTone(tone) })

	bob.do("PUT", "/rooms/"+room+"/participants/"+bob.User+"/role", map[string]any{"role": "listener"}, nil, http.StatusOK)
	after := ear.count()
	m.eventually("and goes on hearing Ada", func() bool { return ear.count() > after+50 && ear.hasTone(tone) })
	m.checkNoLoss(ear)
}
