package failover_test

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/client/participant"
	"rotunda/node/meshtest"
)

// At the moment when a new or restarted node is ready, it and its peers serve every kind of request at the first attempt.
func TestReadyMeansReady(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.Start(t, "us-east", "eu-west")
		ada := m.Node("us-east").Guest("ada")
		id := ada.CreateRoom()
		for _, start := range []func() *meshtest.Node{
			func() *meshtest.Node { return m.StartNode("ap-south") },
			func() *meshtest.Node { return m.Restart(m.Node("ap-south")) },
		} {
			n := start()
			if got := n.CountAlive(); got != 3 {
				t.Errorf("the ready node knows %d nodes, want 3", got)
			}
			for _, at := range []*meshtest.Node{m.Node("us-east"), n} {
				ada.At(at).CreateRoomWith(`{"title":"Board","visibility":"private","regions":["us-east","ap-south"]}`)
			}
			ada.At(n).Expect(http.StatusOK, "GET", "/v1/rooms/"+string(id), "")
		}
	})
}

// A client fails over at once, whether it connected as its node became ready or before the other node existed.
func TestClientOfANewNodeFailsOver(t *testing.T) {
	t.Parallel()
	for name, first := range map[string]bool{"a node that joins": false, "the first node": true} {
		meshtest.Scenario(t, name, func(t *testing.T) {
			m := meshtest.Start(t, "us-east")
			ada, bob := m.Node("us-east").Guest("ada"), m.Node("us-east").Guest("bob")
			id := ada.CreateRoom()
			doomed, survivor := m.Node("us-east"), m.Node("us-east")
			if !first {
				doomed = m.StartNode("us-east")
			}
			listener := bob.At(doomed).ListenWith(id, participant.ListenOptions{})
			if first {
				survivor = m.StartNode("us-east")
			}
			ada.At(survivor).Speak(id, 440)
			time.Sleep(2 * time.Second)
			m.Kill(doomed)
			time.Sleep(3 * time.Second)
			s := listener.Stop()
			if meshtest.WantAtMost(t, "the gap", meshtest.LongestGapOf(s), time.Second); s.Sessions != 2 {
				t.Errorf("the listener had %d sessions, want 2", s.Sessions)
			}
		})
	}
}

// An isolated node redirects a listener to the nearest node of the majority, which the listener cannot reach either.
func TestRedirectToUnreachableNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, us, eu, ap := meshtest.ThreeContinents(t)
		ada, bob, cyd := us.Guest("ada"), ap.Guest("bob"), ap.Guest("cyd")
		id := ada.CreateRoom()
		ada.Speak(id, 440)
		m.Partition(ap)
		m.Await("the node is isolated", func() bool { return ap.AdminGet("/readyz").Status == http.StatusServiceUnavailable })
		for u, unreachable := range map[*meshtest.User]*meshtest.Node{bob: eu, cyd: us} { // one of them is the first choice
			u.Block(unreachable)
			began := time.Now()
			listener := u.ListenWithFailover(id)
			meshtest.WantAtMost(t, "the time to connect", time.Since(began), 12*time.Second)
			time.Sleep(time.Second)
			listener.Stop()
		}
	})
}
