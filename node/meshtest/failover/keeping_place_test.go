package failover_test

import (
	"fmt"
	"net/http"
	"path"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/client/rtc"
	"rotunda/control/room"
	"rotunda/node/meshtest"
)

func TestAReplacementKeepsItsPlace(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartWith(t, onePlace, "us-east")
		n := m.Nth(0)
		ada, bob, cyd := n.Guest("ada"), n.Guest("bob"), n.Guest("cyd")
		id, offer := ada.CreateRoom(), m.PlayersOffer()
		ada.Speak(id, 440)
		replacing := func(p *rtc.Player) string { return "?save-data&replaces=" + path.Base(p.SessionURL()) }
		play := func(query string) (*rtc.Player, *atomic.Int64) {
			packets := new(atomic.Int64)
			return bob.Play(id, query, func(rtc.Received) { packets.Add(1) }), packets
		}
		want := func(when string, sessions float64, hearing ...*atomic.Int64) {
			t.Helper()
			for _, packets := range hearing {
				packets.Store(0)
			}
			time.Sleep(2 * time.Second)
			for i, packets := range hearing {
				if packets.Load() < 15 {
					t.Errorf("%s, session %d has received %d packets in 2 s", when, i, packets.Load())
				}
			}
			if got := n.Metric("rotunda_listeners"); got != sessions {
				t.Errorf("%s, the node has %v sessions, want %v", when, got, sessions)
			}
		}
		wantInLine := func(who string, u *meshtest.User, query string) {
			t.Helper()
			if a := u.PostOffer(string(id)+"/whep"+query, offer); a.Header.Get("Rotunda-Position") == "" {
				t.Errorf("%s gets status %d, want a position in line", who, a.StatusCode)
			}
		}
		first, firstPackets := play("")
		wantInLine("another user who names the session", cyd, replacing(first))
		second, secondPackets := play(replacing(first))
		want("during the overlap", 2, firstPackets, secondPackets)
		noError(t, first.Close(t.Context()))
		wantInLine("after the switchover, the next listener", cyd, "")
		wantInLine("a user who names a session that has ended", bob, replacing(first))

		play(replacing(second))
		last, lastPackets := play(replacing(second))
		want("after two replacements of one session", 2, secondPackets, lastPackets)
		time.Sleep(20 * time.Second)
		want("if the client keeps the old session open", 1, lastPackets)

		if a := bob.PostOffer(string(id)+"/whep"+replacing(last), offer); a.StatusCode != http.StatusCreated {
			t.Fatalf("a replacement gets status %d", a.StatusCode)
		}
		time.Sleep(20 * time.Second)
		want("if the replacement never connects", 1, lastPackets)
	})
}

// Four users each wait at two nodes. Then their room ends.
func TestTheEndOfARoomWithALine(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartWith(t, onePlace, "us-east", "eu-west")
		ada := m.Nth(0).Guest("ada")
		id, other, offer := ada.CreateRoom(), ada.CreateRoom(), m.PlayersOffer()
		ada.Speak(id, 440)
		ada.Speak(other, 440)
		for _, n := range m.Nodes() {
			n.Guest("early-"+string(n.ID)).Play(id, "?pin", func(rtc.Received) {})
		}
		var users []*meshtest.User
		for i := range 4 {
			users = append(users, m.Nth(1).Guest(fmt.Sprint("late-", i)))
		}
		for _, node := range []int{1, 0} {
			time.Sleep(knownFull)
			for i, u := range users {
				if a := u.AtNth(node).PostOffer(string(id)+"/whep?pin", offer); a.Header.Get("Rotunda-Position") != fmt.Sprint(i+1) {
					t.Fatalf("user %d gets status %d and position %q at node %d", i, a.StatusCode, a.Header.Get("Rotunda-Position"), node)
				}
			}
		}
		time.Sleep(2 * time.Second)
		ada.Do("POST", "/rooms/"+string(id)+"/end", nil, nil, http.StatusOK)
		time.Sleep(time.Second)
		if a := m.Nth(0).Guest("dee").PostOffer(string(other)+"/whep?pin", offer); a.StatusCode != http.StatusCreated {
			t.Errorf("another room's listener gets status %d and position %q at the empty node", a.StatusCode, a.Header.Get("Rotunda-Position"))
		}
		time.Sleep(10 * time.Second)
		var view room.View
		if ada.Do("GET", "/rooms/"+string(id), nil, &view, http.StatusOK); view.Waits == nil || view.Waits.Waited != len(users) {
			t.Errorf("the summary has the waits %+v, want %d users", view.Waits, len(users))
		}
	})
}

// The command-line listener receives nothing for long enough that it opens a new session at its full node.
func TestAListenerKeepsItsPlaceThroughAnOutage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartWith(t, onePlace, "us-east")
		ada, bob := m.Nth(0).Guest("ada"), m.Nth(0).Guest("bob")
		id := ada.CreateRoom()
		ada.Speak(id, 440)
		listener := bob.ListenWithFailover(id)
		bob.Downlink().Interrupt(7 * time.Second)
		time.Sleep(20 * time.Second)
		if waits, s := listener.Logged("waiting in line"), listener.Stop(); waits != 0 || s.Sessions != 2 {
			t.Errorf("the listener waited %d times and had %d sessions, want 0 and 2", waits, s.Sessions)
		}
	})
}
