package failover_test

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/node/meshtest"
)

// isolationMax is how long the clients of an isolated node may be without audio.
const isolationMax = 10 * time.Second

// isolations are the ways in which a node loses the other nodes, while clients still reach it.
var isolations = map[string]func(*meshtest.Mesh, *meshtest.Node) (heal func()){
	"UDP blocked": (*meshtest.Mesh).BlockUDP,
	"partitioned": func(m *meshtest.Mesh, n *meshtest.Node) func() { return m.Partition(n) },
}

// A room's standby is isolated. Its listeners move to other nodes, new listeners are redirected, and the listeners of the
// other nodes are not affected.
func TestListenersLeaveIsolatedNode(t *testing.T) {
	t.Parallel()
	for name, isolate := range meshtest.Variants(isolations, "UDP blocked") {
		meshtest.Scenario(t, name, func(t *testing.T) {
			m, us, eu, ap := meshtest.ThreeContinents(t)
			ada, dan := us.Guest("ada"), ap.Guest("dan")
			room, unknown := ada.CreateRoomWithStandby(ap), us.Guest("eve").CreateRoomWithStandby(eu)
			ada.Speak(room, 440)
			speaker := ada.AwaitSpeaker(room, ada).SSRC
			bystander, bob := eu.Guest("cyd").Meter(room), ap.Guest("bob").ListenWithFailover(room)
			streamEnded, err := meshtest.ReadEndless(t.Context(), dan.Anonymous(ap.URL), api.RoomPath(room, "/listen.opus"), "*/*")
			if err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
			m.Await("the node counts both listeners", func() bool { return ap.Metric("rotunda_listeners") == 2 })

			bystander.Reset()
			heal, began := isolate(m, ap), time.Now()
			meshtest.WantEndWithin(t, "the HTTP stream", streamEnded, isolationMax)
			m.Await("the node has no listeners", func() bool { return ap.Metric("rotunda_listeners") == 0 })
			meshtest.WantAtMost(t, "time to move", time.Since(began), isolationMax) // a client leaves once its new node sends audio
			if r := ap.AdminGet("/readyz"); r.Status != http.StatusServiceUnavailable || !strings.Contains(r.Body, "isolated") {
				t.Errorf("/readyz of the isolated node: %d %s", r.Status, r.Body)
			}
			if r := eu.AdminGet("/readyz"); r.Status != http.StatusOK {
				t.Errorf("/readyz of a connected node: %d %s", r.Status, r.Body)
			}
			for _, id := range []rotunda.RoomID{room, unknown} {
				r := dan.Request("GET", api.RoomPath(id, "/listen.opus"), "", "Authorization", "")
				if to := r.Header.Get("Location"); r.Status != http.StatusTemporaryRedirect || strings.HasPrefix(to, ap.URL) {
					t.Errorf("a new HTTP player got status %d and location %q, want a redirect to another node", r.Status, to)
				}
			}
			newcomer := dan.Meter(room)
			m.Await("a new WHEP player receives audio", func() bool { return newcomer.Packets(speaker) > 50 })
			if s := bob.Stop(); s.Sessions != 2 || s.Node == string(ap.ID) {
				t.Errorf("got %d sessions, the last at %s; want one move to another node", s.Sessions, s.Node)
			}
			meshtest.WantAtMost(t, "gap at a connected node", bystander.Gap(speaker), takeoverMax)

			ada.EndRoom(room)
			heal()
			m.Await("the node is ready again", func() bool { return ap.AdminGet("/readyz").Status == http.StatusOK })
		})
	}
}

// The room's home is isolated together with the host and a listener. Both move to the majority, so that all listeners
// receive the host again.
func TestHostLeavesIsolatedHome(t *testing.T) {
	t.Parallel()
	for name, isolate := range meshtest.Variants(isolations, "partitioned") {
		meshtest.Scenario(t, name, func(t *testing.T) {
			m, us, eu, ap := meshtest.ThreeContinents(t)
			ada := ap.Guest("ada")
			room := ada.CreateRoomWithStandby(us)
			client := ada.SpeakWithFailover(room, 440)
			speaker := ada.AwaitSpeaker(room, ada).SSRC
			outside, inside := eu.Guest("cyd").Meter(room), ap.Guest("bob").ListenWithFailover(room)
			m.Await("four seconds of audio have arrived", func() bool { return outside.Packets(speaker) > 200 })

			outside.Reset()
			heal := isolate(m, ap)
			m.Await("the isolated node is empty", func() bool { return ap.Metric("rotunda_listeners") == 0 && ap.Metric("rotunda_speakers") == 0 })
			before := outside.Packets(speaker)
			m.Await("the host is audible outside", func() bool { return outside.Packets(speaker) > before+50 })
			s := inside.Stop()
			meshtest.WantAtMost(t, "gap outside", outside.Gap(speaker), isolationMax)
			meshtest.WantAtMost(t, "gap inside", meshtest.LongestGapOf(s), isolationMax)
			if moves := client.Logged(": reconnecting"); moves != 1 || s.Sessions != 2 {
				t.Errorf("the host moved %d times and the listener %d times, want once each", moves, s.Sessions-1)
			}

			client.Stop()
			ada.At(us).EndRoom(room)
			heal()
			m.Await("the node is ready again", func() bool { return ap.AdminGet("/readyz").Status == http.StatusOK })
		})
	}
}

// A partition separates the home from the standby, with a speaker and a listener on each side. Each listener keeps
// receiving the speaker on the same side. When the network heals, both receive both speakers, and there is one home.
func TestNetworkPartition(t *testing.T) {
	t.Parallel()
	for name, long := range map[string]bool{"short": false, "until the node is declared dead": true} {
		meshtest.Scenario(t, name, func(t *testing.T) { testNetworkPartition(t, long) })
	}
}

func testNetworkPartition(t *testing.T, long bool) {
	m, us, eu, ap := meshtest.ThreeContinents(t)
	ada, bob, cyd, dan := us.Guest("ada"), ap.Guest("bob"), eu.Guest("cyd"), ap.Guest("dan")
	room := ada.CreateRoomWithStandby(ap)
	bob.JoinStage(room, ada)
	ada.Speak(room, 660)
	microphone := bob.Speak(room, 440) // plain WHIP, because a client with an event feed would move to the majority
	a, b := ada.AwaitSpeaker(room, ada).SSRC, ada.AwaitSpeaker(room, bob).SSRC
	majority, minority := cyd.Meter(room), dan.Meter(room)
	reset := func() { majority.Reset(); minority.Reset() }
	awaitBoth := func() {
		reset()
		m.Await("both listeners receive both speakers", func() bool {
			return min(majority.Packets(a), majority.Packets(b), minority.Packets(a), minority.Packets(b)) >= 100
		})
	}
	awaitBoth()

	reset()
	heal := m.Partition(ap)
	time.Sleep(time.Second)
	crossed := majority.Packets(b) + minority.Packets(a)
	time.Sleep(2 * time.Second)
	if long {
		m.Await("the majority has given up Bob's session", func() bool { return !ada.View(room).Participants[bob.User].Live })
	}
	meshtest.WantAtMost(t, "gap in the majority", majority.Gap(a), takeoverMax)
	meshtest.WantAtMost(t, "gap in the minority", minority.Gap(b), takeoverMax)
	if n := majority.Packets(b) + minority.Packets(a) - crossed; n > 0 {
		t.Errorf("%d packets crossed the partition", n)
	}

	heal()
	m.Await("the node has rejoined the mesh", func() bool {
		status := ap.AdminGet("/readyz").Body
		return !strings.Contains(status, "isolated") && !strings.Contains(status, "control log")
	})
	awaitBoth()
	m.Await("there is one home", func() bool { return cyd.Home(room) == dan.Home(room) })
	reset()
	time.Sleep(3 * time.Second)
	meshtest.WantAtMost(t, "gap after healing", max(majority.Gap(a), majority.Gap(b), minority.Gap(a), minority.Gap(b)), takeoverMax)
	if meshtest.HasEnded(microphone.Done()) {
		t.Error("Bob's session has ended")
	}
}

// A user who loses the network without notice is shown as away within 40 s. The event feed sends data every 15 s, and
// waits 15 s for an acknowledgement. The node then allows 5 s for a page reload.
func TestUnpluggedUserIsAway(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, us, _, ap := meshtest.ThreeContinents(t)
		ada, eve := us.Guest("ada"), ap.Guest("eve")
		room := ada.CreateRoom()
		eve.JoinStage(room, ada)
		if _, err := meshtest.ReadEndless(t.Context(), eve.Client, api.RoomPath(room, "/events"), "text/event-stream"); err != nil {
			t.Fatal(err)
		}
		away := func() bool { return ada.View(room).Participants[eve.User].Away != nil }
		time.Sleep(2 * time.Second)
		if away() {
			t.Fatal("Eve is marked away while she is connected")
		}
		eve.Unplug()
		unplugged := time.Now()
		m.Await("Eve is marked away", away)
		meshtest.WantAtMost(t, "time until Eve is marked away", time.Since(unplugged), 40*time.Second)
	})
}
