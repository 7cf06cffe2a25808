package page

import (
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/cdproto/target"
	"github.com/chromedp/chromedp"

	"rotunda/node/audio/pcm"
	"rotunda/tools/e2e"
)

// The signal that keeps a hidden page awake on Android is a sine at -60 dBFS.
const keepAwakeHertz, keepAwakeAmplitude = 20, 0.001

// freezesAfter is how long a hidden page must be silent before Chromium freezes it. The page counts as audible for a fixed 30 s, and
// openPocket shortens the further delay from a minute to a second.
const freezesAfter = 31 * time.Second

// pocket is a full Chromium that freezes hidden pages as Android does, and plays on a sound card.
type pocket struct {
	mobile
	card *soundCard
}

func openPocket(t *testing.T) pocket {
	t.Helper()
	card := startSoundCard(t)
	bob := openPhone(t, "Bob", android, chromedp.ExecPath("chromium"),
		chromedp.Env(card.env, "DISPLAY=:"+startAndRead(t, "Xvfb", "-displayfd", "1", "-nolisten", "tcp")),
		chromedp.Flag("headless", false), chromedp.Flag("mute-audio", false),
		chromedp.Flag("user-agent", android.userAgent), // the profile's override ends with the debugger
		chromedp.Flag("enable-features", "stop-in-background:DelayForBackgroundTabFreezingMills/1000"),
		chromedp.Flag("disable-background-timer-throttling", false), chromedp.Flag("disable-renderer-backgrounding", false),
		chromedp.Flag("disable-backgrounding-occluded-windows", false))
	bob.resize(phone, 1)
	return pocket{bob, card}
}

// putAway hides the page behind other tabs, and detaches the debugger, which would prevent freezing. One of those tabs is silent and hidden too.
// It must freeze, which proves that the browser freezes pages.
func (p pocket) putAway() {
	p.t.Helper()
	var frozen atomic.Bool
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			frozen.Store(true)
		}
		fmt.Fprint(w, `<!doctype html><script>document.onfreeze = () => navigator.sendBeacon("/")</script>`)
	}))
	p.t.Cleanup(site.Close)
	c := chromedp.FromContext(p.ctx)
	for _, url := range []string{site.URL, "about:blank"} {
		if _, err := chromedp.CallBrowser(p.ctx, target.CreateTarget, target.CreateTargetParams{URL: url, BrowserContextID: c.BrowserContextID}); err != nil {
			p.t.Fatalf("open a tab: %v", err)
		}
	}
	p.until("is hidden", `document.hidden`, e2e.Patience)
	if _, err := chromedp.CallBrowser(p.ctx, target.DetachFromTarget, target.DetachFromTargetParams{SessionID: c.Target.SessionID}); err != nil {
		p.t.Fatalf("detach the debugger: %v", err)
	}
	e2e.Until(p.t, "the browser freezes a silent tab", frozen.Load)
}

// outlastsFreezing waits until the card has played enough of the room's silence for a silent page to freeze.
func (p pocket) outlastsFreezing() {
	p.t.Helper()
	p.card.take(0)
	e2e.Until(p.t, "the silence has lasted", func() bool { return p.card.take(pcm.Rate*int(freezesAfter.Seconds()+10)) != nil })
}

// playsOnly waits for a second in which the card plays the keep-awake signal at an amplitude, and nothing else above -80 dBFS.
func (p pocket) playsOnly(what string, amplitude float64) {
	p.t.Helper()
	p.card.take(0)
	e2e.Until(p.t, "the card plays "+what, func() bool {
		samples := p.card.take(pcm.Rate)
		if samples == nil {
			return false
		}
		var power float64
		for _, x := range samples {
			power += float64(x*x) / float64(len(samples))
		}
		signal := pcm.ToneAmplitude(samples, keepAwakeHertz)
		return math.Abs(signal-amplitude) < keepAwakeAmplitude/5 && power-signal*signal/2 < 1e-8
	})
}

// A listener whose screen is off hears the talk resume after a long silence. The signal that keeps the page awake is inaudible, and ends
// with a pause and with the room.
func TestAndroidListensThroughALongSilence(t *testing.T) {
	ada, room := roomWithTone(t, e2e.StartNode(t), "A long silence")
	path := "/v1/rooms/" + room
	mute := path + "/participants/" + ada.User + "/mute"
	bob := openPocket(t)
	bob.open(ada.URL + "/r/" + room + "#token=" + e2e.NewCaller(t, ada.URL, "Bob").Token)
	bob.press("Start listening")
	bob.card.plays(t, "Bob hears Ada", true)
	bob.system(`act("pause")`)
	bob.playsOnly("nothing during a pause", 0)
	bob.system(`act("play")`)
	bob.card.plays(t, "Bob hears Ada after the pause", true)

	bob.putAway()
	ada.Call("POST", mute, "", http.StatusOK, nil)
	bob.card.plays(t, "Ada is silent", false)
	bob.outlastsFreezing()
	e2e.Terminal(t, "speak", ada.URL+"/r/"+room, "--token", ada.Token, "--tone", "440", "--duration", "5m")
	bob.card.plays(t, "Bob hears Ada after the silence", true)
	ada.Call("POST", mute, "", http.StatusOK, nil)
	bob.playsOnly("the keep-awake signal", keepAwakeAmplitude)
	ada.Call("POST", path+"/end", "", http.StatusOK, nil)
	bob.playsOnly("nothing after the room's end", 0)
}

// A listener who waits for a scheduled room with the screen off hears it start.
func TestAndroidWaitsForAScheduledRoom(t *testing.T) {
	ada := e2e.NewCaller(t, e2e.StartNode(t).URLs[0], "Ada")
	room := schedule(ada, "Later")
	bob := openPocket(t)
	bob.open(ada.URL + "/r/" + room + "#token=" + e2e.NewCaller(t, ada.URL, "Bob").Token)
	bob.press("Listen when it starts")
	bob.sees("Waiting for the host")
	bob.putAway()
	bob.outlastsFreezing()
	ada.Call("POST", "/v1/rooms/"+room+"/start", "", http.StatusOK, nil)
	e2e.Terminal(t, "speak", ada.URL+"/r/"+room, "--token", ada.Token, "--tone", "440", "--duration", "5m")
	bob.card.plays(t, "Bob hears the room start", true)
}
