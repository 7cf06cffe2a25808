package audio_test

import (
	"net/http"
	"testing"

	"rotunda/node/media/egress"
	"rotunda/node/meshtest"
)

// Bob steps down while Ada speaks, and no packet is missing of what his session hears. Nobody has taken the program until
// then, so it must begin, come to his node and have faded Ada in; as long he hears her by herself, as before.
func testSteppingDownMissesNothing(t *testing.T, m *meshtest.Mesh) {
	const tone = 1000.0
	ada, bob := m.Nth(0).Guest("Ada"), m.Nth(1).Guest("Bob")
	room := ada.CreateTitledRoom("Stepping down")
	ada.SayTone(room, tone)
	ada.Do("DELETE", "/rooms/"+room+"/participants/"+ada.ID()+"/mute", nil, nil, http.StatusOK)
	bob.Do("POST", "/rooms/"+room+"/requests", nil, nil, http.StatusOK)
	ada.Do("POST", "/rooms/"+room+"/requests/"+bob.ID()+"/approve", nil, nil, http.StatusOK)
	bob.AwaitOnStage(room)
	bob.SayTone(room, 440)
	m.Await("Bob has a microphone", func() bool { return ada.Stage(room).Participants[bob.ID()].Live })
	ear := bob.ReceiveHere(room, egress.SlotsMax)
	m.Await("Bob hears Ada by herself", func() bool { return ear.HasTone(tone) })

	bob.Do("PUT", "/rooms/"+room+"/participants/"+bob.ID()+"/role", map[string]any{"role": "listener"}, nil, http.StatusOK)
	after := ear.Count()
	m.Await("and goes on hearing Ada", func() bool { return ear.Count() > after+50 && ear.HasTone(tone) })
	m.CheckNoLoss(ear)
}
