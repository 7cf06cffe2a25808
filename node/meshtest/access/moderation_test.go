package access_test

import (
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/client/rtc"
	"rotunda/node/meshtest"
)

// A ban ends a speaker's sessions at another node. It holds at every node, under a new name in the same browser, and
// after a restart.
func TestBanPersists(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, us, eu, ap := meshtest.ThreeContinents(t)
		ada, signIn := us.Guest("ada"), eu.Browser("browser")
		room, bob := ada.CreateRoom(), signIn("Bob")
		ap.Guest("cyd").Meter(room)
		bob.JoinStage(room, ada)
		microphone, player := bob.Speak(room, 440), bob.Play(room, "", func(rtc.Received) {})
		bob.AwaitSpeaker(room, bob)

		banFromRoom(ada, room, bob)
		time.Sleep(250 * time.Millisecond)
		if !meshtest.HasEnded(microphone.Done()) || !meshtest.HasEnded(player.Done()) {
			t.Error("Bob still has a session 250 ms after the ban")
		}
		for _, n := range m.Nodes() {
			wantBanned(t, bob.At(n), room)
		}
		robert := signIn("Robert")
		if robert.User != bob.User {
			t.Errorf("the same browser is now user %s, want %s", robert.User, bob.User)
		}
		wantBanned(t, robert, room)

		m.Restart(eu)
		wantBanned(t, bob, room)
		wantBanned(t, robert, room)
	})
}

// A node is frozen while Eve is banned, and is alone when it continues. It enforces the earlier ban of Bob. It may let Eve
// listen but not speak, and ends her session when the other nodes are back.
func TestBansHoldAtIsolatedNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, us, eu, ap := meshtest.ThreeContinents(t)
		ada, bob, eve := us.Guest("ada"), ap.Guest("bob"), ap.Guest("eve")
		room := ada.CreateRoom()
		ap.Guest("cyd").Meter(room)
		banFromRoom(ada, room, bob)
		time.Sleep(250 * time.Millisecond)

		thaw := m.Freeze(ap)
		m.Await("the others have detected the failure", func() bool { return us.CountAlive() == 2 && eu.CountAlive() == 2 })
		banFromRoom(ada, room, eve)
		resume := []func(){m.Freeze(us), m.Freeze(eu), m.StopLog()}
		thaw()
		m.Await("the node has lost the log", func() bool { return ap.Metric("rotunda_log_available") == 0 })
		// The session is pinned, because no other node is running. TestRedirectToUnreachableNode covers redirects.
		player, err := rtc.DialPlayer(t.Context(), meshtest.SessionAt(eve, room, "/whep"), func(rtc.Received) {})
		if err == nil {
			defer player.Close(t.Context())
		} else if status := meshtest.StatusOf(err); status != http.StatusForbidden && status != http.StatusServiceUnavailable {
			t.Errorf("Eve's listening failed with %v, want success, 403 or 503", err)
		}
		t.Logf("the node lets Eve listen: %t", err == nil)
		if r := eve.Request("POST", api.RoomPath(room, "/whip"), "v=0", "Content-Type", "application/sdp"); r.Status < 400 {
			t.Errorf("Eve's request to speak got %d %s, want a refusal", r.Status, r.Body)
		}
		wantBanned(t, bob, room, http.StatusServiceUnavailable, http.StatusGatewayTimeout)

		for _, f := range resume {
			f()
		}
		if err == nil {
			meshtest.WantEndWithin(t, "Eve's session", player.Done(), 10*time.Second)
		}
		m.Await("the log is back", func() bool { return ap.Metric("rotunda_log_available") == 1 })
		wantBanned(t, eve, room)
		wantBanned(t, bob, room)
	})
}

// A speaker who was muted by the host reconnects at the same node and at another. No packet passes until they unmute.
func TestMutePersists(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, us, _, ap := meshtest.ThreeContinents(t)
		ada, dan := us.Guest("ada"), us.Guest("dan")
		room := ada.CreateRoom()
		mute := api.RoomPath(room, "/participants/"+string(dan.User)+"/mute")
		count := func(n *meshtest.Node) (received, dropped float64) {
			synctest.Wait() // the counters do not change between the reads
			return n.Metric(meshtest.IngestedSeries), n.Metric(meshtest.MutedSeries) + n.Metric(`rotunda_ingest_dropped_total{reason="not_granted"}`)
		}
		dan.JoinStage(room, ada)
		microphone := dan.Speak(room, 440)
		ada.AwaitSpeaker(room, dan)
		ada.Expect(http.StatusOK, "POST", mute, "")

		for _, n := range []*meshtest.Node{us, ap} {
			if err := microphone.Close(t.Context()); err != nil {
				t.Fatal(err)
			}
			received, dropped := count(n)
			microphone = dan.At(n).Speak(room, 440)
			time.Sleep(time.Second)
			if !dan.At(n).View(room).Participants[dan.User].Muted {
				t.Errorf("Dan is not muted at %s", n.ID)
			}
			if r, d := count(n); r-received < 25 || d-dropped != r-received {
				t.Errorf("%s dropped %v of %v packets, want all of at least 25", n.ID, d-dropped, r-received)
			}
		}

		dan.At(ap).Expect(http.StatusOK, "DELETE", mute, "")
		received, dropped := count(ap)
		time.Sleep(time.Second)
		if r, d := count(ap); r-received < 25 || d != dropped {
			t.Errorf("after Dan unmuted, %v of %v packets were dropped, want none of at least 25", d-dropped, r-received)
		}
	})
}

func banFromRoom(host *meshtest.User, room rotunda.RoomID, u *meshtest.User) {
	host.Expect(http.StatusOK, "DELETE", api.RoomPath(room, "/participants/"+string(u.User)), `{"ban":true,"reason":"noise"}`)
}

// wantBanned checks that u's node answers 403 to every way of taking part. A request that writes to the log may get one of
// the statuses withoutLog instead.
func wantBanned(t *testing.T, u *meshtest.User, room rotunda.RoomID, withoutLog ...int) {
	t.Helper()
	for _, c := range []struct {
		method, path, contentType, body string
		allowed                         []int
	}{
		{"POST", "/whip", "application/sdp", "v=0", nil},
		{"POST", "/whep", "application/sdp", "v=0", nil},
		{"GET", "/events", "", "", nil},
		{"POST", "/reactions", "application/json", `{"emoji":"👏"}`, nil},
		{"POST", "/requests", "application/json", `{}`, withoutLog},
		{"POST", "/pins", "application/json", `{"url":"https://example.org"}`, withoutLog},
	} {
		r := u.Request(c.method, api.RoomPath(room, c.path), c.body, "Content-Type", c.contentType)
		if r.Status != http.StatusForbidden && !slices.Contains(c.allowed, r.Status) {
			t.Errorf("%s %s at %s: got %d %.200s, want 403", c.method, c.path, u.Base, r.Status, r.Body)
		}
	}
}
