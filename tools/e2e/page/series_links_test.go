package page

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"rotunda/tools/e2e"
)

// The host of a private series deletes an occurrence, bans a user, moves a room past later ones, and revokes the link on a replay.
func TestPageSeriesLinks(t *testing.T) {
	expect(t, "404")
	mesh := sharedNode(t)
	const key = "the-invitation-key-of-the-series"
	url := mesh.URLs[0]
	host, known := e2e.NewCaller(t, url, "Ada"), e2e.NewCaller(t, url, "Bob")
	const details = `{"title":"Tides", "visibility":"private", "admission":{"key":%q}, "startsAt":%q, "repeat":{"rule":"weekly", "timeZone":"UTC"}}`
	start := time.Now().Add(time.Hour)
	var first struct{ ID string }
	host.Call("POST", "/v1/rooms", fmt.Sprintf(details, key, start.Format(time.RFC3339)), http.StatusCreated, &first)
	end := func(room string) string {
		var got struct{ Next struct{ ID string } }
		host.Call("POST", "/v1/rooms/"+room+"/end", "", http.StatusOK, nil)
		e2e.Until(t, "the series continues", func() bool {
			host.Call("GET", "/v1/rooms/"+room+"/next", "", http.StatusOK, &got)
			return got.Next.ID != ""
		})
		return got.Next.ID
	}
	second := end(first.ID)
	host.Call("DELETE", "/v1/rooms/"+first.ID, "", http.StatusNoContent, nil)
	host.Call("POST", "/v1/rooms/"+second+"/start", "", http.StatusOK, nil)
	host.Call("POST", "/v1/rooms/"+second+"/recording", "", http.StatusOK, nil)
	speech := e2e.Terminal(t, "speak", url+"/r/"+second, "--token", host.Token, "--tone", "440", "--duration", "5s")

	open := func(c *e2e.Caller, name, link string) *page {
		p := openBrowser(t, name, bobsVoice.record(t))
		p.open(url)
		p.run(fmt.Sprintf(`(localStorage.setItem("rotunda.identity", JSON.stringify({user: %q, name: %q, token: %q})), true)`, c.User, name, c.Token))
		p.open(url + "/r/" + link + "#key=" + key)
		return p
	}
	bob, ada := open(known, "Bob", first.ID), open(host, "Ada", second)
	bob.sees("Go to the next room")
	bob.screen("erased-occurrence")
	bob.clickOn(`//a[@class="next-occurrence"]`)
	bob.press("Start listening")
	bob.until("listens", phase("live"), e2e.Patience)
	speech.Wait(e2e.Patience)

	host.Call("DELETE", "/v1/rooms/"+second+"/participants/eve", `{"ban":true}`, http.StatusOK, nil)
	ada.sees("A ban ended the room")
	ada.press("Share")
	ada.until("has a new link", fmt.Sprintf(`(l => l?.includes("#key=") && !l.includes(%q))(document.querySelector(".link-text")?.textContent)`, key), e2e.Patience)
	ada.screen("link-after-ban")
	(&e2e.Caller{T: t, URL: url}).Call("GET", "/v1/rooms/"+second+"?key="+key, "", http.StatusNotFound, nil)
	bob.run(phase("live"))

	third := end(second)
	bob.until("plays the replay", replayAudio+`?.duration > 1`, e2e.Patience)
	ada.open(url + "/r/" + third)
	ada.menu("Change schedule")
	const setStart = `(i => { i.value = %q; i.dispatchEvent(new Event("input", {bubbles: true})); return true })(document.querySelector("[type=datetime-local]"))`
	ada.run(fmt.Sprintf(setStart, start.AddDate(0, 0, 31).Format("2006-01-02T15:04")))
	ada.sees("Skip the rooms of this series before the new time")
	ada.run(`!document.querySelector("#schedule-form").checkValidity()`)
	ada.clickOn(`//input[@name="skip-later"]`)
	ada.screen("skip-later")
	ada.press("Save")
	ada.until("has moved the room", `!document.querySelector("dialog")`, e2e.Patience)

	ada.open(url + "/r/" + second)
	ada.until("has the replay", replayAudio+`?.duration > 1`, e2e.Patience)
	ada.press("Share")
	ada.sees("Revoking the link covers the whole series")
	ada.screen("replay-invitation")
	ada.press("Revoke link")
	ada.sees("There is no invitation link.")
	bob.sees("This room is not available")
	e2e.Until(t, "the next room refuses the link too", func() bool {
		status, _ := known.Ask("GET", "/v1/rooms/"+third+"?key="+key, "", "")
		return status == http.StatusNotFound
	})
}
