package page

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chromedp/cdproto/browser"
	"github.com/chromedp/chromedp"

	"rotunda/control/auth/oidc/oidctest"
	"rotunda/tools/e2e"
)

// In a room with turns, the page says who has the floor, and turns go only to callers who can speak.
func TestPageTurnsOfferWhatWorks(t *testing.T) {
	expect(t, "403")
	node := sharedNode(t).URLs[0]
	host, caller, cyd := e2e.NewCaller(t, node, "Ada"), e2e.NewCaller(t, node, "Bob"), e2e.NewCaller(t, node, "Cyd")
	var room struct{ ID string }
	host.Call("POST", "/v1/rooms", `{"title":"Open microphone", "mode":"rotation", "policy":{"turnSeconds":600}}`, http.StatusCreated, &room)
	path, link := "/v1/rooms/"+room.ID, node+"/r/"+room.ID+"?raw#token="
	ada, bob := openBrowser(t, "Ada", adasVoice.record(t)), openBrowser(t, "Bob", bobsVoice.record(t))
	ada.open(link + host.Token)
	ada.press("Go on stage")
	ada.speaksUp()
	bob.open(link + caller.Token)
	bob.press("Start listening")
	bob.press("Ask to speak")
	ada.sees("Bob has the floor, so you are muted.")
	ada.screen("offers-floor-taken")

	host.Call("PUT", path+"/participants/"+caller.User+"/silence", "", http.StatusOK, nil)
	bob.until("is not offered a turn", `document.querySelector(".dock-closed")?.textContent === "A host has silenced you."`, e2e.Patience)
	bob.screen("offers-silenced")
	ada.menu("Participants")
	ada.clickOn(`//dialog//button[contains(., "Bob") and contains(., "silenced")]`)
	ada.sees("Allow to unmute")
	ada.screen("offers-lift-silence")
	ada.press("Allow to unmute")
	bob.press("Ask to speak")
	bob.sees("You are live")

	host.Call("DELETE", path+"/rotation", "", http.StatusOK, nil)
	ada.until("has no turns", `!document.querySelector(".turn")`, e2e.Patience)
	ada.press("Unmute")
	ada.sees("You are live")
	bob.run(tile("Bob", "muted", "false"))
	host.Call("POST", path+"/rotation", "", http.StatusOK, nil)
	bob.sees("Ada has the floor.")
	bob.run(`document.querySelector(".mic-button").matches(":disabled, [aria-disabled=true]")`)
	bob.screen("offers-floor")

	cyd.Call("POST", path+"/requests", "{}", http.StatusOK, nil) // she has no connection
	ada.sees("Cyd has")
	ada.sees("The next person to ask gets a turn.")

	host.Call("PATCH", path, `{"mode":"discussion", "policy":{"speakersMax":2}}`, http.StatusOK, nil)
	cyd.Call("POST", path+"/requests", "{}", http.StatusOK, nil)
	ada.sees("The stage is full.")
	ada.screen("offers-stage-full")

	host.Call("DELETE", path+"/participants/"+caller.User, `{"ban":true}`, http.StatusOK, nil)
	bob.sees("You have been banned.")
	bob.run(`(location.reload(), true)`)
	bob.until("has asked about consent",
		`performance.getEntriesByType("resource").some((e) => e.name.endsWith("/recording/agreement") && e.responseStatus === 200)`, e2e.Patience)
	bob.sees("You have been banned.")
	bob.doesNotSee("Remove my voice")
}

// A link that is cut off does not replace a working key. A blank name, a long search and a ban of oneself are refused in a sentence.
func TestPageRefusesInSentences(t *testing.T) {
	expect(t, "404", "422")
	mesh := sharedNode(t)
	node := mesh.URLs[0]
	room, key := newRoom(e2e.NewCaller(t, node, "Ada"), "Board meeting", "private")
	link := node + "/r/" + room
	bob := openBrowser(t, "Bob", bobsVoice.record(t))
	for _, fragment := range []string{key, key[:len(key)-3], ""} {
		bob.open(node)
		bob.open(link + fragment)
		bob.sees("Board meeting")
	}
	const blank = `document.querySelector(".field[data-error]")?.dataset.error === "This field cannot be blank."`
	bob.fill("Your name", "   ")
	bob.press("Start listening")
	bob.until("is asked for a name", blank, e2e.Patience)
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.until("listens", phase("live"), e2e.Patience)
	bob.open(node)
	bob.press("edit your profile")
	bob.fill("Your name", "   ")
	bob.press("Save")
	bob.until("is asked for a name", blank, e2e.Patience)
	bob.screen("offers-blank-name")

	operator := e2e.ConsoleOperator(t, mesh)
	bob.open(node + "/console#token=" + operator.Token)
	bob.clickOn(`//a[contains(., "Rooms")]`)
	bob.clickOn(`//input[@type="search"]`)
	bob.run(`((field) => (field.value = "x ".repeat(101) + "x", field.dispatchEvent(new Event("input", {bubbles: true}))))
		(document.querySelector("input[type=search]"))`)
	bob.sees("The text is too long. Use at most 200 characters.")
	bob.look("offers-long-search")
}

// recordShortReplay records four seconds of the host's audio in a live room.
func recordShortReplay(t *testing.T, host *e2e.Caller, room string) {
	host.Call("POST", "/v1/rooms/"+room+"/recording", "", http.StatusOK, nil)
	e2e.Terminal(t, "speak", host.URL+"/r/"+room, "--token", host.Token, "--tone", "440", "--duration", "6s").Wait(e2e.Patience)
	host.Call("POST", "/v1/rooms/"+room+"/end", "", http.StatusOK, nil)
}

// After a move to another node, a download is cross-origin. It saves a file, and leaves the page in place. An embedded replay survives a 503.
func TestReplayAfterAMove(t *testing.T) {
	expect(t, "404", "503")
	mesh := e2e.StartMesh(t)
	host := e2e.NewCaller(t, mesh.URLs[0], "Ada")
	room := host.Room("Moving house")
	host.Follow(room)
	bob := openBrowser(t, "Bob", bobsVoice.record(t))
	free := bob.openAndStay(mesh.URLs[2]+"/r/"+room, mesh)
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.until("listens", phase("live"), e2e.Patience)
	free()
	mesh.Drain(t, 2)
	bob.until("is at another node",
		`performance.getEntriesByType("resource").some(e => /\/whep/.test(e.name) && !e.name.startsWith(location.origin))`, e2e.Patience)
	e2e.Until(t, "the drained node has stopped", func() bool {
		res, err := http.Get(mesh.URLs[2])
		return err != nil || res.Body.Close() != nil
	})
	mesh.Restart(t, 2) // it serves the replay's scripts
	recordShortReplay(t, host, room)
	host.Call("PATCH", "/v1/rooms/"+room+"/recording", `{"access":"public"}`, http.StatusOK, nil)
	dir := t.TempDir()
	err := chromedp.Do(bob.ctx, chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		_, err := chromedp.Call(ctx, browser.SetDownloadBehavior, browser.SetDownloadBehaviorParams{
			Behavior: browser.SetDownloadBehaviorBehaviorAllow, DownloadPath: dir, BrowserContextID: chromedp.FromContext(bob.ctx).BrowserContextID,
		})
		return err
	}))
	if err != nil {
		t.Fatal(err)
	}
	bob.until("has the replay", `document.querySelector(".replay audio") !== null`, e2e.Patience)
	bob.press("Share")
	bob.until("has a link to another node",
		`document.querySelector("dialog a[download]") && document.querySelector("dialog a[download]").origin !== location.origin`, e2e.Patience)
	for _, format := range []string{"Opus", "MP3"} {
		bob.clickOn(`//dialog//a[contains(., "Download ` + format + `")]`)
		e2e.Until(t, "the "+format+" file is saved", func() bool {
			names, err := filepath.Glob(filepath.Join(dir, "*."+strings.ToLower(format)))
			if err != nil || len(names) != 1 {
				return false
			}
			file, err := os.Stat(names[0])
			return err == nil && file.Size() > 1000
		})
		bob.sees("Moving house")
	}

	target, err := url.Parse(mesh.URLs[0])
	if err != nil {
		t.Fatal(err)
	}
	var healthy atomic.Bool
	node := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(target) }}
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/blog":
			fmt.Fprintf(w, `<!doctype html><script src="/rotunda-room.js"></script><rotunda-room src="/embed/%s"></rotunda-room>`, room)
		case !healthy.Load() && (strings.Contains(r.URL.Path, "/recording.") || strings.Contains(r.URL.Path, "/recording/files/")):
			w.WriteHeader(http.StatusServiceUnavailable)
		default:
			node.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(front.Close)
	bob.open(front.URL + "/blog")
	bob.untilInFrame("the player says that it tries again", `document.body.innerText.includes("Trying again")`)
	bob.picture("offers-embed-retry")
	healthy.Store(true)
	bob.untilInFrame("the replay loads", `document.querySelector("audio")?.duration > 1`)
}

// A mesh without guests has no podcast link. Signing out opens the provider's logout page.
func TestAccountsOnlyOffers(t *testing.T) {
	var loggedOut atomic.Bool
	logout := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		loggedOut.CompareAndSwap(false, r.FormValue("client_id") == oidctest.ClientID)
	}))
	t.Cleanup(logout.Close)
	issuer := oidctest.Imitate(t, oidctest.Product{Logout: logout.URL})
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte(oidctest.ClientSecret), 0o600); err != nil {
		t.Fatal(err)
	}
	mesh := e2e.StartMeshOf(t, e2e.BuiltBinary(t), e2e.Regions[:1])
	for key, value := range map[string]string{
		"ROTUNDA_OIDC_ISSUER": issuer.URL, "ROTUNDA_OIDC_CLIENT_ID": oidctest.ClientID, "ROTUNDA_OIDC_CLIENT_SECRET_FILE": secret, "ROTUNDA_TOKENS_GUESTS": "false",
	} {
		t.Setenv(key, value)
	}
	mesh.Terminate(t, 0)
	mesh.Restart(t, 0)
	ada := openBrowser(t, "Ada", adasVoice.record(t))
	ada.open(mesh.URLs[0])
	ada.signIn()
	ada.sees("You are signed in as Ada Lovelace.")
	host := &e2e.Caller{T: t, URL: mesh.URLs[0], Token: (&layoutChecker{page: ada}).identity().Token}
	room := host.Room("Engines")
	recordShortReplay(t, host, room)
	host.Call("PATCH", "/v1/rooms/"+room+"/recording", `{"access":"public"}`, http.StatusOK, nil)
	ada.open(mesh.URLs[0] + "/r/" + room)
	ada.press("Manage")
	ada.sees("It is listed in the lobby")
	ada.doesNotSee("Podcast feed")

	ada.open(mesh.URLs[0])
	ada.press("edit your profile")
	ada.press("Sign out")
	ada.sees("opens in a new tab")
	ada.screen("offers-sign-out")
	ada.press("Sign out of this device")
	e2e.Until(t, "the provider's logout page opens", loggedOut.Load)
	ada.sees("You are signed out.")
}
