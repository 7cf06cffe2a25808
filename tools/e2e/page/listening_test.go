package page

import (
	"context"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"rotunda/tools/e2e"
)

// A listener on a lossy network finds the cause under "Can't hear?". The host is warned, and an operator finds the session by its code.
func TestPageExplainsWhyAListenerCannotHear(t *testing.T) {
	mesh := sharedNode(t)
	ada := openBrowser(t, "Ada", adasVoice.record(t))
	link := ada.opensRoom(mesh.URLs[0], "Can you hear me?")
	bob := &layoutChecker{page: openBrowser(t, "Bob", bobsVoice.record(t))}
	bob.away(false)
	bob.hides("tcp")
	bob.open(mesh.URLs[0] + link)
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.until("listens", phase("live"), e2e.Patience)
	bob.menu("Can’t hear?")
	bob.sees("Everyone on stage is muted")
	bob.press("Play a test sound")
	bob.until("plays the test sound", `document.querySelector("dialog audio").currentTime > 0.5`, e2e.Patience)

	ada.speaksUp()
	bob.sees("The audio is reaching your device")
	bob.losesPackets(60)
	bob.sees("Your network is poor")
	bob.screen("cant-hear")
	bob.check("the help for listeners")
	ada.sees("Listeners who cannot hear well: 1 of 1. Their networks are poor.")
	ada.screen("hearing-warning")
	bob.losesPackets(0)

	code := regexp.MustCompile(`[0-9A-Z]{4}-[0-9A-Z]{4}`).FindString(bob.textNow())
	admin, _ := mesh.Row(t, 0)
	if out := e2e.Terminal(t, "trace", strings.ToLower(code), "--admin", admin).Wait(e2e.Patience); !strings.Contains(out, "The listener's own network") {
		t.Errorf("rotunda trace %s prints:\n%s", code, out)
	}
	host := &e2e.Caller{T: t, URL: mesh.URLs[0], Token: (&layoutChecker{page: ada}).identity().Token}
	host.Call("POST", "/v1/rooms/"+strings.TrimPrefix(link, "/r/")+"/end", "", http.StatusOK, nil)
	ada.sees("Listeners heard the room well")
}

// The embedded player is anonymous, and its sandboxed frame has no origin. It still reports, and catches up after an outage.
func TestEmbeddedPlayerReportsAndCatchesUp(t *testing.T) {
	mesh := e2e.StartMesh(t)
	site := startBlog(t, mesh)
	p := openBrowser(t, "a reader", bobsVoice.record(t))
	p.away(false)
	p.hides("tcp")
	p.open(site.url + "/frame")
	p.untilInFrame("it plays", playScript)
	e2e.Until(t, "a node counts the reader's listening time", func() bool {
		counted := 0.0
		for node := range mesh.URLs {
			counted += mesh.Series(t, node, `rotunda_playback_seconds_total{transport="udp",verdict="good"}`)
		}
		return counted > 0
	})
	p.awayFor(replayableOutage)
	p.untilInFrame("it plays what was missed", `document.body.innerText.includes("Skip to live")`)
	p.picture("embed-behind")
	p.untilInFrame("it is live again", `!document.body.innerText.includes("Skip to live") && `+playScript)
}

// losesPackets makes the page's WebRTC connections lose a percentage of their packets. See away for when it applies.
func (p *page) losesPackets(percent float64) {
	p.t.Helper()
	rule := []*network.Conditions{{DownloadThroughput: -1, UploadThroughput: -1, PacketLoss: percent}}
	err := chromedp.Do(p.ctx, chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		_, err := chromedp.Call(ctx, network.EmulateNetworkConditionsByRule, network.EmulateNetworkConditionsByRuleParams{MatchedNetworkConditions: rule})
		return err
	}))
	if err != nil {
		p.t.Fatalf("%s: lose %v %% of the packets: %v", p.who, percent, err)
	}
}
