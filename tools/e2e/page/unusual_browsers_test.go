package page

import (
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"rotunda/tools/e2e"
)

var oldestScript struct {
	sync.Once
	text []byte
	err  error
}

// oldestBrowser returns a page script that deletes every API that one of the oldest supported browsers lacks, except for the one that click uses.
func oldestBrowser(t *testing.T) string {
	t.Helper()
	oldestScript.Do(func() {
		oldestScript.text, oldestScript.err = exec.Command("node", filepath.Join(e2e.Root(t), "client", "web", "browsers.mjs"), "--remove").Output()
	})
	if oldestScript.err != nil {
		t.Fatalf("list the newer APIs: %v", oldestScript.err)
	}
	return fmt.Sprintf(`(scroll => { %s; Element.prototype.scrollIntoViewIfNeeded = scroll })(Element.prototype.scrollIntoViewIfNeeded)`, oldestScript.text)
}

// withoutOpus is a page script for a browser that plays no Opus files, like Safari 16.
const withoutOpus = `(can => HTMLMediaElement.prototype.canPlayType = function (type) { return /opus/i.test(type) ? "" : can.call(this, type) })
	(HTMLMediaElement.prototype.canPlayType);`

// A user whose app refuses the microphone learns so before they queue, and continues as the same user in a browser.
func TestPageInAWebView(t *testing.T) {
	node := sharedNode(t).URLs[0]
	ada := e2e.NewCaller(t, node, "Ada")
	room := ada.Room("From an app")
	app, browser := openBrowser(t, "the app", bobsVoice.record(t)), openBrowser(t, "the browser", bobsVoice.record(t))
	app.first(`Object.defineProperty(navigator, "userAgent", {value: navigator.userAgent + " Instagram 330.0"});
		navigator.mediaDevices.getUserMedia = () => Promise.reject(new DOMException("", "NotAllowedError"))`)
	app.open(node + "/r/" + room)
	app.fill("Your name", "Bob")
	app.press("Start listening")
	app.press("Ask to speak")
	app.sees("This app does not allow the microphone.")
	app.sees("The link signs you in there.")
	app.screen("other-browser")
	var view struct{ Requests map[string]any }
	if ada.Call("GET", "/v1/rooms/"+room, "", http.StatusOK, &view); len(view.Requests) > 0 {
		t.Errorf("the queue has %v", view.Requests)
	}
	link, err := chromedp.Run(app.ctx, chromedp.Evaluate[string](`document.querySelector("dialog input").value`))
	if err != nil {
		t.Fatal(err)
	}
	browser.open(link)
	browser.press("Sign in")
	browser.press("Start listening")
	browser.press("Ask to speak")
	browser.sees("You are next")
	if ada.Call("GET", "/v1/rooms/"+room, "", http.StatusOK, &view); view.Requests[app.storedGuest(node).User] == nil {
		t.Errorf("the queue has %v, want the app's user", view.Requests)
	}
}

// An iPhone without Opus files hears the room and an MP3 replay. In Lockdown Mode, it can play only the replay.
func TestPageOnAnOldIPhone(t *testing.T) {
	mesh := sharedNode(t)
	ada, room := roomWithTone(t, mesh, "On a phone")
	path, link := "/v1/rooms/"+room, mesh.URLs[0]+"/r/"+room
	ada.Call("POST", path+"/recording", "", http.StatusOK, nil)
	ada.Call("PATCH", path+"/recording", `{"access":"link"}`, http.StatusOK, nil)
	bob := openPhone(t, "Bob", iPhone)
	bob.first(withoutOpus)
	bob.open(link)
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.hearsTone(true)
	bob.press("Ada, Host")
	bob.sees("Report")
	bob.doesNotSee("Volume")
	bob.closes()

	// Lockdown Mode also removes WebRTC, and an older system lacks more.
	cyd := openBrowser(t, "Cyd", bobsVoice.record(t))
	cyd.first(withoutOpus + `delete window.RTCPeerConnection; CSS.supports = () => false`)
	cyd.open(link)
	cyd.sees("This browser cannot play live rooms.")
	cyd.sees("Your browser is out of date")
	cyd.doesNotSee("Start listening")
	cyd.picture("cannot-play")

	e2e.Until(t, "a few seconds are recorded", func() bool { return len(recordedSpeakers(t, mesh, 48_000, 1)) > 0 })
	ada.Call("POST", path+"/end", "", http.StatusOK, nil)
	bob.clickOn(`//button[@aria-label="Play"]`)
	bob.hearsTone(false)
	bob.run(`document.querySelector(".replay-main audio").src.includes(".mp3") && !document.querySelector(".replay-volume input")`)

	// An embedded passage of the replay stops at its end, and returns to its start.
	var index struct{ Began time.Time }
	ada.Call("GET", path+"/recording", "", http.StatusOK, &index)
	from := index.Began.Unix() + 2
	cyd.open(fmt.Sprintf("%s/embed/%s?t=%d&end=%d", mesh.URLs[0], room, from, from+1))
	cyd.sees("Passage")
	const atStart = `(a => a.paused && a.currentTime > 1 && a.currentTime <= 2)(document.querySelector("audio"))`
	cyd.until("is at the start of the passage", atStart, e2e.Patience)
	cyd.clickOn(`//h1`)
	cyd.run(`(a => (a.play(), !a.paused))(document.querySelector("audio"))`)
	cyd.until("has played the passage", atStart, e2e.Patience)
}
