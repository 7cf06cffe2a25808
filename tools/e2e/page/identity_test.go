package page

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"rotunda/tools/e2e"
)

// expireStoredToken makes the stored token look a day old. A node would reject it, because its signature no longer matches.
const expireStoredToken = `(() => {
	const identity = JSON.parse(localStorage.getItem("rotunda.identity")), [header, payload, signature] = identity.token.split(".");
	const claims = { ...JSON.parse(atob(payload.replaceAll("-", "+").replaceAll("_", "/"))), exp: Math.floor(Date.now() / 1000) - 86400 };
	identity.token = [header, btoa(JSON.stringify(claims)).replaceAll("=", ""), signature].join(".");
	localStorage.setItem("rotunda.identity", JSON.stringify(identity));
	return true;
})()`

// storedGuest returns an API client for the guest whom the page has stored.
func (p *page) storedGuest(url string) *e2e.Caller {
	p.t.Helper()
	who := (&layoutChecker{page: p}).identity()
	who.T, who.URL = p.t, url
	return &who
}

// A guest returns with an expired token and with cleared storage, and then moves to another device.
func TestPageGuestIdentity(t *testing.T) {
	expect(t, "401", "403", "404")
	url := sharedNode(t).URLs[0]
	ada, phone := openBrowser(t, "Ada", adasVoice.record(t)), openBrowser(t, "Bob", bobsVoice.record(t))
	ada.opensRoom(url, "First")
	user := ada.storedGuest(url).User
	var planned struct{ ID string }
	ada.storedGuest(url).Call("POST", "/v1/rooms", fmt.Sprintf(`{"title":"Tides","visibility":"private","startsAt":%q}`, time.Now().Add(5*time.Minute).Format(time.RFC3339)), http.StatusCreated, &planned)
	link := url + "/r/" + planned.ID

	for _, loss := range []string{expireStoredToken, "localStorage.clear(), true"} {
		ada.open(url + "/v1/door")
		ada.run(loss)
		ada.open(link)
		ada.sees("Start room")
		if loss == expireStoredToken {
			ada.noErrors() // the expired token was never sent
		}
	}

	ada.open(url + "/")
	ada.run(`navigator.clipboard.writeText = async (text) => { window.testCopied = text; }, true`)
	ada.click(`//button[@class="who"]`, "the profile")
	ada.sees("Use on another device")
	ada.picture("profile-devices")
	ada.press("Use on another device")
	ada.until("sees the QR code", `!!document.querySelector("dialog .qr")`, e2e.Patience)
	ada.screen("transfer-code")
	(&layoutChecker{page: ada}).checkDialog("transfer code")
	ada.press("Copy link")
	ada.until("has copied the link", `!!window.testCopied`, e2e.Patience)
	transfer, err := chromedp.Run(ada.ctx, chromedp.Evaluate[string](`window.testCopied`))
	if err != nil {
		t.Fatal(err)
	}

	phone.opensRoom(url, "Bob's room")
	phone.open(transfer)
	phone.sees("This replaces Bob on this device.")
	phone.screen("transfer-confirm")
	(&layoutChecker{page: phone}).checkDialog("transfer confirmation")
	if phone.storedGuest(url).User == user || strings.Contains(phone.location(), "#") {
		t.Errorf("opening the link signed the phone in, or left the token in %s", phone.location())
	}
	phone.run(`localStorage.setItem("rotunda.invitation.bobs", "key"), true`)
	phone.press("Sign in")
	phone.sees("You are signed in as Ada.")
	phone.until("keeps nothing of Bob", `!/Bob|bobs/.test(JSON.stringify(localStorage))`, e2e.Patience)
	phone.run(expireStoredToken)
	phone.open(link)
	phone.press("Start room")
	phone.until("hosts Ada's room", phase("live"), e2e.Patience)
	phone.noErrors()

	phone.open(transfer)
	phone.press("Sign in")
	phone.sees("This link is no longer valid")

	phone.storedGuest(url).Call("PATCH", "/v1/profile", `{"name":"Augusta"}`, http.StatusOK, nil)
	phone.storedGuest(url).Call("PUT", "/v1/following/hosts/marker", "", http.StatusOK, nil)
	phone.open(url + "/")
	phone.until("has loaded the lobby", `!!document.querySelector("button.who")`, e2e.Patience)
	phone.until("has stored whom Ada follows", storedFollows+`.includes("marker")`, e2e.Patience)
	phone.open(url + "/v1/door")
	ada.open(url + "/")
	ada.until("has the name from her other device", `document.querySelector("button.who")?.textContent.includes("Augusta")`, e2e.Patience)
	ada.run(`localStorage.setItem("rotunda.invitation.room", "key"), true`)
	ada.click(`//button[@class="who"]`, "the profile")
	ada.press("Sign out")
	ada.sees("Get a recovery link")
	ada.screen("sign-out")
	ada.press("Sign out of all devices")
	ada.sees("You are signed out.")
	ada.until("keeps no name and no key", `!/Augusta|invitation/.test(JSON.stringify(localStorage))`, e2e.Patience)
	if ada.opensRoom(url, "The next user's room"); ada.storedGuest(url).User == user {
		t.Error("the browser's next guest is the one who signed out")
	}
	phone.run(expireStoredToken)
	phone.open(url + "/")
	phone.until("is signed out too", `!localStorage.getItem("rotunda.identity")`, e2e.Patience)
	phone.until("has deleted whom Ada follows", `/"hosts":\[\]/.test(`+storedFollows+`)`, e2e.Patience)
}

// storedFollows starts a read of the record in IndexedDB, and evaluates to the result of the previous read.
const storedFollows = `(indexedDB.open("rotunda.following").onsuccess = ({ target: { result: db } }) => {
	db.transaction("following").objectStore("following").get("saved").onsuccess = ({ target }) => (window.testFollows = JSON.stringify(target.result));
}, window.testFollows ?? "")`

// A listener goes from a room to its host's page and keeps hearing the room.
func TestPageHostProfile(t *testing.T) {
	expect(t, "404")
	url := sharedNode(t).URLs[0]
	ada, bob := openBrowser(t, "Ada", adasVoice.record(t)), openBrowser(t, "Bob", bobsVoice.record(t))
	link := ada.opensRoom(url, "An evening with old radios")
	ada.speaksUp()
	host := ada.storedGuest(url)
	host.Call("PATCH", "/v1/profile", `{"bio":"Collects valve radios and talks about them every week."}`, http.StatusOK, nil)
	start := time.Now().Add(48 * time.Hour).Format(time.RFC3339)
	host.Call("POST", "/v1/rooms", fmt.Sprintf(`{"title":"Crystal sets","startsAt":%q,"repeat":{"rule":"weekly","timeZone":"Europe/Berlin"}}`, start), http.StatusCreated, nil)
	host.Call("POST", "/v1/rooms", fmt.Sprintf(`{"title":"Rehearsal","startsAt":%q,"visibility":"unlisted"}`, start), http.StatusCreated, nil)
	var past struct{ ID string }
	host.Call("POST", "/v1/rooms", `{"title":"Short waves"}`, http.StatusCreated, &past)
	host.Call("POST", "/v1/rooms/"+past.ID+"/recording", "", http.StatusOK, nil)
	host.Call("POST", "/v1/rooms/"+past.ID+"/end", "", http.StatusOK, nil)
	host.Call("PATCH", "/v1/rooms/"+past.ID+"/recording", `{"access":"public"}`, http.StatusOK, nil)

	bob.open(url + link + "?raw")
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.hears(adasVoice, true)
	bob.click(`//p[contains(@class, "facts")]/a`, "Hosted by Ada")
	for _, words := range []string{"Collects valve radios", "Crystal sets", "Short waves", "Follow Ada"} {
		bob.sees(words)
	}
	bob.doesNotSee("Rehearsal")
	bob.hears(adasVoice, true)
	ada.open(url + "/u/" + strings.ToUpper(host.User) + ".") // as a chat app may change the link
	ada.sees("Edit profile")
	bob.screen("host-page")
	(&layoutChecker{page: bob}).checkDialog("host page")
	bob.press("Calendar")
	bob.sees("/calendar.ics")
	bob.screen("host-calendar")
	bob.closes()
	bob.noErrors()

	for path, want := range map[string]string{"/u/" + host.User: `og:title" content="Ada"`, "/u/" + host.User + "/card.png": "PNG", "/v1/hosts/" + host.User + "/calendar.ics": "SUMMARY:Crystal sets"} {
		res, err := http.Get(url + path)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(res.Body)
		res.Body.Close()
		if err != nil || !strings.Contains(string(body), want) {
			t.Errorf("GET %s: %s lacks %q (%v)", path, res.Status, want, err)
		}
		if pictures && filepath.Ext(path) != "" {
			_ = os.WriteFile(filepath.Join(e2e.Artefacts(t), "host-"+filepath.Base(path)), body, 0o644) // only for a person to look at
		}
	}

	bob.open(url + "/u/" + bob.storedGuest(url).User + "x")
	bob.sees("No public rooms")
	bob.screen("host-unknown")
}
