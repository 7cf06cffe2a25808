package page

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	cdppage "github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"rotunda/tools/e2e"
)

// blog is a third-party page that embeds a room in which Ada speaks.
type blog struct {
	url    string
	embeds map[string]string // HTML that embeds the room, by URL path
	host   *e2e.Caller
	room   string
}

func startBlog(t *testing.T, mesh *e2e.Mesh) blog {
	t.Helper()
	ada := e2e.NewCaller(t, mesh.URLs[0], "Ada")
	room := ada.Room("In another page")
	e2e.Terminal(t, "speak", mesh.URLs[0]+"/r/"+room, "--token", ada.Token, "--tone", "440", "--duration", "10m")
	link := mesh.URLs[1] + "/r/" + room
	e2e.Until(t, "the node describes the room", func() bool {
		a, err := http.Get(mesh.URLs[1] + "/oembed?url=" + url.QueryEscape(link))
		if err == nil {
			a.Body.Close()
		}
		return err == nil && a.StatusCode == http.StatusOK
	})
	var described struct{ HTML string }
	if err := json.Unmarshal(fetched(t, mesh.URLs[1]+"/oembed?url="+url.QueryEscape(link)), &described); err != nil {
		t.Fatal(err)
	}
	ways := map[string]string{
		"/frame":   fmt.Sprintf(`<iframe sandbox="allow-scripts" src="%s/embed/%s#?secret=abc"></iframe>`, mesh.URLs[1], room),
		"/element": fmt.Sprintf(`<script src="%s/rotunda-room.js"></script><rotunda-room src="%s"></rotunda-room>`, mesh.URLs[1], link),
		"/link":    described.HTML,
	}
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/html")
		fmt.Fprintf(w, `<!doctype html><title>A blog</title><link rel="icon" href="data:," /><script>addEventListener("message", (e) => (window.told = e.data))</script>%s`, ways[r.URL.Path])
	}))
	t.Cleanup(site.Close)
	return blog{site.URL, ways, ada, room}
}

// A third-party page embeds a room in each of the three supported ways. One of them is a sandboxed frame without an
// origin or storage. The player continues when its node dies.
func TestEmbeddedPlayer(t *testing.T) {
	mesh := e2e.StartMesh(t)
	site := startBlog(t, mesh)
	p := openBrowser(t, "a reader", bobsVoice.record(t))
	p.open(site.url + "/frame")
	const status = `document.querySelector("[role=status]")?.textContent`
	p.untilInFrame("the idle player has the count", status+`.includes("On stage: 1")`)
	stage(e2e.NewCaller(t, mesh.URLs[0], "Bob"), site.host, site.room)
	p.untilInFrame("the idle player follows the count", `(document.dispatchEvent(new Event("visibilitychange")), `+status+`.includes("On stage: 2"))`)
	for way := range site.embeds {
		p.open(site.url + way)
		p.untilInFrame(way+": the title is there", `document.querySelector("h1")?.textContent === "In another page"`)
		if way == "/frame" {
			p.until("receives the player's height", `window.told?.message === "height" && window.told.secret === "abc"`, e2e.Patience)
		}
		p.untilInFrame(way+": it plays", playScript)
		p.untilInFrame(way+": it marks who talks", `document.querySelector("[role=status] strong")?.textContent === "Ada"`)
		p.untilInFrame(way+": it is on the lock screen", `navigator.mediaSession.metadata?.title === "In another page"`)
		if way == "/element" && pictures {
			p.show(size{"blog", 640, 310}, "light")
			p.run(`(document.body.insertAdjacentHTML("afterbegin", "<h1>My site</h1>"), true)`)
			p.picture("framed")
		}
	}
	p.untilInFrame("the pause key leaves it paused", `(document.querySelectorAll("audio").forEach((a) => a.pause()), document.querySelector("button").textContent === "Listen")`)
	p.untilInFrame("it plays again", playScript+` && document.querySelector("button").textContent === "Pause" && !document.querySelector("audio").paused`)
	fay := startFirefox(t, site.url)
	for way := range site.embeds {
		fay.do("visit " + site.url + way)
		fay.do("press Listen")
		fay.until("hears Ada by "+way, func(s firefoxState) bool { return s.Level > loud && strings.Contains(s.Text, "In another page") })
	}

	mesh.Kill(t, 1)
	fay.until("hears Ada at another node", func(s firefoxState) bool { return s.Level > loud && s.Connections > 1 })
}

// TestEmbeddedPlayerFailover checks that an embedded player's audio resumes within a second.
func TestEmbeddedPlayerFailover(t *testing.T) {
	mesh := e2e.StartMesh(t)
	site := startBlog(t, mesh)
	p := openBrowser(t, "a reader", bobsVoice.record(t))
	free := p.openAndStayAt(site.url+"/frame", mesh.URLs[1], mesh)
	p.untilInFrame("it plays", playScript)
	p.untilInFrame("its silences are counted", `(window.testSilences || `+silences+`, testSilences.looks > 50 && (testSilences.longest = 0, true))`)
	free()
	mesh.Kill(t, 1)
	p.untilInFrame("it is heard at another node", `Object.keys(testSilences.first).length > 1`)
	silent, ok := p.evalInFrame(`testSilences.longest`).(float64)
	if !ok {
		t.Fatal("the player has no measurement of its longest silence")
	}
	checkSpeed(t, "framed_player_silent", time.Duration(silent*float64(time.Millisecond)), time.Second)
}

// playScript is a script for the embedded player. It presses Listen if necessary, and returns whether the room is playing.
const playScript = `(() => {
	const button = document.querySelector("button");
	if (button.textContent === "Listen") button.click();
	return document.body.dataset.phase === "live" && [...document.querySelectorAll("audio")].some((a) => a.srcObject?.getAudioTracks().length > 0 && a.currentTime > 0);
})()`

// untilInFrame waits until a script returns true in the page's iframe.
func (p *page) untilInFrame(what, script string) {
	p.t.Helper()
	e2e.Until(p.t, what, func() bool { return p.evalInFrame(script) == true })
}

// evalInFrame returns the result of a script in the page's iframe, or nil if the script fails. These scripts share variables
// with each other, but not with the iframe's own scripts.
func (p *page) evalInFrame(script string) (said any) {
	_ = chromedp.Do(p.ctx, chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		tree, err := chromedp.Call(ctx, cdppage.GetFrameTree, struct{}{})
		if err != nil || len(tree.FrameTree.ChildFrames) != 1 {
			return err
		}
		world, err := chromedp.Call(ctx, cdppage.CreateIsolatedWorld, cdppage.CreateIsolatedWorldParams{FrameID: tree.FrameTree.ChildFrames[0].Frame.ID, WorldName: "test"})
		if err != nil {
			return err
		}
		on := true
		answer, err := chromedp.Call(ctx, runtime.Evaluate, runtime.EvaluateParams{
			Expression: script, ContextID: world.ExecutionContextID, AwaitPromise: &on, ReturnByValue: &on, UserGesture: &on,
		})
		if err == nil && answer.ExceptionDetails == nil {
			return json.Unmarshal(answer.Result.Value, &said)
		}
		return err
	}))
	return said
}
