package page

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"rotunda/tools/e2e"
)

// blockStorage is a page script that denies storage as a browser does that blocks all cookies.
const blockStorage = `(() => {
	const deny = () => { throw new DOMException("Access is denied", "SecurityError"); };
	for (const name of ["localStorage", "sessionStorage", "indexedDB", "caches"]) Object.defineProperty(window, name, { get: deny });
	Object.defineProperty(navigator, "serviceWorker", { get: deny });
	if (navigator.locks) navigator.locks.request = async () => deny();
	window.BroadcastChannel = function () { deny(); };
	const send = window.fetch;
	window.fetch = (url, init) => send(url, { ...init, credentials: "omit" });
})()`

// A host without storage schedules a room, returns with her link, and visits the other screens. An exception fails the test.
func TestPageWithoutStorage(t *testing.T) {
	node := sharedNode(t).URLs[0]
	ada := openBrowser(t, "Ada", adasVoice.record(t))
	ada.first(blockStorage)
	e2e.NewCaller(t, node, "Cyd").Room("Radios") // an empty lobby has no tabs
	ada.open(node + "/?raw")
	for _, tab := range []string{"Following", "Replays", "Your rooms", "Start a room"} {
		ada.press(tab)
	}
	ada.fill("Room title", "Tides")
	ada.fill("Your name", "Ada")
	ada.click(`//label[normalize-space(.)="Later"]//input`, "Later")
	ada.sees("This browser does not store data")
	ada.look("no-storage-form")
	ada.press("Schedule room")
	ada.sees("Your host link")
	ada.look("no-storage-link")
	link, err := chromedp.Run(ada.ctx, chromedp.Evaluate[string](`document.querySelector(".return-link input").value`))
	if err != nil {
		t.Fatal(err)
	}
	link = strings.Replace(link, "#", "?raw#", 1)

	ada.open("about:blank")
	ada.open(link)
	ada.press("Start room")
	ada.press("Start now")
	ada.until("is in her room", phase("live"), e2e.Patience)
	ada.speaksUp()
	ada.menu("Start recording")
	for _, entry := range []string{"Edit room", "Turns", "Set up captions", "Interpretation", "Participants", "Moderation log", "Your profile", "Can’t hear?"} {
		ada.menu(entry)
		ada.closes()
	}
	for _, sheet := range []string{"Share", "Microphone settings"} {
		ada.press(sheet)
		ada.closes()
	}

	bob, room := openBrowser(t, "Bob", bobsVoice.record(t)), roomOf(ada)
	bob.first(blockStorage)
	bob.open(node + "/embed/" + room)
	bob.press("Listen")
	bob.hears(adasVoice, true)
	bob.open(node + "/r/" + room + "?raw")
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.hears(adasVoice, true)
	bob.press("Ask to speak")
	bob.sees("You are next")

	ada.menu("End room")
	ada.press("End for everyone")
	ada.sharesByLink()
	ada.press("Manage")
	ada.sees("Separate tracks")
	bob.replay(node + "/r/" + room)
	bob.hears(adasVoice, true)
	bob.clickOn(`//a[starts-with(@href, "/u/")]`)
	bob.until("sees the host's page", `document.querySelector("h1")?.textContent === "Ada"`, e2e.Patience)
	bob.open(node + "/console")
	bob.sees("Sign in")
}

// Firefox throws in more places than Chromium when it blocks all cookies.
func TestFirefoxWithoutCookies(t *testing.T) {
	node := e2e.StartMeshOf(t, e2e.BuiltBinary(t), e2e.Regions[:1]).URLs[0]
	ada := e2e.NewCaller(t, node, "Ada")
	room := ada.Room("For foxes")
	e2e.Terminal(t, "speak", node+"/r/"+room, "--token", ada.Token, "--tone", "440", "--duration", "5m")
	fay := startFirefox(t, node+"/r/"+room, "FIREFOX_NO_COOKIES=1")
	for path, want := range map[string]string{"/": "For foxes", "/u/" + ada.User: "For foxes", "/embed/" + room: "Listen"} {
		fay.do("visit " + node + path)
		fay.until("shows "+path, func(s firefoxState) bool { return strings.Contains(s.Text, want) && !strings.Contains(s.Text, "HTTPS") })
	}
	fay.do("holds (() => { try { localStorage } catch { return true } })()")
	fay.do("open")
	fay.until("plays Ada", func(s firefoxState) bool { return s.Phase == "live" && s.Level > loud })
}
