package failover_test

import (
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/client/rtc"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/meshtest"
)

// The home, the speaker and the listener are on three continents. The listener receives every frame, and receives audio
// again within half a second when the home fails.
func TestAudioSurvivesHomeFailure(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.Start(t, "us-east", "eu-west", "ap-south")
		home := m.Node("us-east")
		ada, cyd := home.Guest("ada"), m.Node("eu-west").Guest("cyd")
		room := ada.CreateRoom()
		cyd.JoinStage(room, ada)
		cyd.Speak(room, 440)
		bob := m.Node("ap-south").Guest("bob")
		audio := bob.Listen(room)

		time.Sleep(10 * time.Second)
		audio.WantNoLoss()
		if got := bob.Home(room); got != home {
			t.Fatalf("the home is %s, want %s", got.ID, home.ID)
		}

		m.Kill(home)
		time.Sleep(time.Second)
		audio.WantGapAtMost(500 * time.Millisecond)

		time.Sleep(20 * time.Second) // gossip declares the old home dead in this time
		audio.WantNoLoss()
		if bob.Home(room) == home {
			t.Errorf("the home is still %s", home.ID)
		}
	})
}

// The home follows the host's microphone. When it fails, the host is audible again only after moving to another node.
func TestHostMovesWhenHomeFails(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.Start(t, "us-east", "eu-west", "ap-south")
		ada := m.Node("us-east").Guest("ada")
		room := ada.CreateRoom()
		ada.SpeakWithFailover(room, 440)
		bob := m.Node("ap-south").Guest("bob")
		audio := bob.Listen(room)

		time.Sleep(5 * time.Second)
		audio.WantNoLoss()

		m.Kill(bob.Home(room))
		time.Sleep(5 * time.Second)
		audio.WantGapAtMost(2 * time.Second)

		time.Sleep(15 * time.Second)
		audio.WantNoLoss()
	})
}

// The home is killed, is frozen, or runs for only a third of the time, while a user speaks at a second node and another
// listens at a third. Audio is back within half a second, and continues when the old home recovers.
func TestStandbyTakesOver(t *testing.T) {
	t.Parallel()
	for name, fail := range map[string]func(*meshtest.Mesh, *meshtest.Node) (resume func()){
		"killed": func(m *meshtest.Mesh, n *meshtest.Node) func() { m.Kill(n); return nil },
		"frozen": (*meshtest.Mesh).Freeze,
		"starved": func(m *meshtest.Mesh, n *meshtest.Node) func() {
			for range 10 {
				thaw := m.Freeze(n)
				time.Sleep(200 * time.Millisecond)
				thaw()
				time.Sleep(100 * time.Millisecond)
			}
			return func() {}
		},
	} {
		for _, standby := range []rotunda.Region{"eu-west", "ap-south"} {
			meshtest.Scenario(t, name+"/standby in "+string(standby), func(t *testing.T) {
				m, us, eu, ap := meshtest.ThreeContinents(t)
				ada, bob, cyd := us.Guest("ada"), eu.Guest("bob"), ap.Guest("cyd")
				room := ada.CreateRoomWithStandby(m.Node(standby))
				bob.JoinStage(room, ada)
				bob.Speak(room, 440)
				audio := cyd.Listen(room)
				time.Sleep(5 * time.Second) // a newer home does not hand over because of overload
				audio.WantNoLoss()
				if home := cyd.Home(room); home != us {
					t.Fatalf("the home is %s, want %s", home.ID, us.ID)
				}

				resume := fail(m, us)
				time.Sleep(2 * time.Second)
				audio.WantGapAtMost(takeoverMax)
				m.Await("the log has the new home", func() bool { return cyd.Home(room) != us })
				if resume == nil {
					return
				}
				resume()
				m.Await("the old home knows the new one", func() bool { return ada.Home(room) != us })
				time.Sleep(2 * time.Second)
				audio.WantGapAtMost(takeoverMax)
				if cyd.Home(room) == us {
					t.Error("the old home is the home again")
				}
			})
		}
	}
}

// The floor and two languages each have their own tone. After the home is killed, each listener receives the chosen tone
// again within a second.
func TestChannelsSurviveTheHome(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, us, eu, ap := meshtest.ThreeContinents(t)
		ada, bob := us.Guest("ada"), eu.Guest("bob")
		room := ada.CreateRoom()
		bob.JoinStage(room, ada)
		speakers, tones := map[string]*meshtest.User{"": bob}, map[string]int{"": 450, "es": 700, "fr": 1500}
		for _, language := range []string{"es", "fr"} {
			speakers[language] = ap.Guest(language)
			ada.Expect(http.StatusOK, "PUT", api.RoomPath(room, "/languages/"+language), "")
			ada.Expect(http.StatusOK, "PUT", api.RoomPath(room, "/interpreters/"+string(speakers[language].User)), `{"language":"`+language+`"}`)
			speakers[language].Expect(http.StatusOK, "POST", api.RoomPath(room, "/requests"), "{}") // needs no approval
		}
		meters := map[string]*meshtest.Meter{}
		for language, n := range map[string]*meshtest.Node{"": ap, "es": eu, "fr": ap} {
			speakers[language].Speak(room, tones[language])
			meters[language] = meterChannel(t, n.Guest("listener"+language), room, language, tones[language])
		}
		ada.Standby(room)
		time.Sleep(2 * time.Second)
		view := ada.View(room)
		if view.Home != us.ID {
			t.Fatalf("the home is %s, want %s", view.Home, us.ID)
		}

		for _, meter := range meters {
			meter.Reset()
		}
		m.Kill(us)
		time.Sleep(3 * time.Second)
		for language, meter := range meters {
			speaker := view.Participants[speakers[language].User].SSRC
			meshtest.WantAtMost(t, fmt.Sprintf("gap in channel %q", language), meter.Gap(speaker), time.Second)
			if got := meter.Packets(speaker); got < 100 {
				t.Errorf("channel %q had its tone in %d packets, want at least 100", language, got)
			}
		}
	})
}

// meterChannel listens to a language, and counts only the packets in which the tone is much louder than all other audio.
func meterChannel(t *testing.T, u *meshtest.User, room rotunda.RoomID, language string, hertz int) *meshtest.Meter {
	decoder, err := opus.NewDecoder()
	if err != nil {
		t.Fatal(err)
	}
	meter, samples := &meshtest.Meter{}, make([]float32, opus.SamplesMax)
	u.Play(room, "?pin&lang="+language, func(r rtc.Received) {
		n, err := decoder.Decode(r.Payload, samples)
		if err != nil {
			return
		}
		if a := pcm.ToneAmplitude(samples[:n], float64(hertz)); a > 0.008 && a*a/2 > 0.8*pcm.Power(samples[:n]) {
			meter.Receive(r)
		}
	})
	return meter
}
