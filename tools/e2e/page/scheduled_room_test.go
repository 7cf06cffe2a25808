package page

import (
	"bytes"
	"context"
	"fmt"
	"image"
	"image/png"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/browser"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"rotunda/tools/e2e"
)

// TestPageScheduledRoom is a room from the day it is planned until it is among those that are over: the form, the calendar, the preview of
// its link, going live under the same address, a question with its subject, loudness and loudspeaker of one's own, the lock screen, the
// wake lock, reactions in the air, muting all, talk time, newcomers.
func TestPageScheduledRoom(t *testing.T) {
	expect(t, "403")
	mesh := sharedNode(t)
	ada, bob, cyd := openBrowser(t, "Ada", adasVoice.record(t)), openBrowser(t, "Bob", bobsVoice.record(t)), openBrowser(t, "Cyd", bobsVoice.record(t))
	for _, p := range []*page{ada, bob, cyd} {
		p.watchSystem()
	}
	const title = `Tides; "salt", <b>sand</b>`
	ada.callsOff(mesh)
	link, at := ada.plans(mesh, title)
	previews(t, mesh, link, title, "Starts 20")
	bob.notesTheDate(mesh, link, title, at)

	// She goes live, and Bob's page, which has been open all the time, may listen.
	ada.press("Start room")
	ada.press("Start now")
	ada.until("is in her room", phase("live"), e2e.Patience)
	if now := strings.TrimPrefix(ada.location(), mesh.URLs[0]); now != link {
		t.Errorf("live, the room is at %s; planned, it was at %s", now, link)
	}
	ada.speaksUp()
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.hears(adasVoice, true)
	cyd.open(mesh.URLs[0] + link + "?raw")
	cyd.fill("Your name", "Cyd")
	cyd.press("Start listening")
	cyd.hears(adasVoice, true)
	ada.until("sees two who listen, and is not one of them", `document.querySelector(".crowd .count")?.textContent === "2"`, e2e.Patience)
	previews(t, mesh, link, title, "Live now")

	cyd.hasALockScreen(title)
	cyd.turnsAdaDown()
	ada.isAskedWhy(bob)
	ada.showsFloats(bob, cyd)
	ada.mutesAll(bob)
	ada.greetsNewcomers(bob, cyd)
	ada.handsOutALink(mesh, cyd)
	cyd.forcedColours(ada)
	ada.seesWhoTalked()

	ada.press("More")
	ada.press("End room")
	ada.press("End for everyone")
	bob.sees("This room has ended")
	bob.until("lets the screen go dark again", `window.testSystem.awake === 0`, e2e.Patience)
	bob.press("Browse live rooms")
	bob.until("finds it among those that have ended", fmt.Sprintf(`[...document.querySelectorAll(".past .card-title")].some(e => e.textContent === %q)`, title), e2e.Patience)
	bob.screen("lobby-ended")
	previews(t, mesh, link, title, "This room has ended")
	for _, p := range []*page{ada, bob} { // Cyd was refused a link that had been taken back
		p.noErrors()
	}
}

// watchSystem keeps what every page of this browser asks of the system: the lock screen's buttons, and the screen to stay on.
func (p *page) watchSystem() {
	p.t.Helper()
	p.first(`(() => {
		const system = (window.testSystem = { actions: {}, awake: 0, asked: 0, microphone: null });
		const set = navigator.mediaSession.setActionHandler.bind(navigator.mediaSession);
		navigator.mediaSession.setActionHandler = (action, handler) => { set(action, handler); system.actions[action] = handler; };
		navigator.mediaSession.setMicrophoneActive = (active) => { system.microphone = active; };
		const lock = { request: async () => { system.asked++; system.awake++; return { release: async () => { system.awake--; } }; } };
		Object.defineProperty(navigator, "wakeLock", { value: lock });
	})()`)
}

// plans makes a room for tomorrow with the form, moves it by an hour, and answers its link and when it begins.
func (p *page) plans(m *e2e.Mesh, title string) (link string, at time.Time) {
	p.t.Helper()
	p.open(m.URLs[0] + "/?raw")
	p.press("Start a room")
	p.fill("Room title", title)
	p.click(`//label[normalize-space(.)="Later"]//input`, "Later")
	p.fill("Your name", "Ada")
	at = time.Now().Add(24 * time.Hour)
	p.beginsAt(at)
	p.look("schedule")
	p.press("Schedule room")
	p.until("sees that it is not live yet", phase("scheduled"), e2e.Patience)
	p.sees("Starts ")
	p.screen("scheduled-host")

	at = at.Add(time.Hour)
	before := p.textNow()
	p.menu("Edit room")
	p.beginsAt(at)
	p.press("Save")
	p.until("sees another time", fmt.Sprintf(`!document.querySelector("dialog") && document.body.innerText !== %q`, before), e2e.Patience)
	return strings.TrimPrefix(p.location(), m.URLs[0]), at
}

// beginsAt fills in when a room begins.
func (p *page) beginsAt(at time.Time) {
	p.t.Helper()
	value := at.Format("2006-01-02T15:04")
	p.run(fmt.Sprintf(`(i => { i.value = %q; i.dispatchEvent(new Event("input", {bubbles: true})); return i.value === %q })(document.querySelector("input[type=datetime-local]"))`, value, value))
}

// callsOff plans a room and cancels it.
func (p *page) callsOff(m *e2e.Mesh) {
	p.t.Helper()
	p.plans(m, "Never mind")
	p.press("More")
	p.press("Cancel room")
	p.press("Yes, cancel this room")
	p.sees("Cancelled")
	// Sign out, so that the next form asks for a name, as the first one does.
	p.run(`(localStorage.clear(), fetch("/v1/guests/token", {method: "DELETE"}).then((r) => { window.testSignedOut = r.ok; }), true)`)
	p.until("is signed out", `window.testSignedOut === true`, e2e.Patience)
}

// notesTheDate finds the room among those to come, and takes the file for the calendar.
func (p *page) notesTheDate(m *e2e.Mesh, link, title string, at time.Time) {
	p.t.Helper()
	dir := p.t.TempDir()
	err := chromedp.Do(p.ctx, chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		_, err := chromedp.Call(ctx, browser.SetDownloadBehavior, browser.SetDownloadBehaviorParams{Behavior: browser.SetDownloadBehaviorBehaviorAllow, DownloadPath: dir,
			BrowserContextID: chromedp.FromContext(p.ctx).BrowserContextID})
		return err
	}))
	if err != nil {
		p.t.Fatalf("%s: downloads: %v", p.who, err)
	}
	p.open(m.URLs[0] + "/?raw")
	p.sees("Upcoming")
	p.sees(title)
	p.screen("lobby-upcoming")
	p.clickOn(`//a[contains(., "Tides;")]`)
	p.until("sees that it is not live yet", phase("scheduled"), e2e.Patience)
	p.sees("Starts ")
	p.press("Add to calendar")
	id := strings.TrimPrefix(link, "/r/")
	file := filepath.Join(dir, "rotunda-"+id+".ics")
	var got []byte
	e2e.Until(p.t, "the calendar's file is there", func() bool {
		got, err = os.ReadFile(file)
		return err == nil && bytes.HasSuffix(got, []byte("END:VCALENDAR\r\n"))
	})
	unfolded := strings.ReplaceAll(string(got), "\r\n ", "")
	for _, want := range []string{
		"BEGIN:VCALENDAR\r\nVERSION:2.0\r\n", "UID:" + id + "@rotunda\r\n", `SUMMARY:Tides\; "salt"\, <b>sand</b>` + "\r\n", "URL:" + m.URLs[0] + link + "\r\n",
		at.UTC().Format("DTSTART:20060102T150400Z\r\n"), "BEGIN:VALARM\r\n", "TRIGGER:-PT10M\r\n",
	} {
		if !strings.Contains(unfolded, want) {
			p.t.Errorf("the calendar's file lacks %q:\n%s", want, unfolded)
		}
	}
}

// previews reads the room's page as a messenger does, and looks at the picture.
func previews(t *testing.T, m *e2e.Mesh, link, title, state string) {
	t.Helper()
	tag := regexp.MustCompile(`<meta (?:property|name)="([^"]*)" content="([^"]*)" />`)
	var said map[string]string
	e2e.Until(t, "the preview says "+state, func() bool {
		said = map[string]string{}
		for _, f := range tag.FindAllStringSubmatch(string(fetched(t, m.URLs[0]+link)), -1) {
			said[f[1]] = f[2]
		}
		return strings.HasPrefix(said["og:description"], state)
	})
	if want := `Tides; &#34;salt&#34;, &lt;b&gt;sand&lt;/b&gt;`; said["og:title"] != want || said["twitter:title"] != want || said["og:url"] != m.URLs[0]+link {
		t.Errorf("tags %v, want the title %s", said, want)
	}
	if !strings.Contains(said["og:description"], "Hosted by \u2068Ada\u2069") {
		t.Errorf("the description %q does not name the host", said["og:description"])
	}
	if !strings.HasPrefix(said["og:image"], m.URLs[0]+link+"/card.png") {
		t.Fatalf("the picture is at %q", said["og:image"])
	}
	b := fetched(t, said["og:image"])
	c, err := png.DecodeConfig(bytes.NewReader(b))
	if err != nil || (image.Point{X: c.Width, Y: c.Height}) != (image.Point{X: 1200, Y: 630}) || len(b) > 100_000 {
		t.Errorf("the picture has %d × %d pixels in %d bytes (%v)", c.Width, c.Height, len(b), err)
	}
	if err := os.WriteFile(filepath.Join(e2e.Artefacts(t), "preview-"+strings.Fields(state)[0]+".png"), b, 0o644); err != nil {
		t.Error(err)
	}
}

func fetched(t *testing.T, url string) []byte {
	t.Helper()
	a, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer a.Body.Close()
	b, err := io.ReadAll(a.Body)
	if err != nil || a.StatusCode != http.StatusOK {
		t.Fatalf("%s: %d %v", url, a.StatusCode, err)
	}
	return b
}

// run evaluates an expression, which must be true.
func (p *page) run(expression string) {
	p.t.Helper()
	if ok, err := chromedp.Run(p.ctx, chromedp.Evaluate[bool](expression)); err != nil || !ok {
		p.t.Fatalf("%s: not true: %s (%v)", p.who, expression, err)
	}
}

// hasALockScreen reads what the system is told to show, and presses its buttons.
func (p *page) hasALockScreen(title string) {
	p.t.Helper()
	p.run(fmt.Sprintf(`(m => m.metadata.title === %q && m.metadata.artist === "Ada" && m.metadata.artwork.length > 0 && m.playbackState === "playing")(navigator.mediaSession)`, title))
	p.run(`["seekto", "seekbackward", "seekforward", "nexttrack"].every(a => !window.testSystem.actions[a])`) // live sound has none of them
	p.run(`(window.testSystem.actions.pause(), true)`)
	p.until("has paused", `navigator.mediaSession.playbackState === "paused" && `+phase("preview"), e2e.Patience)
	p.hearsNothing()
	p.run(`(window.testSystem.actions.play(), true)`)
	p.hears(adasVoice, true)
	p.run(`navigator.mediaSession.playbackState === "playing"`)
}

// turnsAdaDown makes her silent for oneself alone, and back.
func (p *page) turnsAdaDown() {
	p.t.Helper()
	slide := func(to string) {
		p.t.Helper()
		p.press("Ada, Host")
		p.until("has the volume slider", `document.querySelector("dialog input[type=range]") !== null`, e2e.Patience)
		p.run(fmt.Sprintf(`(i => { i.value = %q; i.dispatchEvent(new Event("input", {bubbles: true})); return true })(document.querySelector("dialog input[type=range]"))`, to))
		if to == "0" {
			p.look("loudness")
		}
		p.closes()
	}
	slide("0")
	p.hearsNothing()
	slide("100")
	p.hears(adasVoice, true)
}

// isAskedWhy: the other asks with a line about what, gets on stage, chooses a loudspeaker, and keeps the screen on.
func (p *page) isAskedWhy(asks *page) {
	p.t.Helper()
	asks.menu("Ask to speak with a note")
	asks.fill("What would you like to say?", "About neap tides")
	asks.look("ask-why")
	asks.clickOn(`//dialog//button[contains(., "Ask to speak")]`)
	p.until("reads why", `document.querySelector(".request")?.textContent.includes("About neap tides")`, e2e.Patience)
	p.press("Approve Bob")
	asks.press("Turn on microphone")
	asks.until("keeps the screen on", `window.testSystem.asked > 0 && window.testSystem.awake === 1`, e2e.Patience)
	asks.press("Unmute")
	asks.until("tells the system that the microphone is open", `window.testSystem.microphone === true`, e2e.Patience)
	p.hears(bobsVoice, true)
	asks.press("Microphone settings")
	asks.until("is offered loudspeakers", `[...document.querySelectorAll("label")].find(l => l.textContent.includes("Output device"))?.querySelectorAll("option").length > 1`, e2e.Patience)
	asks.run(`(s => { s.selectedIndex = s.options.length - 1; s.dispatchEvent(new Event("change", {bubbles: true})); window.testSpeaker = s.value; return s.value !== "" })(
		[...document.querySelectorAll("label")].find(l => l.textContent.includes("Output device")).querySelector("select"))`)
	asks.until("plays through that one",
		`(e => e.length > 0 && e.every(a => a.sinkId === window.testSpeaker))([...document.querySelectorAll("audio:not(.sound-check audio)")])`, e2e.Patience)
	asks.press("Done")
	asks.hears(adasVoice, true)
}

// showsFloats: a reaction rises for who may see motion, and is only counted for who wants none.
func (p *page) showsFloats(reacts, moving *page) {
	p.t.Helper()
	moving.emulate(map[string]string{"prefers-color-scheme": "light"})
	for _, each := range []*page{p, moving} {
		each.run(`(() => { window.testAir = []; new MutationObserver(() => { for (const e of document.querySelectorAll(".float")) {
			const s = getComputedStyle(e); window.testAir.push(s.display === "none" ? "unseen" : s.animationName); } }).observe(document.querySelector(".floats"), {childList: true, subtree: true}); return true })()`)
	}
	reacts.press("React")
	reacts.press("Applause")
	moving.until("sees it float", `window.testAir.includes("float") && !window.testAir.includes("unseen")`, e2e.Patience)
	moving.until("sees whose it is", `document.querySelector(".tally")?.textContent.includes("Bob")`, e2e.Patience)
	moving.picture("floating")
	p.until("sees it counted, and nothing move", `window.testAir.length > 0 && window.testAir.every(a => a === "unseen")`, e2e.Patience)
	moving.show(phone, "light")
}

// mutesAll silences everybody of a lower role; each may open their own microphone again.
func (p *page) mutesAll(other *page) {
	p.t.Helper()
	p.press("More")
	p.press("Mute everyone")
	p.sees("Everyone with a lower role was muted.")
	other.sees("You were muted by a host.")
	p.hearsNothing()
	other.press("Unmute")
	p.hears(bobsVoice, true)
}

// seesWhoTalked: the room's home reports twice a minute, so it is the last thing to be looked at.
func (p *page) seesWhoTalked() {
	p.t.Helper()
	p.menu("Talk time")
	p.until("sees both who talked", `document.querySelectorAll(".talk li").length === 2`, time.Minute)
	p.run(`Math.abs([...document.querySelectorAll(".talk progress")].reduce((sum, e) => sum + e.value, 0) - 1) < 0.01`)
	p.look("talk-time")
	p.closes()
}

// greetsNewcomers: the host sees how many have come, says again what the room is about, and the count begins anew.
func (p *page) greetsNewcomers(others ...*page) {
	p.t.Helper()
	p.menu("Room settings")
	p.sees("people joined since the last introduction.")
	p.look("newcomers")
	p.press("Reintroduce the room")
	for _, o := range others {
		o.sees("This room is about:")
	}
	p.menu("Room settings")
	p.until("has nobody new", `!document.body.innerText.includes("joined since the last introduction")`, e2e.Patience)
	p.closes()
}

// linkForSpeakers makes the room's link for speakers, and copies it.
func (p *page) linkForSpeakers() string {
	p.t.Helper()
	const shown = `[...document.querySelectorAll(".share-link .link-text")].map(e => e.textContent).find(t => t.includes("#speak=")) ?? ""`
	p.press("Share")
	p.press("Create speaker link")
	p.until("sees the link", `(`+shown+`) !== ""`, e2e.Patience)
	p.look("share-speakers")
	link, err := chromedp.Run(p.ctx, chromedp.Evaluate[string](shown))
	if err != nil {
		p.t.Fatal(err)
	}
	p.closes()
	return link
}

// handsOutALink makes a link for speakers: who comes by it is invited, and only if they want to; taken back, it is worth nothing.
func (p *page) handsOutALink(m *e2e.Mesh, comes *page) {
	p.t.Helper()
	link := p.linkForSpeakers()
	if !strings.HasPrefix(link, m.URLs[0]+"/r/") {
		p.t.Fatalf("the link for speakers is %q", link)
	}
	link = strings.Replace(link, m.URLs[0], m.URLs[0], 1)
	for _, good := range []bool{true, false} {
		comes.open("about:blank") // only the fragment differs: it would not be loaded anew
		comes.open(link)
		comes.press("Join as speaker")
		if good {
			comes.sees("Unmute")
			comes.run(`!location.href.includes("speak=")`)
			comes.press("More")
			comes.press("Stop speaking")
			comes.sees("Ask to speak")
			p.press("Share")
			p.press("Revoke speaker link")
			p.sees("Create speaker link")
			p.closes()
			continue
		}
		comes.sees("This speaker link is no longer valid.")
		comes.doesNotSee("invited you")
	}
	comes.hears(adasVoice, false)
	p.menu("Moderation log")
	for _, words := range []string{"created a speaker link", "Cyd joined with the speaker link", "revoked the speaker link"} {
		p.sees(words)
	}
	p.look("record-of-links")
	p.closes()
}

// forcedColours looks at both sides as somebody does whose system has colours of its own: who speaks is still marked.
func (p *page) forcedColours(other *page) {
	p.t.Helper()
	for _, each := range []*page{p, other} {
		each.emulate(map[string]string{"forced-colors": "active", "prefers-reduced-motion": "reduce"})
		each.until("sees who speaks in forced colours", `[...document.querySelectorAll("[data-speaking=true] .ring")].some(e => { const s = getComputedStyle(e, "::before"); return parseFloat(s.borderTopWidth) > 0 || parseFloat(s.outlineWidth) > 0 })`, e2e.Patience)
		each.picture("forced-colours-" + strings.ToLower(each.who))
		each.show(phone, "light")
	}
}

// emulate gives the page these media features and no other.
func (p *page) emulate(features map[string]string) {
	p.t.Helper()
	params := emulation.SetEmulatedMediaParams{}
	for name, value := range features {
		params.Features = append(params.Features, &emulation.MediaFeature{Name: name, Value: value})
	}
	err := chromedp.Do(p.ctx, chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		_, err := chromedp.Call(ctx, emulation.SetEmulatedMedia, params)
		return err
	}))
	if err != nil {
		p.t.Fatalf("%s: emulate %v: %v", p.who, features, err)
	}
}

// closes shuts the sheet with the keyboard; notes have a button of that name too.
func (p *page) closes() {
	p.t.Helper()
	p.until("has a dialog before them", `document.querySelector("dialog[open]") !== null`, e2e.Patience)
	p.key(kb.Escape)
	p.until("has no dialog before them", `document.querySelector("dialog[open]") === null`, e2e.Patience)
}
