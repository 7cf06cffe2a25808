package page

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"rotunda/tools/e2e"
)

// recordRequests keeps the arguments of every fetch in window.testRequests.
const recordRequests = `(() => {
	const send = window.fetch;
	window.testRequests = [];
	window.fetch = (url, init) => (testRequests.push([String(url), [...new Headers(init?.headers)], init?.body]), send(url, init));
})()`

// copiesRecoveryLink copies the link in the open dialog, and returns it.
func (p *page) copiesRecoveryLink() string {
	p.t.Helper()
	p.sees("It is shown only once.")
	p.run(`window.testCopied = "", navigator.clipboard.writeText = async (text) => { window.testCopied = text; }, true`)
	p.pressInDialog("Copy link")
	p.until("has copied the link", `!!window.testCopied`, e2e.Patience)
	link, err := chromedp.Run(p.ctx, chromedp.Evaluate[string](`window.testCopied`))
	if err != nil {
		p.t.Fatal(err)
	}
	return link
}

// A host saves a recovery link, returns in an empty browser, and signs out of all devices without losing her rooms.
func TestPageRecoveryLink(t *testing.T) {
	expect(t, "401", "403")
	url := sharedNode(t).URLs[0]
	ada, empty := openBrowser(t, "Ada", adasVoice.record(t)), openBrowser(t, "Empty", bobsVoice.record(t))
	room := ada.opensRoom(url, "Short waves")
	ada.speaksUp()
	host, path := ada.storedGuest(url), "/v1/rooms/"+strings.TrimPrefix(room, "/r/")
	host.Call("POST", path+"/recording", "", http.StatusOK, nil)
	bob := openBrowser(t, "Bob", bobsVoice.record(t))
	bob.open(url + room + "?raw")
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.hears(adasVoice, true)                       // an empty recording cannot be published from the page
	e2e.StartListener(t, url+room).AwaitPackets(200) // recording begins after a notice of 2 s
	host.Call("POST", path+"/end", "", http.StatusOK, nil)

	ada.open(url + "/?raw")
	ada.press("Start a room")
	ada.fill("Room title", "Tides")
	ada.click(`//label[normalize-space(.)="Later"]//input`, "Later")
	ada.press("Schedule room")
	ada.sees("Get a recovery link")
	ada.screen("recovery-offer")
	ada.press("No thanks")
	ada.until("no longer sees the offer", `!document.querySelector(".recovery-offer")`, e2e.Patience)

	ada.open(url + room)
	ada.publishes()
	ada.sees("Get a recovery link")
	ada.screen("recovery-published")
	ada.press("Get a recovery link")
	ada.sees("It is shown only once.")
	ada.screen("recovery-link")
	ada.closes() // she has not saved the link, so the offer remains
	ada.press("Get a recovery link")
	ada.sees("cannot be shown again")
	ada.screen("recovery-replace")
	ada.press("Replace link")
	link := ada.copiesRecoveryLink()
	ada.closes()
	ada.until("no longer sees the offer", `!document.querySelector(".recovery-offer")`, e2e.Patience)

	empty.first(recordRequests)
	empty.open(url + "/")
	empty.press("Your rooms")
	empty.sees("Open your recovery link")
	empty.screen("recovery-empty")
	empty.open(link + ").")
	empty.press("Sign in")
	empty.sees("You are signed in as Ada.")
	empty.sees("Past rooms")
	empty.sees("Tides")
	hasSecret := fmt.Sprintf(`(value) => JSON.stringify(value).includes(%q)`, link[strings.LastIndexByte(link, '.')+1:])
	empty.until("has sent the key once", `testRequests.filter(`+hasSecret+`).map(([url]) => url).join() === "/v1/guests/recovery/redeem"`, e2e.Patience)
	for _, p := range []*page{ada, empty} {
		p.until("keeps no copy", `![location.href, document.referrer, localStorage, sessionStorage].some(`+hasSecret+`)`, e2e.Patience)
	}
	empty.noErrors()

	empty.click(`//button[@class="who"]`, "the profile")
	empty.sees("Recovery link")
	empty.screen("recovery-profile")
	empty.press("Sign out")
	empty.press("Get a recovery link")
	empty.sees("cannot be shown again")
	empty.press("Back")
	empty.press("Sign out of all devices")
	empty.sees("Your old recovery link no longer works.")
	empty.screen("recovery-sign-out")
	next := empty.copiesRecoveryLink()
	empty.closes()
	empty.until("is signed out", `localStorage.getItem("rotunda.identity") === null`, e2e.Patience)
	empty.open(link)
	empty.press("Sign in")
	empty.sees("It has been replaced")
	empty.open(url + "/")
	empty.open(next)
	empty.press("Sign in")
	empty.sees("Past rooms")
}

// A listener follows a speaker and finds the room under Following. The speaker sees the count.
func TestPageFollowsASpeaker(t *testing.T) {
	url := sharedNode(t).URLs[0]
	ada := e2e.NewCaller(t, url, "Ada")
	bob, sam := openBrowser(t, "Bob", bobsVoice.record(t)), openBrowser(t, "Sam", adasVoice.record(t))
	bob.opensRoom(url, "Crystal sets")
	speaker := bob.storedGuest(url)
	speaker.Call("PATCH", "/v1/profile", `{"bio":"Repairs radios (notes at https://bob.example/radios)."}`, http.StatusOK, nil)
	var room struct{ ID string }
	ada.Call("POST", "/v1/rooms", `{"title":"Tides"}`, http.StatusCreated, &room)
	speaker.Call("POST", "/v1/rooms/"+room.ID+"/requests", "", http.StatusOK, nil)
	ada.Call("POST", "/v1/rooms/"+room.ID+"/requests/"+speaker.User+"/approve", "", http.StatusOK, nil)
	const hasLink = `!!document.querySelector('a[href="https://bob.example/radios"][rel~=noreferrer][target=_blank]')`

	sam.first(`delete window.PushManager`)
	sam.open(url + "/r/" + room.ID + "?raw")
	sam.fill("Your name", "Sam")
	sam.press("Start listening")
	sam.until("listens", phase("live"), e2e.Patience)
	sam.press("Bob, Speaker")
	sam.until("sees the link in the bio", hasLink, e2e.Patience)
	sam.press("Follow Bob")
	sam.sees("Unfollow")
	sam.screen("follow-speaker")
	sam.open(url + "/")
	sam.press("Following")
	sam.until("finds Ada's room", `!!document.querySelector(".agenda")?.textContent.includes("Tides")`, e2e.Patience)

	bob.open(url + "/u/" + speaker.User)
	bob.sees("1 follower")
	bob.until("sees the link in the bio", hasLink, e2e.Patience)
	bob.screen("followers-host-page")
	bob.open(url + "/")
	bob.press("Your rooms")
	bob.sees("1 follower")
	bob.screen("followers-own-rooms")
}
