package audio_test

import (
	"errors"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/node/meshtest"
)

// Bob changes over from one node to another while he speaks. What does not connect takes nothing from him; what is decided about
// him while it connects holds; and two sessions are not a way around a mute.
func TestMicrophoneChangesOver(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodes(t, 2)
		const tone = 1000.0
		ada, bob, cyd := m.Nth(0).Guest("Ada"), m.Nth(0).Guest("Bob"), m.Nth(0).Guest("Cyd")
		room := ada.CreateTitledRoom("Two ways")
		bob.Do("POST", "/rooms/"+room+"/requests", nil, nil, http.StatusOK)
		ada.Do("POST", "/rooms/"+room+"/requests/"+bob.ID()+"/approve", nil, nil, http.StatusOK)
		bob.AwaitOnStage(room)
		mute := "/rooms/" + room + "/participants/" + bob.ID() + "/mute"
		ear := cyd.Receive(room, 1)
		bob.SayTone(room, tone)
		m.Await("Bob has a microphone", func() bool { return ada.Stage(room).Participants[bob.ID()].Live })
		bob.Do("DELETE", mute, nil, nil, http.StatusOK)
		m.Await("Cyd hears Bob", func() bool { return ear.HasTone(tone) })
		speakers := func(node int) float64 { return m.Nth(node).Metric("rotunda_speakers") }

		lost := errors.New("the answer is lost")
		if _, err := bob.AtNth(1).DialMicrophone(room, func() error { return lost }); !errors.Is(err, lost) {
			t.Fatalf("an offer at the second node: %v", err)
		}
		m.Await("both nodes count a session", func() bool { return speakers(0) == 1 && speakers(1) == 1 })
		if v := ada.Stage(room).Participants[bob.ID()]; v.Node != "us-east-1" || !v.Live || speakers(0) != 1 {
			t.Errorf("an offer that nobody follows up takes the microphone away: %+v", v)
		}

		bob.AtNth(1).SayTone(room, tone)
		m.Await("the log has the new session", func() bool { return ada.Stage(room).Participants[bob.ID()].Node == "eu-west-1" })
		m.Await("the old one ends by itself", func() bool { return speakers(0) == 0 })
		m.Await("Bob is heard through the new one", func() bool { return ear.HasTone(tone) })
		m.CheckNoLoss(ear)

		// Muted between the answer and the media: neither the session at the second node nor the one that comes is heard.
		if _, err := bob.DialMicrophone(room, func() error {
			ada.Do("POST", mute, nil, nil, http.StatusOK)
			return nil
		}); err != nil {
			t.Fatal(err)
		}
		m.Await("the session that comes is taken", func() bool { return ada.Stage(room).Participants[bob.ID()].Node == "us-east-1" })
		m.Await("the old one ends at once", func() bool { return speakers(1) == 0 }) // and the one that never connected
		bob.SayTone(room, tone)
		dropped := m.Nth(0).Metric(`rotunda_ingest_dropped_total{reason="muted"}`)
		m.Await("he speaks into a shut microphone", func() bool {
			return m.Nth(0).Metric(`rotunda_ingest_dropped_total{reason="muted"}`) > dropped+50
		})
		if ear.HasTone(tone) || !ada.Stage(room).Participants[bob.ID()].Muted {
			t.Error("Bob is heard, who was muted while he connected")
		}

		// Removed between the answer and the media: the session is ended.
		pub, err := bob.AtNth(1).DialMicrophone(room, func() error {
			ada.Do("DELETE", "/rooms/"+room+"/participants/"+bob.ID(), map[string]any{"reason": "test"}, nil, http.StatusOK)
			return nil
		})
		if err == nil {
			select {
			case <-pub.Done():
			case <-time.After(meshtest.WaitMax):
				t.Error("who was removed while they connected has a session")
			}
		}
		m.Await("none of his is left", func() bool { return speakers(0) == 0 && speakers(1) == 0 })
	})
}
