package audio_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/client/api"
	"rotunda/client/rtc"
	"rotunda/node/meshtest"
)

func TestWaitingListenersHearTheStartButNotTheBackstage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, us, _, _ := meshtest.ThreeContinents(t)
		ada := us.Guest("ada")
		id := ada.CreateRoomWith(fmt.Sprintf(`{"title":"Tides","startsAt":%q}`, time.Now().Add(time.Hour).Format(time.RFC3339)))
		path := func(rest string) string { return api.RoomPath(id, rest) }
		var packets atomic.Int64
		var meters []*meshtest.Meter
		wait := func(u *meshtest.User) *rtc.Player {
			meter := new(meshtest.Meter)
			meters = append(meters, meter)
			return u.Play(id, "?wait&pin", func(p rtc.Received) { packets.Add(1); meter.Receive(p) })
		}
		for _, n := range m.Nodes() {
			wait(n.Guest("early-" + string(n.ID)))
		}
		ada.Expect(http.StatusOK, "PUT", path("/backstage"), "")
		ada.Speak(id, 440)
		ada.Play(id, "?pin", func(rtc.Received) {}) // the node receives the backstage streams
		for _, n := range m.Nodes() {
			wait(n.Guest("late-" + string(n.ID)))
		}
		mallory := us.Guest("mallory")
		banned := mallory.Play(id, "?wait&pin", func(rtc.Received) { t.Error("a banned user receives audio") })
		ada.Expect(http.StatusOK, "DELETE", path("/participants/"+string(mallory.User)), `{"ban":true}`)
		time.Sleep(time.Minute)
		select {
		case <-banned.Done():
		default:
			t.Error("a banned user's session stays open")
		}
		if view := ada.Expect(http.StatusOK, "GET", path(""), ""); packets.Load() > 0 || strings.Contains(view, `"listeners":6`) {
			t.Fatalf("before the start, listeners have received %d packets, and the room is %s", packets.Load(), view)
		}

		ada.Expect(http.StatusOK, "POST", path("/start"), "")
		time.Sleep(2 * time.Second)
		ssrc := ada.View(id).Participants[ada.User].SSRC
		for i, meter := range meters {
			if got := meter.Packets(ssrc); got < 30 || got > 55 { // a backstage microphone is live after a second
				t.Errorf("listener %d has %d packets of speech two seconds after the start", i, got)
			}
		}
		time.Sleep(10 * time.Second)
		for _, n := range m.Nodes() {
			if got := n.Metric("rotunda_joins_silent_total"); got > 0 {
				t.Errorf("%s counts %v silent joins", n.ID, got)
			}
		}
	})
}
