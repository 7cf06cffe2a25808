package e2e

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"rotunda/internal/timing"
	"rotunda/node/client/rtc"
	"rotunda/node/rooms/failover"
)

// Twenty listeners on a node cost the node that mixes for them no more than one.
func TestCascadeTrafficIsConstant(t *testing.T) { trials(t, oneCopyCrosses) }

func oneCopyCrosses(t *testing.T, r *trial) {
	mesh := startMesh(t)
	ada := newCaller(t, mesh.urls[0], "Ada")
	room := ada.room("Many ears")
	terminal(t, "speak", mesh.urls[0]+"/r/"+room, "--token", ada.Token, "--tone", "440", "--duration", "60s")
	until(t, "Ada has a microphone", func() bool { return mesh.series(t, 0, "rotunda_speakers") == 1 })

	var packets atomic.Int64
	join := func(n int) {
		for range n {
			bob := newCaller(t, mesh.urls[2], "Bob")
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			p, err := rtc.DialPlayer(ctx, rtc.ClientConfig{URL: bob.url + "/v1/rooms/" + room + "/whep", Token: bob.Token},
				func(rtc.Received) { packets.Add(1) })
			cancel()
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() {
				ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
				defer cancel()
				_ = p.Close(ctx)
			})
		}
	}
	const out = `rotunda_cascade_frames_total{direction="out"}`
	// rate counts what happens while the listeners get n packets each: a clock of its own, whatever the machine does.
	rate := func(listeners int) (framesPerPacket float64) {
		until(t, "the listeners get packets", func() bool { return packets.Load() > 0 })
		frames, got := mesh.series(t, 0, out), packets.Load()
		until(t, "five seconds of packets", func() bool { return packets.Load()-got >= int64(250*listeners) })
		return (mesh.series(t, 0, out) - frames) / (float64(packets.Load()-got) / float64(listeners))
	}
	join(1)
	one := rate(1)
	join(19)
	twenty := rate(20)
	t.Logf("frames that leave the home for each packet that a listener elsewhere gets: %.3f with one listener, %.3f with twenty", one, twenty)
	if home, _ := ada.placed(room); home != mesh.ids[0] {
		r.miss(failover.StallMax, "the home gave the room to %s", home) // as it does when it stands still
		return
	}
	// Home speaks to two regions. To each goes one copy of the program, the second way of the other one (ADR 10), and one of the one
	// microphone, which the room's standby takes by two ways as well (ADR 14): four frames, however many listen.
	if one < 2 || one > 8 || twenty < 2 || twenty > 8 {
		t.Errorf("got %.1f frames per packet with one listener and %.1f with twenty, want about 4 for both", one, twenty)
	}
	if one < 3.6 || one > 4.4 || twenty < 3.6 || twenty > 4.4 {
		timing.Errorf(t, "got %.2f and %.2f frames per packet, want both within 10 %% of 4", one, twenty)
	}
}
