package audio_test

import (
	"context"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/client/api"
	"rotunda/client/rtc"
	"rotunda/node/config"
	"rotunda/node/meshtest"
)

// traffic measures what a listener receives.
type traffic struct {
	mu             sync.Mutex // guards the rest
	packets, bytes int
}

func (r *traffic) receive(p rtc.Received) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.packets, r.bytes = r.packets+1, r.bytes+len(p.Payload)
}

// measure returns the packets per second and the payload's bitrate in kbit/s, once a change has taken effect.
func (r *traffic) measure() (packets, kbits int) {
	time.Sleep(time.Second)
	r.mu.Lock()
	r.packets, r.bytes = 0, 0
	r.mu.Unlock()
	time.Sleep(2 * time.Second)
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.packets / 2, r.bytes * 8 / 2000
}

// The speakers ignore the bitrate in the answer, as many encoders do.
func TestQualityLimitsWhatListenersReceive(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.Start(t, "us-east", "eu-west")
		ada, bob, cyd := m.Node("us-east").Guest("ada"), m.Node("eu-west").Guest("bob"), m.Node("eu-west").Guest("cyd")
		id := ada.CreateRoom()
		ada.Speak(id, 440)
		var got traffic
		bob.Play(id, "?pin", got.receive)
		want := func(what string, packetsMax, kbitsMin, kbitsMax int) {
			t.Helper()
			if packets, kbits := got.measure(); packets < 16 || packets > packetsMax || kbits < kbitsMin || kbits > kbitsMax {
				t.Errorf("%s: %d packets a second and %d kbit/s, want at most %d and %d to %d", what, packets, kbits, packetsMax, kbitsMin, kbitsMax)
			}
		}
		want("standard", 50, 24, 42)
		meshtest.SetQuality(ada, id, "economy", http.StatusOK)
		want("economy", 17, 5, 23)
		cyd.JoinStage(id, ada)
		cyd.Speak(id, 1000)
		want("economy, two speakers", 17, 5, 23)
		meshtest.SetQuality(ada, id, "studio", http.StatusOK)
		want("studio, two speakers", 50, 45, 80)
	})
}

func TestOperatorSetsTheDefaultAndTheCeiling(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartWith(t, meshtest.Options{Configure: func(c *config.Config) { c.Rooms.Quality, c.Rooms.QualityMax = "economy", "standard" }}, "us-east")
		ada := m.Node("us-east").Guest("ada")
		id := ada.CreateRoom()
		ada.Speak(id, 440)
		var got traffic
		m.Node("us-east").Guest("bob").Play(id, "", got.receive)
		if packets, kbits := got.measure(); packets > 17 || kbits > 23 {
			t.Errorf("by default, a listener receives %d packets a second and %d kbit/s", packets, kbits)
		}
		meshtest.WantText(t, "the door", ada.Expect(http.StatusOK, "GET", "/v1/door", ""), true, `"quality":"economy"`, `"qualityMax":"standard"`)
		meshtest.SetQuality(ada, id, "studio", http.StatusUnprocessableEntity)
		meshtest.SetQuality(ada, id, "standard", http.StatusOK)
		meshtest.SetQuality(ada, id, "default", http.StatusOK)
		meshtest.WantText(t, "the room after a reset", ada.Expect(http.StatusOK, "GET", api.RoomPath(id, ""), ""), false, `"quality"`)
		ada.Expect(http.StatusUnprocessableEntity, "POST", "/v1/rooms", `{"title":"Tides","policy":{"quality":"studio"}}`)

		for query, limits := range map[string][2]int64{"": {60_000, 110_000}, "?unpadded": {4_000, 13_000}} {
			leave, received := meshtest.Drain(t, func(ctx context.Context) (*http.Response, error) {
				return ada.Send(ctx, "GET", api.RoomPath(id, "/listen.opus"+query), nil, "")
			})
			time.AfterFunc(4*time.Second, leave)
			if n := <-received; n < limits[0] || n > limits[1] {
				t.Errorf("listen.opus%s has %d bytes in four seconds, want %v", query, n, limits)
			}
		}
	})
}
