package page

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"rotunda/tools/e2e"
)

// lists waits until the page shows the given count under "Listening", above exactly these names.
func (p *page) lists(count int, names string) {
	p.t.Helper()
	p.counts(count)
	p.until("lists "+names, fmt.Sprintf(`[...document.querySelectorAll(".crowd .face-name")].map((e) => e.textContent).sort().join() === %q`, names), e2e.Patience)
}

// pictureVariants keeps pictures of the screen as it is, with large text, and in Arabic.
func (p *page) pictureVariants(name string) {
	if !pictures {
		return
	}
	p.shoot(name)
	p.run(`(document.documentElement.style.fontSize = "200%", true)`)
	p.shoot(name + "-large")
	p.run(`(document.documentElement.style.fontSize = "", true)`)
	p.speaks("ar")
	p.shoot(name + "-ar")
	p.speaks("en")
}

// In a private room, the list of listeners matches its count, an invited user has a name, and answers and bans are followed.
func TestPageNamesAndCounts(t *testing.T) {
	expect(t, "403", "404")
	node := sharedNode(t).URLs[0]
	ada, cyd := e2e.NewCaller(t, node, "Ada"), e2e.NewCaller(t, node, "Cyd")
	room, key := newRoom(ada, "Tides", "private")
	path := "/v1/rooms/" + room
	host := enters(t, ada, "Ada", room)
	host.press("Go on stage")

	bob := openBrowser(t, "Bob", bobsVoice.record(t))
	bob.show(smallPhone, "light")
	bob.open(node + "/r/" + room + key)
	bob.sees("Start listening")
	bob.press("All rooms")
	bob.press("Your rooms")
	bob.sees("Tides") // although he has no name yet
	bob.pictureVariants("invited-without-name")
	bob.press("Tides")
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	host.lists(1, "Bob")
	user := bob.storedGuest(node).User

	// Cyd has the room open, and does not listen.
	ada.Call("POST", path+"/invitations", fmt.Sprintf(`{"user":%q}`, cyd.User), http.StatusOK, nil)
	cyd.Follow(room)
	host.open("about:blank")
	host.open(node + "/r/" + room + "?raw#token=" + ada.Token)
	host.press("Go on stage")
	host.holds(`document.querySelector(".queue .request-name")?.textContent === "Cyd"`)
	host.lists(1, "Bob")
	host.press("See all participants")
	host.sees("Not listening")
	host.pictureVariants("participants")
	host.press("Close")
	host.pictureVariants("invited")
	cyd.Call("POST", path+"/invitations/"+cyd.User+"/decline", "", http.StatusOK, nil)
	host.sees("declined the invitation")
	host.run(`/Cyd.? declined/.test(document.body.textContent)`)
	host.picture("declined")

	ada.Call("POST", path+"/recording", "", http.StatusOK, nil)
	ada.Call("POST", path+"/invitations", fmt.Sprintf(`{"user":%q}`, user), http.StatusOK, nil)
	bob.press("Join as speaker")
	bob.press("record me")
	bob.open("about:blank")
	bob.open(node + "/r/" + room)
	bob.press("Go on stage")
	bob.sees("Turn on microphone")
	bob.doesNotSee("Record your voice?")

	// The page follows a lifted ban, also if the link was revoked in the meantime.
	ada.Call("DELETE", path+"/participants/"+user, `{"ban":true}`, http.StatusOK, nil)
	bob.sees("You have been banned.")
	ada.Call("DELETE", path+"/bans/"+user, "", http.StatusOK, nil)
	bob.sees("Your ban has been lifted.")
	bob.sees("Start listening")
	ada.Call("DELETE", path+"/participants/"+user, `{"ban":true}`, http.StatusOK, nil)
	bob.sees("You have been banned.")
	ada.Call("PATCH", path+"/admission", `{"key":""}`, http.StatusOK, nil)
	ada.Call("DELETE", path+"/bans/"+user, "", http.StatusOK, nil)
	bob.sees("Ask the host for an invitation link.")

	// Another device replaces the link.
	var next struct{ ID string }
	ada.Call("POST", "/v1/rooms", fmt.Sprintf(`{"title":"Storms","startsAt":%q,%s}`, time.Now().Add(time.Hour).Format(time.RFC3339), privately), http.StatusCreated, &next)
	host.open(node + "/r/" + next.ID + invitation + "&token=" + ada.Token)
	host.sees("Storms")
	host.run(`(create => (URL.createObjectURL = (blob) => (blob.text().then((text) => window.testFile = text.replaceAll("\r\n ", "")), create(blob)), true))(URL.createObjectURL)`)
	ada.Call("PATCH", "/v1/rooms/"+next.ID+"/admission", `{"key":"the-key-that-replaces-the-first"}`, http.StatusOK, nil)
	host.menu("Add to calendar")
	host.holds(fmt.Sprintf(`window.testFile?.includes(%q) === true && !testFile.includes("key=")`, "/r/"+next.ID))
}
