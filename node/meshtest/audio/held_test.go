package audio_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/client/rtc"
	"rotunda/node/meshtest"
)

// heldListener is a listener whose session was opened with the parameter hold.
type heldListener struct {
	*meshtest.User
	player *rtc.Player
	meter  meshtest.Meter
	start  string // the path that starts the session
}

func hold(t *testing.T, u *meshtest.User, id rotunda.RoomID) *heldListener {
	t.Helper()
	h := &heldListener{User: u}
	h.player = u.Play(id, "?hold&pin", h.meter.Receive)
	session, err := url.Parse(h.player.SessionURL())
	noError(t, err)
	h.start = session.Path + "/start"
	return h
}

func TestAHeldListenerJoinsOnlyWhenStarted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, us, eu, _ := meshtest.ThreeContinents(t)
		edge := m.AddEdge("ap-south")
		ada := us.Guest("ada")
		id := ada.CreateRoom()
		ada.Speak(id, 440)
		ssrc := ada.AwaitSpeaker(id, ada).SSRC
		listeners := func() string { return ada.Expect(http.StatusOK, "GET", api.RoomPath(id, "/participants"), "") }
		held := []*heldListener{hold(t, us.Guest("bob"), id), hold(t, eu.Guest("cyd"), id), hold(t, edge.Guest("dee"), id)}
		users := []string{string(held[0].User.User), string(held[1].User.User), string(held[2].User.User)}
		us.Guest("eve").Meter(id) // the program reaches Bob's node
		time.Sleep(20 * time.Second)
		meshtest.WantText(t, "the listeners before the start", listeners(), false, users...)
		us.Guest("mallory").Expect(http.StatusForbidden, "POST", held[0].start, "")
		for _, h := range held {
			if got := h.meter.Packets(ssrc); got > 0 {
				t.Errorf("a held session has received %d packets", got)
			}
			h.Expect(http.StatusNoContent, "POST", h.start, "")
			h.Expect(http.StatusNoContent, "POST", h.start, "")
		}

		time.Sleep(2 * time.Minute)
		meshtest.WantText(t, "the listeners after the start", listeners(), true, users...)
		for _, h := range held {
			if got := h.meter.Packets(ssrc); got < 119*50 {
				t.Errorf("a listener has received %d packets in two minutes", got)
			}
		}
		ada.Expect(http.StatusOK, "DELETE", api.RoomPath(id, "/participants/"+users[2]), `{"ban":true}`)
		meshtest.WantEndWithin(t, "the session of a banned listener", held[2].player.Done(), time.Second)
	})
}

func TestAnAnonymousHeldSessionJoinsAsTheUserWhoStartsIt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, us, eu, _ := meshtest.ThreeContinents(t)
		edge := m.AddEdge("ap-south")
		ada := us.Guest("ada")
		id := ada.CreateRoom()
		ada.Speak(id, 440)
		ssrc := ada.AwaitSpeaker(id, ada).SSRC
		ban := func(u *meshtest.User) {
			ada.Expect(http.StatusOK, "DELETE", api.RoomPath(id, "/participants/"+string(u.User)), `{"ban":true}`)
		}
		for _, n := range []*meshtest.Node{eu, edge} {
			h, bob := hold(t, n.Bearer(""), id), n.Guest("bob")
			bob.Expect(http.StatusNoContent, "POST", h.start, "")
			n.Guest("mallory").Expect(http.StatusForbidden, "POST", h.start, "")
			h.Expect(http.StatusForbidden, "DELETE", strings.TrimSuffix(h.start, "/start"), "")
			time.Sleep(10 * time.Second)
			if got := h.meter.Packets(ssrc); got < 9*50 {
				t.Errorf("the listener has received %d packets in 10 s", got)
			}
			meshtest.WantText(t, "the listeners", ada.Expect(http.StatusOK, "GET", api.RoomPath(id, "/participants"), ""), true, string(bob.User))
			ban(bob)
			meshtest.WantEndWithin(t, "the session of a banned listener", h.player.Done(), time.Second)

			h = hold(t, n.Bearer(""), id)
			meshtest.WantText(t, "the start by a banned user", bob.Expect(http.StatusForbidden, "POST", h.start, ""), true, "problem:banned")
			meshtest.WantEndWithin(t, "a refused session", h.player.Done(), time.Second)
			if got := h.meter.Packets(ssrc); got > 0 {
				t.Errorf("a banned user has received %d packets", got)
			}
		}
	})
}

func TestHoldingASessionGivesNoAccess(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, us, eu, _ := meshtest.ThreeContinents(t)
		ada := us.Guest("ada")
		id := ada.CreateRoom()
		ada.Speak(id, 440)
		ssrc := ada.AwaitSpeaker(id, ada).SSRC
		banned, late, idle := hold(t, eu.Guest("mallory"), id), hold(t, eu.Guest("bob"), id), hold(t, eu.Guest("cyd"), id)

		ada.Expect(http.StatusOK, "DELETE", api.RoomPath(id, "/participants/"+string(banned.User.User)), `{"ban":true}`)
		time.Sleep(time.Second)
		meshtest.WantText(t, "the start after a ban", banned.Expect(http.StatusForbidden, "POST", banned.start, ""), true, "problem:banned")
		ada.Expect(http.StatusOK, "PUT", api.RoomPath(id, "/lock"), "")
		time.Sleep(time.Second)
		meshtest.WantText(t, "the start in a locked room", late.Expect(http.StatusForbidden, "POST", late.start, ""), true, "the room is locked")
		meshtest.WantEndWithin(t, "a refused session", late.player.Done(), time.Second)

		meshtest.WantEndWithin(t, "a session that is never started", idle.player.Done(), time.Minute)
		idle.Expect(http.StatusNotFound, "POST", idle.start, "")
		for _, h := range []*heldListener{banned, late, idle} {
			if got := h.meter.Packets(ssrc); got > 0 {
				t.Errorf("a session that did not start has received %d packets", got)
			}
		}
	})
}
