package page

import (
	"fmt"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"rotunda/internal/timing"
	"rotunda/tools/e2e"
)

// gapMax is the longest silence while a page switches connections. The measurement's window accounts for 21 ms.
const gapMax = 100 * time.Millisecond

// silences is a page script that samples all audio elements a hundred times a second. It records the longest silence, the
// number of samples in which no live track was playing, and the Unix time in ms at which each track was first audible.
const silences = `(() => {
	const context = new AudioContext();
	const analysers = new Map();
	const found = (window.testSilences = { longest: 0, looks: 0, unconnected: 0, first: {} });
	let since = null;
	setInterval(() => {
		let level = 0, connected = false;
		for (const audio of document.querySelectorAll("audio")) {
			const track = audio.srcObject?.getAudioTracks()[0];
			if (!track || audio.paused) continue;
			let analyser = analysers.get(track.id);
			if (!analyser) {
				analyser = context.createAnalyser();
				analyser.fftSize = 1024;
				context.createMediaStreamSource(new MediaStream([track])).connect(analyser);
				analysers.set(track.id, analyser);
			}
			const samples = new Float32Array(analyser.fftSize);
			analyser.getFloatTimeDomainData(samples);
			const loud = Math.sqrt(samples.reduce((sum, x) => sum + x * x, 0) / samples.length);
			if (audio.muted) continue;
			connected ||= track.readyState === "live";
			if (loud >= 0.005) found.first[track.id] ??= performance.timeOrigin + performance.now();
			level = Math.max(level, loud);
		}
		const now = performance.now();
		if (level >= 0.005) since = null;
		else found.longest = Math.max(found.longest, now - (since ??= now));
		if (!connected) found.unconnected++;
		found.looks++;
	}, 10);
	return true;
})()`

// measureSilences measures the silences that the page plays from now on.
func (p *page) measureSilences() {
	p.t.Helper()
	if _, err := chromedp.Run(p.ctx, chromedp.Evaluate[bool](silences)); err != nil {
		p.t.Fatal(err)
	}
	p.until("is listened to", `window.testSilences.looks > 50`, e2e.Patience)
	reset := `(window.testSilences.longest = 0, true)` // it began in silence
	if _, err := chromedp.Run(p.ctx, chromedp.Evaluate[bool](reset)); err != nil {
		p.t.Fatal(err)
	}
}

// wantSeamlessSwitch checks that the page has played a live track at all times since measureSilences, so it ended each old
// connection only after the new one was playing. The length of a silence also depends on how promptly the browser runs.
func (p *page) wantSeamlessSwitch(name string) {
	p.t.Helper()
	if n := evalNumber(p, `testSilences.unconnected`); n > 0 {
		p.t.Errorf("%s: %s: no live track was playing in %v samples, want 0", p.who, name, n)
	}
	checkSpeed(p.t, name+"_longest_silence", time.Duration(evalNumber(p, `testSilences.longest`)*float64(time.Millisecond)), gapMax)
}

// checkSpeed prints a duration as `name value target`, and reports it to package timing if it exceeds the limit.
func checkSpeed(t *testing.T, name string, took, limit time.Duration) {
	t.Helper()
	fmt.Printf("%s_ms %d %d\n", name, took.Milliseconds(), limit.Milliseconds())
	if took > limit {
		timing.Errorf(t, "%s: %v, want at most %v", name, took.Round(time.Millisecond), limit)
	}
}
