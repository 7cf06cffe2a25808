package page

import (
	"context"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"rotunda/tools/e2e"
)

// The page offers a replay after an outage of replayThreshold. It needs some time to notice the start of an outage.
const replayThreshold, replayableOutage = 3 * time.Second, 5 * time.Second

// TestPageCatchUpAfterOutage: a listener's connection is away for some seconds, in which Cyd speaks. The page offers to hear it, and plays it faster than it was
// said while the room is silent there, until the room is caught up with or the listener goes back. Where nobody spoke it says so, and a shorter hole
// is not worth a word.
func TestPageCatchUpAfterOutage(t *testing.T) { replaysOnRequest(t, withoutCatchUp) }

// A browser without Media Source Extensions offers the replay, and plays it as files.
func TestPageCatchUpWithoutMediaSource(t *testing.T) {
	replaysOnRequest(t, `delete window.MediaSource`)
}

func replaysOnRequest(t *testing.T, script string) {
	mesh := sharedNode(t)
	ada, room := roomWithTone(t, mesh, "A tunnel")
	cyd := e2e.NewCaller(t, mesh.URLs[0], "Cyd")
	stage(cyd, ada, room)
	bob := openBrowser(t, "Bob", bobsVoice.record(t))
	bob.first(script)
	bob.away(false)
	bob.hides("tcp") // Chromium's tunnel lets it through, and after 2.5 s it goes that way
	bob.open(mesh.URLs[0] + "/r/" + room)
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.hearsTone(live)

	began := time.Now()
	bob.awayFor(time.Second)
	bob.hearsTone(live)
	if evalNumber(bob, `Number(`+offered+` !== null)`) != 0 && time.Since(began) < replayThreshold {
		t.Errorf("the page offers to replay an outage of less than %v", replayThreshold)
	}

	// The first outage may have interrupted the prefetch of the controls, which the page then repeats.
	bob.until("has finished loading", `performance.getEntriesByType("resource").every((r) => !r.name.includes("/assets/") || r.responseEnd < performance.now() - 500)`, e2e.Patience)
	bob.away(true)
	e2e.Terminal(t, "speak", mesh.URLs[0]+"/r/"+room, "--token", cyd.Token, "--file", bobsVoice.record(t)).Wait(e2e.Patience)
	bob.away(false)
	bob.said1("seconds you missed")
	bob.tabTo("seconds you missed")
	bob.key(kb.Enter)
	bob.hears(bobsVoice, false)
	bob.hearsTone(again)
	bob.press("Pause") // or playback could catch up while the screen is checked
	bob.look("catching-up")
	bob.press("Skip to live")
	bob.hearsTone(live)
	bob.run(offered + ` === null`)

	bob.awayFor(replayableOutage)
	bob.press("seconds you missed")
	bob.hearsTone(again)
	bob.hearsTone(live)
	bob.said1("You are listening.")

	ada.Call("POST", "/v1/rooms/"+room+"/participants/"+ada.User+"/mute", "", http.StatusOK, nil)
	bob.hearsNothing()
	bob.hearsNothing() // the node is asked for whole seconds
	bob.awayFor(replayableOutage)
	bob.press("seconds you missed")
	bob.sees("There is nothing to replay.")

	// This comes last, because the offer may expire while the screen is checked.
	bob.awayFor(replayableOutage)
	bob.sees("seconds you missed")
	bob.look("missed")
}

// offered is the expression for what the page says of what was missed.
const offered = `document.querySelector(".missed")`

// How something is heard.
const (
	live  = true
	again = false
)

// hearsTone waits until Ada's tone is all that the page plays.
func (p *page) hearsTone(how bool) {
	p.t.Helper()
	p.waitFor(fmt.Sprintf("hears the tone (live: %v)", how), []float64{440}, func(all []heard) bool {
		return len(all) == 1 && all[0].Level > loud && all[0].Above[0] > clear && all[0].Live == how
	})
}

// awayFor cuts the page off for so long.
func (p *page) awayFor(hole time.Duration) {
	p.t.Helper()
	p.away(true)
	time.Sleep(hole)
	p.away(false)
}

// away cuts the page off from everything, media too, or lets it back. Media is cut off where this was called before it began: Chromium gives a
// socket its conditions when it makes it.
func (p *page) away(away bool) {
	p.t.Helper()
	all := &network.Conditions{Offline: away, DownloadThroughput: -1, UploadThroughput: -1}
	if away {
		all.PacketLoss = 100
	}
	err := chromedp.Do(p.ctx, chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		_, err := chromedp.Call(ctx, network.Enable, network.EnableParams{})
		if err == nil {
			_, err = chromedp.Call(ctx, network.EmulateNetworkConditionsByRule, network.EmulateNetworkConditionsByRuleParams{MatchedNetworkConditions: []*network.Conditions{all}})
		}
		if err == nil {
			_, err = chromedp.Call(ctx, network.OverrideNetworkState, network.OverrideNetworkStateParams{Offline: away, DownloadThroughput: -1, UploadThroughput: -1})
		}
		return err
	}))
	if err != nil {
		p.t.Fatalf("%s: away %v: %v", p.who, away, err)
	}
}
