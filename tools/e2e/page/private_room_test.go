package page

import (
	"net/http"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"rotunda/tools/e2e"
)

// TestPagePrivateRoom opens a private room in the page. Users without the invitation link cannot find the room. Users with
// the link can listen, and revoking the link disconnects them.
func TestPagePrivateRoom(t *testing.T) {
	expect(t, "404")
	mesh := sharedNode(t)
	ada, bob := openBrowser(t, "Ada", adasVoice.record(t)), openBrowser(t, "Bob", bobsVoice.record(t))
	ada.open(mesh.URLs[0] + "/?raw")
	ada.press("Start a room")
	ada.fill("Room title", "Board meeting")
	ada.tick("Private")
	ada.fill("Your name", "Ada")
	ada.screen("create-private")
	ada.press("Go live")
	ada.until("is in the room", phase("live"), e2e.Patience)
	ada.speaksUp()
	ada.press("Share")
	const shown = `[...document.querySelectorAll(".link-text")].map(e => e.textContent).find(t => t.includes("#key=")) ?? ""`
	ada.until("sees the invitation link", `(`+shown+`) !== ""`, e2e.Patience)
	ada.screen("share-private")
	link, err := chromedp.Run(ada.ctx, chromedp.Evaluate[string](shown))
	if err != nil {
		t.Fatal(err)
	}
	path, key, _ := strings.Cut(strings.TrimPrefix(link, mesh.URLs[0]), "#key=")

	bob.open(mesh.URLs[0] + path)
	bob.sees("This room is not available")
	bob.doesNotSee("Board meeting")
	bob.screen("no-access")
	bob.press("Browse live rooms")
	bob.sees("No room is live")

	bob.open(mesh.URLs[0] + path)
	bob.sees("This room is not available")
	bob.holds(`(location.hash = "key=` + key + `") !== ""`) // the whole link, pasted into the same tab
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.hears(adasVoice, true)
	listens := e2e.Terminal(t, "listen", mesh.URLs[0]+path+"#key="+key)
	stream, err := http.Get(mesh.URLs[0] + "/v1/rooms" + strings.TrimPrefix(path, "/r") + "/listen.opus?key=" + key)
	if err != nil || stream.StatusCode != http.StatusOK {
		t.Fatalf("the HTTP stream with the key: %v, %v", stream, err)
	}
	defer stream.Body.Close()
	listeners := func() float64 {
		return mesh.Series(t, 0, "rotunda_listeners")
	}
	e2e.Until(t, "Ada and three others listen", func() bool { return listens.Said("listening") && listeners() == 4 })

	ada.press("Revoke link")
	bob.sees("This room is not available")
	e2e.Until(t, "only Ada is left", func() bool { return listeners() == 1 })
	ada.sees("There is no invitation link.")
	e2e.Until(t, "listen reports the lost access", func() bool { return listens.Said("you no longer have access") })
}

// TestPageRevokedLinks checks that the host sees which links ended when a co-host lost their role, until they are replaced.
func TestPageRevokedLinks(t *testing.T) {
	mesh := sharedNode(t)
	ada, eve := e2e.NewCaller(t, mesh.URLs[0], "Ada"), e2e.NewCaller(t, mesh.URLs[0], "Eve")
	var room struct{ ID string }
	ada.Call("POST", "/v1/rooms", `{"title":"Board meeting","visibility":"private","admission":{"members":["`+eve.User+`"]}}`, http.StatusCreated, &room)
	path := "/v1/rooms/" + room.ID
	evesPath := path + "/participants/" + eve.User
	eve.Call("POST", path+"/requests", `{}`, http.StatusOK, nil)
	ada.Call("POST", path+"/requests/"+eve.User+"/approve", "", http.StatusOK, nil)
	ada.Call("PUT", evesPath+"/role", `{"role":"cohost"}`, http.StatusOK, nil)
	eve.Call("PATCH", path+"/admission", `{"key":"the-key-of-the-invitation-link"}`, http.StatusOK, nil)

	host := openBrowser(t, "Ada", adasVoice.record(t))
	host.open(mesh.URLs[0] + "/r/" + room.ID + "?raw#token=" + ada.Token)
	host.sees("Board meeting")
	host.sees("Eve")
	const revoked = "The invitation link stopped working because Eve is no longer a host or co-host."
	ada.Call("PUT", evesPath+"/role", `{"role":"speaker"}`, http.StatusOK, nil)
	host.sees(revoked)
	host.press("Share")
	const explained = `document.querySelector("dialog[open] .share-link:has(> h3) > p.fine:not(.soft)")?.textContent === "` + revoked + `"`
	host.until("sees the reason beside the link's controls", explained, e2e.Patience)
	host.screen("share-revoked")
	host.press("Create link")
	host.until("sees the new link without the reason", `[...document.querySelectorAll(".share-link")].every((e) => !e.textContent.includes("stopped working"))`, e2e.Patience)
	host.noErrors()
}
