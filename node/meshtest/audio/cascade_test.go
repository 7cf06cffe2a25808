package audio_test

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/cascade/plan"
	"rotunda/client/rtc"
	"rotunda/client/sink"
	"rotunda/node/meshtest"
)

// Twenty listeners at another node cost the home no more than one.
func TestCascadeTrafficIsConstant(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, us, _, ap := meshtest.ThreeContinents(t)
		ada := us.Guest("ada")
		room := ada.CreateRoom()
		ada.Speak(room, 440)
		var packets atomic.Int64
		joined := 0
		for _, listeners := range []int{1, 20} {
			for ; joined < listeners; joined++ {
				ap.Guest(fmt.Sprint("bob", joined)).Play(room, "", func(rtc.Received) { packets.Add(1) })
			}
			time.Sleep(2 * time.Second)
			const sent = `rotunda_cascade_frames_total{direction="out"}`
			before := us.Metric(sent)
			packets.Store(0)
			time.Sleep(3 * time.Second)
			// Each of the other two regions receives one copy of the program and one of the microphone, because the program and
			// the standby's input both take two paths.
			if got := (us.Metric(sent) - before) * float64(listeners) / float64(packets.Load()); !(got >= 3.9 && got <= 4.1) {
				t.Errorf("with %d listeners, the home sends %.2f frames for each packet that a listener receives, want 4", listeners, got)
			}
		}
		if home := ada.Home(room); home != us {
			t.Errorf("the home is %s, want %s", home.ID, us.ID)
		}
	})
}

// relayedRoom is a room in which each role belongs to a different node.
type relayedRoom struct {
	id            rotunda.RoomID
	host          *meshtest.User
	home, standby *meshtest.Node
	edge, relay   *meshtest.Node // in one region; edge receives the program through relay
	plain         *meshtest.Node // has no role
}

// startRelayedRoom starts a mesh of eight nodes, and a room in which the host speaks. The roles depend on the room's random
// ID, so it creates rooms until they are distinct. A backup path through a third region is at most about 30 ms longer than
// the primary path here, which a player's buffer covers.
func startRelayedRoom(t *testing.T, body string) (*meshtest.Mesh, relayedRoom) {
	m := meshtest.Start(t, "us-east", "ca-central", "eu-central", "us-east", "ca-central", "eu-west", "eu-west", "eu-west")
	nodes := m.Nodes()
	var members []rotunda.Member
	for _, n := range nodes {
		members = append(members, rotunda.Member{ID: n.ID, Region: n.Region, State: rotunda.Alive})
	}
	r := relayedRoom{home: nodes[0]}
	for i := range 60 {
		r.host = r.home.Guest(fmt.Sprint("host", i))
		r.id = r.host.CreateRoomWith(body)
		r.standby = r.host.Standby(r.id)
		for _, r.edge = range nodes[5:] {
			primary, backup := plan.Paths(plan.Request{Self: r.edge.ID, Members: members, Room: r.id, Origin: r.home.ID})
			if len(primary) != 2 || len(backup) <= 2 || r.standby.Region == r.edge.Region || r.standby.ID == backup[1] {
				continue
			}
			r.relay = m.NodeByID(primary[0])
			for _, n := range nodes[1:5] {
				if n != r.standby && n.ID != backup[1] {
					r.plain = n
				}
			}
			t.Logf("edge %s, relay %s, standby %s, plain node %s", r.edge.ID, r.relay.ID, r.standby.ID, r.plain.ID)
			r.host.Speak(r.id, 440)
			return m, r
		}
		r.host.EndRoom(r.id)
	}
	t.Fatal("no room has distinct roles")
	return m, r
}

// copiesPerFrame returns how often n has received each frame, on average.
func copiesPerFrame(n *meshtest.Node) float64 {
	return n.Metric("rotunda_cascade_copies_total") / n.Metric("rotunda_cascade_taken_total")
}

// wantOneCompleteSession checks that a listener stayed at one node and received every packet.
func wantOneCompleteSession(t *testing.T, s sink.Summary, gapMax time.Duration) {
	t.Helper()
	if s.Sessions != 1 || s.Missing != 0 || s.Expected < 100 {
		t.Errorf("got %d sessions and %d of %d packets missing, want 1 session and 0 of at least 100", s.Sessions, s.Missing, s.Expected)
	}
	meshtest.WantAtMost(t, "longest gap", meshtest.LongestGapOf(s), gapMax)
}

// A region's relay is frozen for two seconds. Then a node with a listener, the standby and the relay are killed in turn.
// A listener at another node misses nothing, and the mesh still accepts changes.
func TestNodesFail(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, r := startRelayedRoom(t, `{"title":"Two paths"}`)
		r.plain.Guest("cyd").ListenWithFailover(r.id)
		bob := r.edge.Guest("bob").ListenWithFailover(r.id)
		time.Sleep(time.Second)
		m.Await("frames arrive on two paths", func() bool { return copiesPerFrame(r.edge) > 1.5 })

		thaw := m.Freeze(r.relay)
		time.Sleep(2 * time.Second)
		thaw()
		m.AwaitMembership()
		for _, n := range []*meshtest.Node{r.plain, r.standby, r.relay} {
			m.Kill(n)
			m.AwaitMembership()
		}
		time.Sleep(time.Second)
		wantOneCompleteSession(t, bob.Stop(), rotunda.FrameDuration)

		r.host.CreateRoom()
		m.Await("a running node is the standby", func() bool { return r.host.Standby(r.id).Running() })
		if home := r.host.Home(r.id); home != r.home {
			t.Errorf("the home is %s, want %s", home.ID, r.home.ID)
		}
	})
}

// In a room with a single path, the next relay resends the frames that a failed relay did not deliver.
func TestRelayFailsOnSinglePath(t *testing.T) {
	t.Parallel()
	for name, fail := range meshtest.Variants(meshtest.NodeFailures, "killed") {
		meshtest.Scenario(t, name, func(t *testing.T) {
			m, r := startRelayedRoom(t, `{"title":"One path","hitless":"off"}`)
			bob := r.edge.Guest("bob").ListenWithFailover(r.id)
			time.Sleep(2 * time.Second)
			fail(m, r.relay)
			time.Sleep(2 * time.Second)
			wantOneCompleteSession(t, bob.Stop(), 150*time.Millisecond)
			if copies := copiesPerFrame(r.edge); copies > 1.2 {
				t.Errorf("the listener's node received %.1f copies of each frame, want 1", copies)
			}
		})
	}
}
