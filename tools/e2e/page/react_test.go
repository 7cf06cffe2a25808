package page

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"rotunda/control/auth/token"
	"rotunda/tools/e2e"
)

// TestPageReactExample installs the client from a node into a copy of examples/react. It lints, type-checks and builds the
// app, tests the hooks, and runs the app under StrictMode with Chromium and Firefox each as the host and as a listener.
func TestPageReactExample(t *testing.T) {
	expect(t, "404")
	mesh := sharedNode(t)
	ada := e2e.NewCaller(t, mesh.URLs[0], "Ada")
	first, second := mesh.URLs[0]+"/r/"+ada.Room("First"), mesh.URLs[0]+"/r/"+ada.Room("Second")

	project := installReactExample(t, mesh.URLs[0])
	project.run("npm", "run", "lint")
	project.addFixtures(second)
	project.run("npm", "run", "build")
	if got, want := strings.TrimSpace(project.run("node", "server.mjs")), "<p>null null preview 0 0 0</p>"; got != want {
		t.Errorf("server-side rendering printed %q, want %q", got, want)
	}
	site := project.serve()

	browser := openBrowser(t, "Chromium", adasVoice.record(t))
	browser.open(site + "/hooks.html")
	browser.until("has loaded the tests", `"testHooks" in window`, e2e.Patience)
	browser.run(reactFixture(t, "resources.js"))
	browser.run(fmt.Sprintf(`testHooks({first: %q, second: %q, host: %q, other: %q}), true`, first, second, ada.Token, e2e.NewCaller(t, mesh.URLs[0], "Bob").Token))
	browser.until("has tested the hooks", `"testResult" in window`, 3*e2e.Patience)
	if result, err := chromedp.Run(browser.ctx, chromedp.Evaluate[string](`testResult`)); result != "ok" {
		t.Fatalf("the tests of the hooks: %s (%v)", result, err)
	}
	browser.run(`testGuide(), true`)
	browser.sees("Second")
	browser.press("Listen")
	browser.sees("live")

	chromium, firefox := chromiumUser(browser), firefoxUser(startFirefox(t, site, "FIREFOX_MOCK_OUTPUT=1")) // the level meter needs Web Audio
	playReactRoom(t, mesh, site, chromium, firefox)
	playReactRoom(t, mesh, site, firefox, chromium)
	for line := range strings.Lines(browser.errors.String()) {
		if !strings.Contains(line, "Failed to load resource") { // React reports misuse of its API as console errors
			t.Errorf("Chromium's console has an error: %s", line)
		}
	}

	chromium.fill("link", mesh.URLs[0]+"/r/nosuchroom12")
	chromium.press("Join")
	chromium.sees("The room does not exist")
	chromium.shoot("error")
}

// playReactRoom runs a room from start to end.
func playReactRoom(t *testing.T, m *e2e.Mesh, site string, host, listener appUser) {
	ada := e2e.NewCaller(t, m.URLs[0], "Ada")
	room := ada.Room("Tides of the Atlantic")
	host.join(site, m.URLs[0]+"/r/"+room+"#token="+ada.Token, "")
	listener.join(site, m.URLs[0]+"/r/"+room, "Grace")
	host.sees("Nobody is waiting to speak.")
	listener.press("Listen")
	host.unmutes()
	host.isHeardBy(listener)
	listener.until("shows that the host speaks", `document.querySelector("[data-speaking=true] bdi")?.textContent === "Ada"`)
	listener.until("shows the connection's quality", `/(Good|Poor) connection/.test(document.querySelector("header").innerText)`)
	host.changesDevices()
	host.isHeardBy(listener)

	e2e.NewCaller(t, m.URLs[0], "Dan").Call("POST", "/v1/rooms/"+room+"/requests", "{}", http.StatusOK, nil)
	host.press("Deny")
	host.sees("Nobody is waiting to speak.")
	bot := &e2e.Caller{T: t, URL: m.URLs[0], Token: m.Mint(t, token.Claims{User: "scribe", Name: "Scribe", Bot: true, Expires: time.Now().Add(time.Hour)})}
	bot.Call("POST", "/v1/rooms/"+room+"/requests", "{}", http.StatusOK, nil)
	host.press("Approve")
	listener.until("shows the bot's badge", `[...document.querySelectorAll(".badge")].map((e) => e.closest("li").dataset.user).join() === "scribe"`)
	host.sees("Nobody is waiting to speak.")

	// A reaction is shown for only two seconds and may be lost, so the listener repeats it until the host has seen one.
	host.run(`new MutationObserver(() => (window.testApplause ||= !!document.querySelector("[aria-label=Applause] .count"))).observe(document.body, {childList: true, subtree: true}), true`)
	listener.run(`(e => (e.click(), window.testApplauding = setInterval(() => e.click(), 1000), true))(document.querySelector("[aria-label=Applause]"))`)
	host.until("sees the applause", `window.testApplause === true`)
	listener.run(`clearInterval(testApplauding), true`)

	host.press("Start recording")
	listener.sees("This room is being recorded.")
	listener.fill("note", "The tides in Brest")
	listener.shoot("listener")
	listener.press("Ask to speak")
	listener.sees("Waiting for the host")
	host.sees("The tides in Brest")
	host.shoot("host")
	host.press("Approve")
	listener.press("Include my voice")
	listener.sees("Your voice is included.")
	host.mutes()
	listener.until("shows that the host is muted", `document.querySelector("[data-user]").dataset.muted === "true"`)
	listener.unmutes()
	listener.isHeardBy(host)
	listener.shoot("speaker")

	listener.press("Leave")
	listener.until("has nothing open", `testOpen().length === 0`)
	host.press("End room")
	host.press("End for everyone")
	host.sees("This room has ended")
	host.press("Back")
	host.until("has nothing open", `testOpen().length === 0`)
}

// join opens the app and submits its form. The form has no name field for a link with a token.
func (u appUser) join(site, link, name string) {
	u.t.Helper()
	u.open(site)
	u.fill("link", link)
	if name != "" {
		u.fill("name", name)
		u.shoot("join")
	}
	u.run(reactFixture(u.t, "resources.js"))
	u.press("Join")
	u.sees("On stage")
	u.until("has connected twice under StrictMode and closed the first room", `testOpened("room") === 2 && testOpen().sort().join() === "feed,room"`)
}

// unmutes presses Unmute, and does so again until mutes is called. The room mutes a speaker who reconnects, for example
// after the machine has stalled.
func (u appUser) unmutes() {
	u.t.Helper()
	u.until("is on stage", `document.querySelector("meter") !== null`)
	u.run(`(unmute => (unmute(), window.testUnmuting = setInterval(unmute, 3000), true))(
		() => [...document.querySelectorAll("button")].find((e) => e.textContent === "Unmute")?.click())`)
	u.until("is unmuted", `document.querySelector("button.live") !== null`)
}

func (u appUser) mutes() {
	u.t.Helper()
	u.run(`clearInterval(testUnmuting), true`)
	u.until("is muted", `(e => (e?.click(), !e))(document.querySelector("button.live"))`)
}

// isHeardBy waits until the other user hears audio and the user's level meter has moved.
func (u appUser) isHeardBy(other appUser) {
	u.t.Helper()
	e2e.Until(u.t, "the other user hears audio", other.audible)
	u.until("has a meter that moved", `document.querySelector("meter").value > 0.1`)
}

// changesDevices selects the last microphone and the last output in the lists, and waits until only those are in use.
func (u appUser) changesDevices() {
	u.t.Helper()
	for _, device := range []struct{ name, inUse string }{
		{"microphone", `testMicrophones.filter(({track}) => track.readyState === "live").map(({constraints}) => constraints.audio.deviceId?.exact)`},
		{"output", `[...document.querySelectorAll("audio")].filter((e) => e.srcObject).map((e) => e.sinkId)`},
	} {
		picker := fmt.Sprintf(`document.querySelector("select[name=%s]")`, device.name)
		u.until("offers another "+device.name, picker+`?.options.length > 1`)
		u.run(`(e => (window.testDevice = e.value = [...e.options].at(-1).value, e.dispatchEvent(new Event("change", {bubbles: true}))))(` + picker + `)`)
		u.until("uses the selected "+device.name, fmt.Sprintf(`[...new Set(%s)].join() === testDevice && %s.value === testDevice`, device.inUse, picker))
	}
}
