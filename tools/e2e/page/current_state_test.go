package page

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"rotunda/tools/e2e"
)

// Page scripts for an open sheet, and for the error below the focused field.
const (
	sheetOpen  = `document.querySelector("dialog[open]") !== null`
	fieldError = `document.activeElement.closest(".field")?.dataset.error`
)

// enters opens a room's link as the user of c, on a small phone.
func enters(t *testing.T, c *e2e.Caller, name, room string) *page {
	t.Helper()
	p := openBrowser(t, name, adasVoice.record(t))
	p.show(smallPhone, "light")
	p.open(c.URL + "/r/" + room + "?raw#token=" + c.Token)
	return p
}

// escapesInputMethod presses Escape as an input method reports it while it cancels a suggestion.
func (p *page) escapesInputMethod() {
	p.t.Helper()
	err := chromedp.Do(p.ctx, chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		if _, err := chromedp.Call(ctx, input.ImeSetComposition, input.ImeSetCompositionParams{Text: "か", SelectionStart: 1, SelectionEnd: 1}); err != nil {
			return err
		}
		escape := input.DispatchKeyEventParams{Type: "rawKeyDown", Key: "Escape", Code: "Escape", WindowsVirtualKeyCode: 27}
		if _, err := chromedp.Call(ctx, input.DispatchKeyEvent, escape); err != nil {
			return err
		}
		_, err := chromedp.Call(ctx, input.ImeSetComposition, input.ImeSetCompositionParams{})
		return err
	}))
	if err != nil {
		p.t.Fatalf("%s: press Escape in an input method: %v", p.who, err)
	}
	p.painted()
}

// A host's taps act on what the host saw, and wrong input is named beside its field.
func TestPageHostsControls(t *testing.T) {
	expect(t, "422")
	node := sharedNode(t).URLs[0]
	ada := e2e.NewCaller(t, node, "Ada")
	room := ada.Room("Tides")
	path := "/v1/rooms/" + room
	host := enters(t, ada, "Ada", room)
	host.press("More")
	host.sees("End room") // before the host has joined
	host.run(`(history.back(), true)`)
	host.holds(`!(` + sheetOpen + `) && location.pathname.startsWith("/r/")`)
	host.press("Go on stage")
	host.until("is in the room", phase("live"), e2e.Patience)
	host.picture("stage-1")

	var callers []*e2e.Caller
	for _, name := range []string{"Bob", "Cyd", "Dan"} {
		c := e2e.NewCaller(t, node, name)
		c.Follow(room)
		c.Call("POST", path+"/requests", `{}`, http.StatusOK, nil)
		callers = append(callers, c)
	}
	host.seesHands(3)
	host.doesNotSee("Estimated wait")
	host.picture("queue")
	host.tapsTwice(host.press, "Decline Bob")
	host.press("Cyd")
	host.pressInDialog("Cyd")
	host.seesHands(1)
	ada.Call("PUT", path+"/participants/"+callers[1].User+"/role", `{"role":"cohost"}`, http.StatusOK, nil)
	ada.Call("POST", path+"/requests/"+callers[2].User+"/approve", "", http.StatusOK, nil)
	const wholeBadges = `(all => all.length === 2 && all.every((e) => e.offsetHeight < 24 && e.scrollWidth <= e.clientWidth))([...document.querySelectorAll(".stage .role-badge")])`
	host.holds(wholeBadges)
	host.press("React")
	host.holds(`new Set([...document.querySelectorAll(".reactions button")].map((e) => e.offsetTop)).size === 1`)
	host.picture("stage-3")
	host.press("React")

	host.press("Tides")
	host.fill("Room title", "   ")
	host.pressInDialog("Save")
	host.holds(fieldError + ` === "This field cannot be blank."`)
	host.picture("blank-title")
	host.fill("Room title", "Storms")
	host.escapesInputMethod()
	host.run(sheetOpen)
	host.key(kb.Escape)
	host.holds(`!(` + sheetOpen + `)`)
	ada.Call("PATCH", path, `{"description":"From another device."}`, http.StatusOK, nil)
	host.sees("From another device.")
	host.press("Tides")
	host.holds(`(f => f?.title.value === "Storms" && f.description.value === "From another device.")(document.forms["edit-form"]?.elements)`)
	e2e.NewCaller(t, node, "Fay").Call("POST", path+"/requests", `{}`, http.StatusOK, nil)
	host.holds(`document.querySelector("dialog [aria-live]").textContent.includes("Fay")`) // the page's own live region is inert
	host.keepsNames("an announcement in a sheet")
	host.pressInDialog("Save")
	host.holds(`document.querySelector("h1").textContent === "Storms"`)
	host.press("Decline Fay")
	host.menu("Your profile")
	host.fill("Your name", "Ada Lovelace")
	host.closes()
	host.menu("Your profile")
	host.holds(`document.querySelector("dialog [name=name]")?.value === "Ada Lovelace"`)
	host.closes()
	host.menu("Pin a link")
	host.fill("URL", "my blog")
	host.pressInDialog("Pin a link")
	host.holds(fieldError + `?.startsWith("Enter a web address") === true`)
	host.press("Close")
	ada.Call("PATCH", path, `{"policy":{"questions":"automatic"}}`, http.StatusOK, nil)
	invited := e2e.NewCaller(t, node, "Eve")
	ada.Call("POST", path+"/invitations", fmt.Sprintf(`{"user":%q}`, invited.User), http.StatusOK, nil)
	invited.Call("POST", path+"/invitations/"+invited.User+"/accept", "", http.StatusOK, nil)
	host.menu("Moderation log")
	host.sees("turned on questions")
	host.sees("changed the title to “Storms”")
	host.doesNotSee("g_")
	host.picture("moderation-log")
	host.press("Close")
	for i := range 6 {
		stage(e2e.NewCaller(t, node, fmt.Sprint("Speaker ", i)), ada, room)
	}
	host.sees("Speaker 5")
	host.picture("stage-10")

	host.press("Start a poll")
	host.fill("Question", "Which sea?")
	host.fill("Option 1", "North")
	host.fill("Option 2", "Baltic")
	host.tapsTwice(host.pressInDialog, "Start a poll")
	host.tapsTwice(host.press, "Close poll")
	host.sees("Final result")
	host.tapsTwice(host.press, "More")
	host.tapsTwice(host.pressInDialog, "End room")
	host.pressInDialog("Cancel")

	host.speaksUp()
	host.tapsTwice(host.clickOn, `//button[@title="Mute"]`)
	host.press("Unmute")
	host.sees("You are live")
	host.tapAgain(0) // muting never waits
	host.sees("You are muted")
	host.press("Unmute")
	host.sees("You are live")
	host.run(`(history.back(), true)`)
	host.sees("Turn off your microphone?")
	host.picture("back-while-live")
	host.pressInDialog("Stay")
	host.press("All rooms")
	host.pressInDialog("All rooms")
	host.holds(`location.pathname === "/"`)
}

// What a participant sees follows the room: polls, links, roles, bans and the end.
func TestPageFollowsTheRoom(t *testing.T) {
	expect(t, "403")
	mesh := sharedNode(t)
	ada, bob := e2e.NewCaller(t, mesh.URLs[0], "Ada"), e2e.NewCaller(t, mesh.URLs[0], "Bob")
	room := ada.Room("Tides")
	path, bobs := "/v1/rooms/"+room, "/v1/rooms/"+room+"/participants/"+bob.User
	ada.Follow(room)
	p := enters(t, bob, "Bob", room)
	p.press("Start listening")
	p.tapsTwice(p.press, "Ask to speak")
	p.sees("You are next")
	p.said1("You are next")
	p.press("Leave")
	e2e.Until(t, "leaving has lowered the hand", func() bool {
		var v struct{ Requests map[string]any }
		ada.Call("GET", path, "", http.StatusOK, &v)
		return len(v.Requests) == 0
	})
	p.press("Start listening")

	ada.Call("POST", path+"/polls", `{"text":"Which sea?","options":["Baltic Sea near Gotland","Mediterranean","Coral","Irish","North Sea near Norway","Red"],"live":true}`, http.StatusOK, nil)
	p.press("Coral")
	p.sees("100%")
	p.holds(`(e => e.scrollHeight <= e.clientHeight)(document.querySelector(".spotlight"))`)
	p.run(layoutScript)
	p.run(`brokenWords().length === 0`)
	p.picture("poll-result")

	p.run(`(real => (window.testFetch = real, window.fetch = (url, init) => String(url).includes("/whip") ? Promise.resolve(new Response("", {status: 503})) : real(url, init), true))(fetch.bind(window))`)
	stage(bob, ada, room)
	ada.Call("PUT", bobs+"/role", `{"role":"host"}`, http.StatusOK, nil)
	p.sees("You are the host now")
	p.picture("new-host")
	bob.Call("PUT", path+"/participants/"+ada.User+"/role", `{"role":"host"}`, http.StatusOK, nil)
	p.holds(`!(` + sheetOpen + `)`)
	p.menu("Stop speaking")
	p.sees("You will no longer be a co-host.")
	p.pressInDialog("Cancel")
	p.closes()
	ada.Call("PUT", bobs+"/role", `{"role":"speaker"}`, http.StatusOK, nil)
	p.sees("Your role is now Speaker")
	p.run(`![...document.querySelectorAll(".note")].some((e) => e.textContent.includes("Co-host"))`)
	bob.Call("POST", path+"/pins", `{"url":"https://example.org/tides"}`, http.StatusOK, nil)
	p.sees("awaiting approval")
	ada.Call("DELETE", path+"/pins/p1", "", http.StatusOK, nil)
	p.sees("A host declined your link.")

	p.press("Turn on microphone")
	p.sees("Connecting…")
	p.sees("The server is not accepting your microphone")
	p.doesNotSee("connected and muted")
	p.picture("microphone-refused")
	p.run(`(window.fetch = window.testFetch, true)`)
	p.sees("Unmute")
	ada.Call("PUT", bobs+"/silence", "", http.StatusOK, nil)
	p.sees("Silenced by a host")
	p.press("Leave")
	e2e.Until(t, "the speaker who left is marked as absent", func() bool {
		var v struct {
			Participants map[string]struct{ Away *time.Time }
		}
		ada.Call("GET", path, "", http.StatusOK, &v)
		return v.Participants[bob.User].Away != nil
	})

	ada.Call("DELETE", bobs, `{"ban":true}`, http.StatusOK, nil)
	p.press("Tides")
	p.sees("You have been banned.")
	ada.Call("DELETE", path+"/bans/"+bob.User, "", http.StatusOK, nil)
	p.sees("Your ban has been lifted.")
	p.sees("Start listening")

	p.open("about:blank")
	p.open(ada.URL + "/r/" + room + "#token=" + ada.Token)
	p.sees("Go on stage")
	e2e.ConsoleOperator(t, mesh).Ask("POST", "/v1/operator/rooms/"+room+"/end", "application/json", `{"reason":"Spam."}`)
	p.sees("The administrators ended this room")
	p.sees("Reason: Spam.")
	p.doesNotSee("Schedule")
	p.picture("ended-by-operator")
}

// A host lifts a ban that is too old for the room's view.
func TestPageLiftsAnOldBan(t *testing.T) {
	ada := e2e.NewCaller(t, sharedNode(t).URLs[0], "Ada")
	var room struct{ ID string }
	ada.Call("POST", "/v1/rooms", `{"title":"Tides"}`, http.StatusCreated, &room)
	ada.Follow(room.ID)
	path := "/v1/rooms/" + room.ID
	for i := range 203 {
		e2e.Until(t, "the rate limit allows a ban", func() bool {
			status, _ := ada.Ask("DELETE", fmt.Sprint(path, "/participants/troll", 900-i), "application/json", fmt.Sprintf(`{"ban":true,"name":"Troll %03d"}`, i))
			return status == http.StatusOK
		})
	}
	p := enters(t, ada, "Ada", room.ID)
	p.press("Go on stage")
	p.menu("Banned users")
	p.sees("Troll 003")
	p.doesNotSee("Troll 002")
	p.press("Show more")
	p.press("Unban Troll 000")
	p.until("has removed the row", `!document.querySelector("dialog").textContent.includes("Troll 000")`, e2e.Patience)
	p.sees("Troll 001")
	p.doesNotSee("Show more")
	var view struct{ MoreBans int }
	if ada.Call("GET", path, "", http.StatusOK, &view); view.MoreBans != 2 {
		t.Errorf("%d older bans remain, want 2", view.MoreBans)
	}
}

// A guest finds a private room again, puts it into a calendar, makes an ended room public, and deletes their profile.
func TestPageBeforeAndAfter(t *testing.T) {
	node := sharedNode(t).URLs[0]
	ada := e2e.NewCaller(t, node, "Ada")
	tomorrow := fmt.Sprintf(`"startsAt":%q`, time.Now().Add(24*time.Hour).Format(time.RFC3339))
	var board, own, past struct{ ID string }
	ada.Call("POST", "/v1/rooms", `{"title":"Board meeting",`+tomorrow+`,`+privately+`}`, http.StatusCreated, &board)
	p := openBrowser(t, "Bob", adasVoice.record(t))
	p.show(smallPhone, "light")
	p.first(`(create => URL.createObjectURL = (blob) => {
		if (blob.type?.startsWith("text/calendar")) blob.text().then((text) => window.testFile = text.replaceAll("\r\n ", ""));
		return create(blob);
	})(URL.createObjectURL)`)
	p.open(node + "/r/" + board.ID + invitation)
	p.press("Add to calendar")
	p.holds(fmt.Sprintf(`window.testFile?.includes(%q) === true`, node+"/r/"+board.ID+invitation))
	p.fill("Your name", "Bob")
	p.press("Listen when it starts")
	p.sees("Waiting for the host")
	bob := p.storedGuest(node)

	p.open(node)
	p.press("Your rooms")
	p.sees("Board meeting")
	p.picture("invited-rooms")
	p.press("Start a room")
	p.press("Change")
	p.pressInDialog("Cancel")
	p.press("Start a room")
	p.sees("Joining as")
	p.pressInDialog("Cancel")

	bob.Call("POST", "/v1/rooms", `{"title":"Next week",`+tomorrow+`,"repeat":{"rule":"weekly","timeZone":"UTC"}}`, http.StatusCreated, &own)
	bob.Call("POST", "/v1/rooms", `{"title":"Last week","visibility":"unlisted"}`, http.StatusCreated, &past)
	bob.Call("POST", "/v1/rooms/"+past.ID+"/end", "", http.StatusOK, nil)
	p.open(node + "/r/" + past.ID)
	p.press("Share")
	p.tick("in the lobby")
	var v struct {
		Visibility string
		Cancelled  bool
	}
	e2e.Until(t, "the ended room is public", func() bool {
		ada.Call("GET", "/v1/rooms/"+past.ID, "", http.StatusOK, &v)
		return v.Visibility == "public"
	})

	p.open(node)
	p.press("edit your profile")
	p.pressInDialog("Delete profile")
	p.sees("Your replays are unpublished, your scheduled rooms are cancelled")
	p.picture("delete-profile")
	p.pressInDialog("Delete permanently")
	p.sees("Your profile was deleted.")
	bob.Call("GET", "/v1/profile", "", http.StatusUnauthorized, nil) // as on another device
	if ada.Call("GET", "/v1/rooms/"+own.ID, "", http.StatusOK, &v); !v.Cancelled {
		t.Error("the scheduled room was not cancelled")
	}
	if _, listed := ada.Ask("GET", "/v1/rooms?state=scheduled", "", ""); strings.Contains(string(listed), "Next week") {
		t.Errorf("the series goes on: %s", listed)
	}
}

// Every node shares a room under the address at which it was created, and a replay's link admits whoever it is sent to.
func TestSharedLinksHaveOneAddress(t *testing.T) {
	mesh := e2e.StartMesh(t)
	ada := e2e.NewCaller(t, mesh.URLs[0], "Ada")
	for _, visibility := range visibilities {
		room, key := newRoom(ada, "Tides", visibility)
		link := mesh.URLs[0] + "/r/" + room + key
		ada.Call("POST", "/v1/rooms/"+room+"/recording", "", http.StatusOK, nil)
		speaks := e2e.Terminal(t, "speak", mesh.URLs[0]+"/r/"+room, "--token", ada.Token, "--tone", "440", "--duration", "3s")
		p := openBrowser(t, "Ada", adasVoice.record(t))
		p.first(`navigator.clipboard.writeText = async (text) => { window.testCopied = text }`)
		p.open(mesh.URLs[1] + "/r/" + room + "#token=" + ada.Token + strings.Replace(key, "#", "&", 1))
		p.press("Share")
		p.holds(fmt.Sprintf(`document.querySelector(".link-text")?.textContent === %q`, link))
		speaks.Wait(e2e.Patience)
		ada.Call("POST", "/v1/rooms/"+room+"/end", "", http.StatusOK, nil)
		ada.Call("PATCH", "/v1/rooms/"+room+"/recording", `{"access":"link"}`, http.StatusOK, nil)
		p.until("has the replay", replayAudio+`?.readyState > 0`, e2e.Patience)
		p.press("Share")
		p.pressInDialog("Copy link")
		p.holds(fmt.Sprintf(`window.testCopied === %q`, link))
		friend := openBrowser(t, "Bob", adasVoice.record(t))
		friend.open(link)
		friend.until("can play the "+visibility+" replay", replayAudio+`?.readyState > 0`, e2e.Patience)
	}
}
