package page

import (
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"rotunda/tools/e2e"
)

// maxResumeDelay is the time limit for audio to resume after the only node starts.
const maxResumeDelay = 2 * time.Second

// TestTheOnlyNodeRestarts restarts a single-node mesh during a conversation. The page says that the server is
// restarting, no longer tells speakers that they are heard, and resumes automatically right after the restart.
func TestTheOnlyNodeRestarts(t *testing.T) {
	mesh := e2e.StartNode(t)
	ada, bob := openBrowser(t, "Ada", adasVoice.record(t)), openBrowser(t, "Bob", bobsVoice.record(t))
	ada.opensRoom(mesh.URLs[0], "An upgrade")
	ada.speaksUp()
	bob.open(mesh.URLs[0] + "/?raw")
	bob.press("An upgrade")
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.hears(adasVoice, true)
	cyd := e2e.Terminal(t, "listen", ada.location(), "--json", "--duration", "300s")
	e2e.Until(t, "Cyd hears something", func() bool { return cyd.Said("listening") })
	bob.watchNextTrack()

	ended := time.Now()
	mesh.Terminate(t, 0)
	for _, p := range []*page{ada, bob} {
		p.sees("The server is restarting.")
		p.until("shows that it is reconnecting", phase("reconnecting"), e2e.Patience)
		p.doesNotSee("You are live")
	}
	away := restartAndResume(t, "restart", mesh, ada, bob, ended)
	bob.doesNotSee("you missed") // the missed audio does not exist anywhere

	ended = time.Now()
	mesh.Kill(t, 0)
	bob.until("shows that it is reconnecting", phase("reconnecting"), e2e.Patience)
	e2e.Until(t, "the process is gone", func() bool { return mesh.Ended(t, 0) })
	away = max(away, restartAndResume(t, "crash", mesh, ada, bob, ended))
	h := cyd.Stopped()
	checkSpeed(t, "terminal_restart_longest_gap", time.Duration(h.LongestGapMS*float64(time.Millisecond))-away, maxResumeDelay)

	// The accessibility check comes last, because it can take longer than a terminal client waits for its node.
	mesh.Terminate(t, 0)
	bob.sees("The server is restarting.")
	bob.look("restart-waits")
}

// restartAndResume restarts the node, checks that audio resumes, and returns the downtime.
func restartAndResume(t *testing.T, name string, mesh *e2e.Mesh, ada, bob *page, ended time.Time) (away time.Duration) {
	t.Helper()
	began := time.Now()
	mesh.Restart(t, 0)
	bob.until("hears something", `window.testSoundAgain > 0`, e2e.Patience)
	at, err := chromedp.Run(bob.ctx, chromedp.Evaluate[float64](`window.testSoundAgain`))
	if err != nil {
		t.Fatal(err)
	}
	checkSpeed(t, "heard_after_a_"+name, time.UnixMilli(int64(at)).Sub(began), maxResumeDelay)
	bob.hears(adasVoice, true)
	for _, p := range []*page{ada, bob} {
		p.until("is live again", phase("live"), e2e.Patience)
		p.doesNotSee("The server is restarting.")
	}
	ada.sees("You are live")
	bob.watchNextTrack()
	return began.Sub(ended)
}

// watchNextTrack makes the page record when a new track first becomes audible (Unix time in ms).
func (p *page) watchNextTrack() {
	p.t.Helper()
	p.measureSilences()
	script := `(() => {
		window.testSoundAgain = 0;
		const known = new Set(Object.keys(window.testSilences.first));
		const timer = setInterval(() => {
			const fresh = Object.entries(window.testSilences.first).filter(([track]) => !known.has(track));
			if (fresh.length === 0) return;
			window.testSoundAgain = Math.min(...fresh.map(([, at]) => at));
			clearInterval(timer);
		}, 50);
		return true;
	})()`
	if _, err := chromedp.Run(p.ctx, chromedp.Evaluate[bool](script)); err != nil {
		p.t.Fatal(err)
	}
}
