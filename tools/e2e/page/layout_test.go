package page

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"net/http"
	"os/exec"
	"testing"

	"github.com/chromedp/chromedp"

	"rotunda/tools/e2e"
)

//go:embed layout.js
var layoutScript string

// layoutSizes are screens from the narrowest phone to a desktop, and a phone held sideways.
var layoutSizes = []size{{"", 320, 568}, {"", 360, 740}, {"", 390, 844}, {"", 600, 960}, {"", 768, 1024}, {"", 1024, 768}, {"", 1280, 800}, {"", 844, 390}}

// fontSetting are the reader's font settings: one of two fonts of very different widths, at normal or double size.
type fontSetting struct {
	font    string
	percent int
}

var layoutFonts = []fontSetting{{"DejaVu Sans", 100}, {"Noto Sans", 200}, {"Noto Sans", 100}, {"DejaVu Sans", 200}}

// TestPageLayout visits the pages, sheets, hints and notices. It checks that no control's center is covered, that the
// bar's buttons do not move and that the first row of the stage is unobstructed. It does so in every language, with narrow and wide
// fonts, at small and large sizes.
func TestPageLayout(t *testing.T) {
	expect(t, "404")
	for _, l := range layoutFonts {
		if err := exec.Command("fc-list", "-q", ":family="+l.font).Run(); err != nil {
			t.Fatalf("the font %s is not installed: `make packages` installs it (%v)", l.font, err)
		}
	}
	mesh := sharedNode(t)
	l := &layoutChecker{page: openBrowser(t, "Ada", adasVoice.record(t))}
	l.first(`const take = navigator.mediaDevices.getUserMedia.bind(navigator.mediaDevices);
		navigator.mediaDevices.getUserMedia = async (asked) => { const stream = await take(asked); window.testTrack = stream.getAudioTracks()[0]; return stream; };
		const ask = RTCPeerConnection.prototype.getStats; // while testAway is set, the statistics show no new packets
		RTCPeerConnection.prototype.getStats = async function () { return (window.testAway &&= await window.testAway) || ask.call(this); }`)
	l.first(withoutCatchUp)
	zoe, bo := e2e.NewCaller(t, mesh.URLs[0], "Zoë Ångström-Fernández"), e2e.NewCaller(t, mesh.URLs[0], "Bo")
	var room struct{ ID string }
	zoe.Call("POST", "/v1/rooms", `{"title":"An evening with old radios", "description":"Valves, crystal sets and the voices that came out of them. Bring your own stories.",
		"rules":"One at a time.\nBe kind.", "tags":["radio", "history"]}`, http.StatusCreated, &room)
	path := "/v1/rooms/" + room.ID
	zoe.Call("POST", path+"/pins", `{"url":"https://example.org/valves", "note":"The valve table"}`, http.StatusOK, nil)

	l.open(mesh.URLs[0] + "/?raw")
	l.sees("An evening with old radios")
	l.check("lobby")
	l.press("Start a room")
	l.clickOn(`//summary[contains(., "More options")]`)
	l.checkDialog("create")
	l.closes()

	l.press("An evening with old radios")
	l.sees("Hosted by")
	l.check("preview")
	l.fill("Your name", "Ada")
	l.press("Start listening")
	l.checkDialog("rules")
	l.press("I agree to the room rules")
	l.until("listens", phase("live"), e2e.Patience)
	ada := l.identity()
	l.run(`(window.testAway = new RTCPeerConnection().getStats(), window.testSince = performance.now(), window.testFetch = window.fetch,
		window.fetch = (...asked) => window.testAway && /\/whep($|\?)/.test(String(asked[0])) ? Promise.reject(new TypeError("away")) : window.testFetch(...asked), true)`)
	l.press("React")
	l.check("listening")
	l.press("React")
	l.menu("Ask to speak with a note")
	l.checkDialog("ask")
	l.clickOn(`//dialog//button[contains(., "Ask to speak")]`)
	l.sees("You are next")
	l.until("was away for long enough", `performance.now() - window.testSince > 3500`, e2e.Patience)
	l.run(`(window.testAway = null, true)`)
	l.sees("seconds you missed")
	l.check("hand up, and something missed")
	l.press("Lower hand")
	l.sees("Ask to speak")
	zoe.Call("POST", path+"/invitations", `{"user":"`+ada.User+`"}`, http.StatusOK, nil)
	l.sees("invited you to speak")
	l.check("invited")
	l.press("Join as speaker")
	l.sees("Turn on microphone")
	l.check("on stage")
	l.press("More")
	l.press("Report this room")
	l.checkDialog("report")
	l.closes()

	// Make Ada the host, so that her page shows every control.
	zoe.Call("PUT", path+"/participants/"+ada.User+"/role", `{"role":"host"}`, http.StatusOK, nil)
	l.sees("You are the host now")
	l.checkDialog("host")
	l.closes()
	bo.Call("POST", path+"/requests", `{"note":"About crystal sets"}`, http.StatusOK, nil)
	l.press("Turn on microphone")
	l.sees("You are talking, but you are muted.")
	l.run(`(() => { const note = document.createElement("div"); note.className = "note";
		note.textContent = "Warning from a host: let others finish. ".repeat(6); document.querySelector(".notices").prepend(note); return true })()`)
	l.checkCombinations("host, talking while muted, and a long note", 1, len(layoutFonts))
	l.run(`(document.querySelector(".notices > .note").remove(), true)`)
	l.run(`window.testTrack.dispatchEvent(new Event("mute"))`)
	l.sees("has muted your microphone")
	l.check("interrupted")
	for _, sheet := range []string{"Share", "Microphone settings", "Zoë Ångström-Fernández, Co-host"} {
		l.press(sheet)
		l.checkDialog(sheet)
		l.closes()
	}
	l.press("More")
	l.checkDialog("menu")
	l.closes()
	for _, item := range []string{"Room settings", "Your settings", "Participants", "Pin a link", "Talk time", "Your profile", "Edit room", "Turns", "Moderation log", "End room"} {
		l.menu(item)
		l.checkDialog("menu, " + item)
		l.closes()
	}
	e2e.Terminal(t, "speak", mesh.URLs[0]+"/r/"+room.ID, "--token", ada.Token, "--tone", "440", "--duration", "5m")
	l.sees("You are speaking on another device.")
	l.check("elsewhere")
	l.open(mesh.URLs[0] + "/r/nosuchroom")
	l.sees("Room not found")
	l.check("unknown")
}

// layoutChecker checks a page's layout in many combinations of viewport size, language and font.
type layoutChecker struct {
	*page
	checked int // number of screens checked
}

// check checks the page in its current state, at each screen size and in each language. The font settings rotate from
// one language to the next and from one call to the next.
func (l *layoutChecker) check(name string) { l.t.Helper(); l.checkCombinations(name, 1, 1) }

// checkDialog is like check, but covers half as many combinations. That is enough for a dialog, because its content either
// fits or scrolls.
func (l *layoutChecker) checkDialog(name string) { l.t.Helper(); l.checkCombinations(name, 2, 1) }

// sweep is like check, for a screen that TestCalmPage also covers. It runs only with ROTUNDA_THOROUGH.
func (l *layoutChecker) sweep(name string) {
	l.t.Helper()
	if e2e.Thorough {
		l.check(name)
	}
}

// checkCombinations checks every nth combination of language and screen size, each with the given number of font settings. Without
// ROTUNDA_THOROUGH it checks half as many combinations, which still cover each language and each size.
func (l *layoutChecker) checkCombinations(name string, nth, kinds int) {
	l.t.Helper()
	if !e2e.Thorough {
		nth *= 2
	}
	if there, err := chromedp.Run(l.ctx, chromedp.Evaluate[bool](`"findProblems" in window`)); err != nil || !there {
		l.run(layoutScript)
	}
	l.checked++
	where := map[string][]string{} // keyed by problem
	for i, language := range pageLanguages {
		if _, err := chromedp.Run(l.ctx, chromedp.Evaluate[bool](fmt.Sprintf("setLanguage(%q)", language), chromedp.EvalAwaitPromise)); err != nil {
			l.t.Fatal(err)
		}
		for k := range kinds {
			as := layoutFonts[(l.checked+i+k)%len(layoutFonts)]
			l.run(fmt.Sprintf("setFont({font: %q, size: %d})", as.font, as.percent))
			for j, s := range layoutSizes {
				if (i+j+k+l.checked)%nth != 0 {
					continue
				}
				l.resize(s, small)
				wrong, err := chromedp.Run(l.ctx, chromedp.Evaluate[[]string](fmt.Sprintf("findProblems(%d, %d)", s.width, s.height), chromedp.EvalAwaitPromise))
				if err != nil {
					l.t.Fatal(err)
				}
				for _, each := range wrong {
					where[each] = append(where[each], fmt.Sprintf("%d × %d, %s, %s, %d %%", s.width, s.height, language, as.font, as.percent))
				}
			}
		}
	}
	l.run("resetFont()")
	for what, at := range where {
		l.t.Errorf("%s: %s (%d times, first on %s)", name, what, len(at), at[0])
	}
	l.show(phone, "light")
}

// identity returns the identity of the page's user at the node.
func (l *layoutChecker) identity() e2e.Caller {
	l.t.Helper()
	var who e2e.Caller
	text, err := chromedp.Run(l.ctx, chromedp.Evaluate[string](`localStorage.getItem("rotunda.identity")`))
	if err == nil {
		err = json.Unmarshal([]byte(text), &who)
	}
	if err != nil || who.User == "" {
		l.t.Fatalf("%s has no identity: %s (%v)", l.who, text, err)
	}
	return who
}
