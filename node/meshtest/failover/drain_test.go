package failover_test

import (
	"bytes"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/internal/seed"
	"rotunda/node/audio/opus"
	"rotunda/node/meshtest"
)

// speakSweep repeats sweepPackets for two minutes with the client of `rotunda speak`. It returns after two seconds.
func speakSweep(t *testing.T, u *meshtest.User, id rotunda.RoomID) {
	t.Helper()
	packets, err := meshtest.SweepPackets()
	noError(t, err)
	var ogg bytes.Buffer
	w, err := opus.NewWriter(&ogg)
	noError(t, err)
	for i, p := range slices.Repeat(packets, 30) {
		noError(t, w.Write(uint32(i*rotunda.FrameTicks), p))
	}
	noError(t, w.Close())
	meshtest.SpeakFile(t, u, id, ogg.Bytes())
	time.Sleep(2 * time.Second)
}

// Bob's node is drained in the middle of his speech. Cyd listens at a second node to a room whose home is a third one,
// and receives all of it.
func TestDrainOfSpeakersNodeKeepsSpeech(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.Start(t, "us-east", "eu-west", "ap-south")
		drained := m.Node("eu-west")
		ada, bob := m.Node("us-east").Guest("ada"), drained.Guest("bob")
		room := ada.CreateRoom()
		bob.JoinStage(room, ada)
		cyd := meshtest.ListenToOgg(m.Node("ap-south").Guest("cyd"), room, 0)
		said, wav := meshtest.SyntheticSpeech(t)
		speaker := meshtest.SpeakFile(t, bob, room, wav)
		time.Sleep(3 * time.Second)

		began := time.Now()
		m.Drain(drained)
		if took := time.Since(began); took > 6*time.Second {
			t.Errorf("the drain took %v, want at most 6s", took)
		}
		v, err := ada.Room(t.Context(), room)
		noError(t, err)
		if p := v.Participants[bob.User]; !p.Live || p.Muted || p.Node == drained.ID {
			t.Errorf("bob is %+v, want him live and unmuted at another node", p)
		}
		noError(t, speaker.Wait())
		time.Sleep(time.Second)
		meshtest.WantGapless(t, cyd.Stop(), 400)
		cyd.WantSpeech(t, said)
	})
}

// The home, the speaker and the listener are on three continents. No frame is lost when one of their nodes receives SIGTERM.
func TestDrainLosesNoFrame(t *testing.T) {
	t.Parallel()
	for role, region := range map[string]rotunda.Region{"home": "us-east", "speaker": "eu-west", "listener": "ap-south"} {
		t.Run(role, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := meshtest.Start(t, "us-east", "eu-west", "ap-south")
				ada, bob := m.Node("us-east").Guest("ada"), m.Node("eu-west").Guest("bob")
				room := ada.CreateRoom()
				bob.JoinStage(room, ada)
				speakSweep(t, bob, room)
				cyd := meshtest.ListenToOgg(m.Node("ap-south").Guest("cyd"), room, 0)
				time.Sleep(2 * time.Second)

				m.Terminate(m.Node(region))
				time.Sleep(3 * time.Second)
				meshtest.WantGapless(t, cyd.Stop(), 250)
				cyd.WantSweep(t, 0)
			})
		})
	}
}

// The old and the new home encode different packets while two users speak. The listener's stream still has no gap.
func TestDrainOfHomeWhileItMixes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.Start(t, "us-east", "eu-west", "ap-south")
		ada := m.Node("us-east").Guest("ada")
		room := ada.CreateRoom()
		for name, hertz := range map[string]int{"bob": 440, "dan": 660} {
			u := m.Node("eu-west").Guest(name)
			u.JoinStage(room, ada)
			u.Speak(room, hertz)
		}
		audio := m.Node("ap-south").Guest("cyd").Listen(room)
		time.Sleep(2 * time.Second)

		m.Drain(m.Node("us-east"))
		time.Sleep(time.Second)
		audio.WantNoLoss()
	})
}

// Every node is drained and restarted in turn. The host, the home and the listeners all move, and no frame is lost.
func TestRollingRestartLosesNoFrame(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.Start(t, "us-east", "eu-west", "ap-south")
		ada := m.Node("us-east").Guest("ada")
		room := ada.CreateRoom()
		speakSweep(t, ada, room)
		var listeners []meshtest.OggListener
		for _, n := range m.Nodes() {
			listeners = append(listeners, meshtest.ListenToOgg(n.Guest("listener-"+string(n.Region)), room, 0))
		}
		time.Sleep(2 * time.Second)

		for _, n := range m.Nodes() {
			m.Drain(n)
			m.Restart(n)
			m.AwaitMembership()
		}
		time.Sleep(3 * time.Second)
		for _, l := range listeners {
			meshtest.WantGapless(t, l.Stop(), 250)
			l.WantSweep(t, 2*len(m.Nodes())) // to the standby, and then to the host's node
		}
	})
}

// A rolling restart loses no frame either if the nodes are close together, and all machines pause now and then.
func TestRollingRestartOnBusyMachines(t *testing.T) {
	t.Parallel()
	seed.Each(t, 1, 10, func(t *testing.T, seed uint64) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) {
			stalls := meshtest.Stalls{Seed: seed, Max: 80 * time.Millisecond}
			m := meshtest.StartWith(t, meshtest.Options{Stalls: stalls, Seed: &seed}, "eu-west", "eu-west", "eu-west", "eu-west")
			ada := m.Nodes()[3].Guest("ada")
			room := ada.CreateRoom()
			speakSweep(t, ada, room)
			bob := m.Nodes()[0].Guest("bob").ListenWithFailover(room)
			time.Sleep(time.Second)

			for range 2 {
				for _, n := range m.Nodes() {
					m.Drain(n)
					m.Restart(n)
				}
			}
			time.Sleep(time.Second)
			if s := bob.Stop(); s.Missing > 0 || s.Sessions < 3 {
				t.Errorf("%d packets are missing in %d sessions, want none in at least 3", s.Missing, s.Sessions)
			}
		})
	})
}

// In economy quality, the old and the new node of a listener merge the frames into different packets.
func TestDrainMovesListenersOfMergedPackets(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.Start(t, "us-east", "eu-west", "ap-south")
		ada := m.Node("us-east").Guest("ada")
		room := ada.CreateRoom()
		meshtest.SetQuality(ada, room, "economy", http.StatusOK)
		ada.SpeakWithFailover(room, 440)
		var listeners []*meshtest.FailoverListener
		for _, n := range m.Nodes() {
			listeners = append(listeners, n.Guest("listener-"+string(n.Region)).ListenWithFailover(room))
			time.Sleep(time.Second + rotunda.FrameDuration)
		}

		for _, n := range m.Nodes()[1:] {
			began := time.Now()
			if m.Drain(n); time.Since(began) > 6*time.Second {
				t.Errorf("the drain of %s took %v, want at most 6s", n.ID, time.Since(began))
			}
		}
		time.Sleep(time.Second)
		for _, l := range listeners {
			if s := l.Stop(); s.Missing > 0 {
				t.Errorf("%d packets are missing in %d sessions", s.Missing, s.Sessions)
			}
		}
	})
}

// Clients that cannot move delay a node only for a bounded time, and only while it has a peer that stays.
func TestTerminateIsBounded(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		nodes, stopped int
		least, most    time.Duration
	}{
		"one of two": {2, 1, 20 * time.Second, 23 * time.Second}, "the only node": {1, 1, 0, time.Second}, "the whole mesh": {3, 3, 0, 4 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := meshtest.Start(t, slices.Repeat([]rotunda.Region{"eu-west"}, c.nodes)...)
				ada := m.Node("eu-west").Guest("ada")
				ada.OpenMicrophone(ada.CreateRoom())
				began := time.Now()
				m.Terminate(m.Nodes()[:c.stopped]...)
				if took := time.Since(began); took < c.least || took > c.most {
					t.Errorf("stopping took %v, want %v to %v", took, c.least, c.most)
				}
			})
		})
	}
}
