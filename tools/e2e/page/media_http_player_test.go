package page

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"rotunda/tools/e2e"
)

// maxPlayerLatency is the maximum latency of a browser that plays a room by its URL.
const maxPlayerLatency = 5 * time.Second

// A listener who plays a room's HTTP stream must hear speech promptly after a pause. The risk is that a browser buffers
// a fixed number of bytes, regardless of their duration.
func TestPageHTTPPlayerAfterPause(t *testing.T) {
	mesh := sharedNode(t)
	ada := e2e.NewCaller(t, mesh.URLs[0], "Ada")
	room := ada.Room("By URL")
	p := openBrowser(t, "a player", adasVoice.record(t))
	p.open(mesh.URLs[0])
	script := `{
		const start = document.createElement("button");
		start.textContent = "Play";
		start.style = "position: fixed; inset: 0; z-index: 9";
		start.addEventListener("click", () => {
			start.remove();
			for (const autoplay of [false, true]) {
				const sound = document.createElement("audio");
				sound.autoplay = autoplay; // autoplay starts once the browser has buffered enough
				sound.src = "/v1/rooms/` + room + `/listen.opus";
				document.body.append(sound);
				if (!autoplay) void sound.play();
			}
		});
		document.body.append(start);
	} true`
	if _, err := chromedp.Run(p.ctx, chromedp.Evaluate[bool](script)); err != nil {
		t.Fatal(err)
	}
	p.press("Play")
	tone := func(hertz float64) (late time.Duration) { // returns the time until both players play the tone
		speak := e2e.Terminal(t, "speak", mesh.URLs[0]+"/r/"+room, "--token", ada.Token, "--tone", fmt.Sprint(hertz), "--duration", "10s")
		e2e.Until(t, "the tone begins", func() bool { return speak.Said("speaking") })
		captured := time.Now()
		late = p.waitFor(fmt.Sprintf("hears %v Hz", hertz), []float64{hertz}, func(all []heard) bool {
			// Chromium's capture sometimes delivers only zeros. The tone is overdue by now, so capture again.
			if time.Since(captured) > maxPlayerLatency && slices.ContainsFunc(all, func(h heard) bool { return h.Level == 0 }) {
				captured = time.Now()
				p.run(`[...document.querySelectorAll("audio")].every((a) => (a.testStream?.getTracks().forEach((t) => t.stop()), delete a.testStream))`)
			}
			return len(all) == 2 && !slices.ContainsFunc(all, func(h heard) bool { return h.Level <= loud || h.Above[0] <= clear })
		})
		speak.Wait(e2e.Patience)
		return late
	}
	first := tone(440)
	time.Sleep(20 * time.Second) // a pause in the audio
	after := tone(880)
	t.Logf("latency: %v for the first tone, %v after the pause", first, after)
	checkSpeed(t, "player_after_a_pause", after, maxPlayerLatency)
}
