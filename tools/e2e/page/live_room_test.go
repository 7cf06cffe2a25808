package page

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"rotunda/tools/e2e"
)

// A user whose microphone connects slowly is unmuted when their turn starts, and is not told that a host muted them.
func TestPageTurnOnSlowDevice(t *testing.T) {
	mesh := sharedNode(t)
	ada := e2e.NewCaller(t, mesh.URLs[0], "Ada")
	var room struct{ ID string }
	ada.Call("POST", "/v1/rooms", `{"title":"Open microphone", "mode":"rotation", "policy":{"turnSeconds":600}}`, http.StatusCreated, &room)
	bob := openBrowser(t, "Bob", bobsVoice.record(t))
	bob.first(`const send = window.fetch;
		window.fetch = async (...request) => {
			if (/\/whip($|\?)/.test(String(request[0]))) await new Promise((done) => window.testHeld ? done() : (window.testHeld = done));
			return send(...request);
		}`)
	bob.open(mesh.URLs[0] + "/r/" + room.ID + "?raw")
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.until("sees the mode", `document.querySelector(".chip.mode")?.textContent === "Turns"`, e2e.Patience)
	bob.sees("Your microphone turns on when your turn begins.")
	bob.screen("turns-rule")
	bob.press("Ask to speak")
	bob.sees("Your turn:")
	bob.until("is about to connect the microphone", `window.testHeld !== undefined`, e2e.Patience)
	// An early unmute request would have been sent by now, and be applied before this command.
	ada.Call("PATCH", "/v1/rooms/"+room.ID, `{"title":"Open stage"}`, http.StatusOK, nil)
	bob.sees("Open stage")
	bob.run(tile("Bob", "muted", "true"))
	bob.run(`(window.testHeld(), true)`)
	bob.sees("You are live")
	bob.doesNotSee("muted by a host")

	// He asks again while the room has no turns, so the next turn needs his tap.
	ada.Call("PATCH", "/v1/rooms/"+room.ID, `{"mode":"discussion"}`, http.StatusOK, nil)
	bob.press("More")
	bob.press("Stop speaking")
	bob.press("Ask to speak")
	bob.sees("Your hand is raised.")
	ada.Call("PATCH", "/v1/rooms/"+room.ID, `{"mode":"rotation"}`, http.StatusOK, nil)
	bob.sees("Your turn:")
	bob.sees("Start speaking")
	bob.run(tile("Bob", "muted", "true"))
	bob.screen("turns-needs-a-tap")
	bob.press("Start speaking")
	bob.sees("You are live")
}

// A host on a phone sees the stage while recording, a pin and turns are on, and finds each action where it is expected.
func TestPageHostOnPhone(t *testing.T) {
	mesh := sharedNode(t)
	ada := &layoutChecker{page: openBrowser(t, "Ada", adasVoice.record(t))}
	link := ada.opensRoom(mesh.URLs[0], "An evening with old radios and their voices")
	path := "/v1/rooms/" + strings.TrimPrefix(link, "/r/")
	api := &e2e.Caller{T: t, URL: mesh.URLs[0], Token: ada.identity().Token}
	zoe := e2e.NewCaller(t, mesh.URLs[0], "Zoë Wolfeschlegelsteinhausen")
	e2e.Terminal(t, "listen", mesh.URLs[0]+link, "--token", zoe.Token, "--duration", "10m")
	ada.speaksUp()
	api.Call("PATCH", path, `{"mode":"qa", "description":"Valves, crystal sets and the voices that came out of them.", "tags":["radio"]}`, http.StatusOK, nil)
	api.Call("POST", path+"/pins", `{"url":"https://example.org/valves", "note":"The valve table"}`, http.StatusOK, nil)
	ada.press("More")
	ada.press("Start recording")
	e2e.Until(t, "enough audio is recorded", func() bool { return len(recordedSpeakers(t, mesh, 24_000, 1)) > 0 })
	ada.menu("Turns")
	ada.choose("Turn length", "600")
	ada.run(`document.querySelector("dialog select").selectedOptions[0].text === "10 minutes"`)
	ada.press("Start turns")
	zoe.Call("POST", path+"/requests", "{}", http.StatusOK, nil)
	ada.sees("+1 min")
	ada.sees("Questions")
	ada.sees("REC")

	zoe.Call("POST", path+"/pins", `{"url":"https://museum.example.org/sets", "note":"My collection of crystal sets from the twenties"}`, http.StatusOK, nil)
	ada.until("has the link in the queue", `document.querySelector(".queue .proposal")?.innerText.includes("from the twenties") && document.querySelectorAll(".pin").length === 1`, e2e.Patience)
	ada.show(size{"", 320, 400}, "light")
	ada.run(`(scrollTo(0, 0), true)`)
	ada.until("is pointed to the queue", `document.querySelector(".to-queue")?.innerText.includes("Suggested links")`, e2e.Patience)
	for _, s := range []size{{"", 320, 568}, phone} {
		ada.show(s, "light")
		ada.run(`(scrollTo(0, 0), true)`)
		ada.until("sees the first face", inView(".person .avatar", `document.querySelector(".dock").getBoundingClientRect().top`), e2e.Patience)
		ada.run(`document.querySelector(".chips").offsetHeight <= 88`) // two rows
	}
	ada.run(`(name => { const word = new Range(), text = document.createTreeWalker(name, NodeFilter.SHOW_TEXT).nextNode(); word.setStart(text, text.data.indexOf("W")); word.setEnd(text, text.length);
		return new Set([...word.getClientRects()].map((r) => r.top)).size === 1 })([...document.querySelectorAll(".person-name bdi")].at(-1))`)
	ada.screen("live-host")
	ada.check("host with recording, links and turns")

	ada.checkMenuAndNotices(api, path)
	ada.press("REC: Recording")
	ada.sees("Not recorded: Zoë")
	ada.screen("live-recording")
	ada.checkDialog("recording")
	ada.closes()

	listenFromStart(t, mesh, link)
	zoe.Call("POST", path+"/reactions", `{"emoji":"👏"}`, http.StatusAccepted, nil)
	ada.press("Leave")
	ada.sees("Leave the room?")
	ada.screen("live-leave")
	ada.checkDialog("leave")
	ada.press("Stay")
	ada.until("is still in the room", phase("live"), e2e.Patience)
	ada.press("Pin for everyone")
	ada.until("has pinned the link", `document.querySelectorAll(".pin").length === 2`, e2e.Patience)
	ada.press("Leave")
	ada.press("End room")
	ada.press("End for everyone")
	ada.until("sees the totals", `[...document.querySelectorAll(".totals dd")].map((e) => e.textContent).join() === "3,1,1"`, e2e.Patience)
	ada.screen("live-summary")
}

// inView returns an expression that is true if the first element that matches selector ends above the given y coordinate.
func inView(selector, limit string) string {
	return fmt.Sprintf(`document.querySelector(%q)?.getBoundingClientRect().bottom <= %s`, selector, limit)
}

// checkMenuAndNotices checks the host's menu, and that a notice appears once and does not cover the title.
func (l *layoutChecker) checkMenuAndNotices(host *e2e.Caller, path string) {
	l.t.Helper()
	l.press("More")
	l.until("sees End room without scrolling", inView("dialog .end-room", "innerHeight"), e2e.Patience)
	l.run(`document.querySelector("dialog .plain").closest(".host-actions") !== null && [...document.querySelectorAll(".host-actions button")].every((b) => b.querySelector("svg"))`)
	l.doesNotSee("Report this room")
	l.screen("live-menu")
	// A notice lasts only a few seconds, so the page records what it shows.
	l.run(`(window.testNotices = [], setInterval(() => {
		const shown = [...document.querySelectorAll(".note")].filter((e) => e.checkVisibility() && e.textContent.includes("This room is about"));
		if (shown.length > 0) testNotices.push({ n: shown.length, dialog: shown[0].closest("dialog") !== null, top: shown[0].getBoundingClientRect().top });
	}, 50), true)`)
	host.Call("POST", path+"/refresh", "", http.StatusOK, nil)
	l.until("sees the notice in the menu", `testNotices.some((e) => e.dialog)`, e2e.Patience)
	l.closes()
	host.Call("POST", path+"/refresh", "", http.StatusOK, nil)
	l.until("sees the notice in the room", `testNotices.some((e) => !e.dialog)`, e2e.Patience)
	l.run(`testNotices.every((e) => e.n === 1 && (e.dialog || e.top > innerHeight / 2))`)
}

// listenFromStart has a late listener play a recorded room from its start, pause, and return to live.
func listenFromStart(t *testing.T, mesh *e2e.Mesh, link string) {
	t.Helper()
	cyd := &layoutChecker{page: openBrowser(t, "Cyd", bobsVoice.record(t))}
	// The recording plays in real time, so that a slow test does not catch up before it presses the buttons.
	cyd.first(`Object.defineProperty(HTMLMediaElement.prototype, "playbackRate", { get: () => 1, set() {} })`)
	cyd.open(mesh.URLs[0] + link + "?raw")
	cyd.fill("Your name", "Cyd")
	cyd.press("Start listening")
	cyd.until("listens", phase("live"), e2e.Patience)
	cyd.press("REC")
	cyd.press("Listen from the start")
	const earlier = `document.querySelector("audio[src^=blob]")`
	cyd.until("plays the recording", earlier+`?.currentTime > 0`, e2e.Patience)
	cyd.press("Pause")
	cyd.until("has paused", earlier+`.paused`, e2e.Patience)
	cyd.until("sees how far behind she is", `/\d:\d\d.? behind live/.test(document.querySelector(".catch-up").innerText)`, e2e.Patience)
	cyd.screen("live-catching-up")
	cyd.check("catching up")
	cyd.press("Resume")
	cyd.until("has resumed", `!`+earlier+`.paused`, e2e.Patience)
	cyd.press("Skip to live")
	cyd.press("REC")
	cyd.sees("Listen from the start")
}
