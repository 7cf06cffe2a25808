package page

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"rotunda/tools/e2e"
)

// pollNow is a script that makes a page or an embedded player ask its node at once, and not at its next poll.
const pollNow = `document.dispatchEvent(new Event("visibilitychange"))`

// embedsOnce opens a third-party page that embeds a link with the custom element.
func (p *page) embedsOnce(node, link string) {
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/html")
		fmt.Fprintf(w, `<!doctype html><title>A blog</title><link rel="icon" href="data:," /><meta name="viewport" content="width=device-width" />`+
			`<script src="%s/rotunda-room.js"></script><rotunda-room src="%s"></rotunda-room>`, node, link)
	}))
	p.t.Cleanup(site.Close)
	p.open(site.URL)
}

// playerShows waits until the embedded player links to a room and says the words.
func (p *page) playerShows(room, words string) {
	p.t.Helper()
	const shows = `(%s, document.querySelector("#open").href.includes(%q) && document.body.innerText.includes(%q))`
	p.untilInFrame("the player shows "+words, fmt.Sprintf(shows, pollNow, room, words))
}

// nextOccurrence waits for the room that follows an ended one.
func nextOccurrence(t *testing.T, c *e2e.Caller, room string) string {
	t.Helper()
	var found struct{ Next struct{ ID string } }
	e2e.Until(t, "the next room exists", func() bool {
		c.Call("GET", "/v1/rooms/"+room+"/next", "", http.StatusOK, &found)
		return found.Next.ID != ""
	})
	return found.Next.ID
}

// A site embeds a series once, and two visitors open the live links of the series and of its host. All three follow week 2.
func TestOneLinkFollowsASeries(t *testing.T) {
	node := e2e.StartNode(t).URLs[0]
	ada := e2e.NewCaller(t, node, "Ada")
	var first struct{ ID string }
	const weekly = `{"title":"Tides","record":true,"startsAt":%q,"repeat":{"rule":"weekly","timeZone":"UTC"}}`
	ada.Call("POST", "/v1/rooms", fmt.Sprintf(weekly, time.Now().Add(time.Hour).Format(time.RFC3339)), http.StatusCreated, &first)
	speak := func(room, duration string) *e2e.Command {
		ada.Call("POST", "/v1/rooms/"+room+"/start", "", http.StatusOK, nil)
		ada.Call("POST", "/v1/rooms/"+room+"/recording", "", http.StatusOK, nil)
		return e2e.Terminal(t, "speak", node+"/r/"+room, "--token", ada.Token, "--tone", "440", "--duration", duration)
	}
	publish := func(room string) {
		ada.Call("POST", "/v1/rooms/"+room+"/end", "", http.StatusOK, nil)
		ada.Call("PATCH", "/v1/rooms/"+room+"/recording", `{"access":"public"}`, http.StatusOK, nil)
	}
	replayOf := func(room string) string {
		return fmt.Sprintf(`(%s, document.querySelector("#replay audio")?.currentSrc.includes(%q) === true)`, pollNow, room)
	}
	series := node + "/r/" + first.ID + "?live"
	reader, bob, cyd := openBrowser(t, "a reader", bobsVoice.record(t)), openBrowser(t, "Bob", bobsVoice.record(t)), openBrowser(t, "Cyd", bobsVoice.record(t))
	reader.embedsOnce(node, series)
	reader.playerShows(first.ID, "Starts")
	bob.open(series)
	bob.press("Share")
	bob.sees(series)
	bob.look("share-series")

	speak(first.ID, "4s").Wait(e2e.Patience)
	publish(first.ID)
	second := nextOccurrence(t, ada, first.ID)
	reader.playerShows(first.ID, "Next: ")
	reader.untilInFrame("the player has week 1's replay", replayOf(first.ID))
	reader.picture("embed-between-weeks")
	bob.open(series)
	bob.sees("Go to the next room")
	cyd.open(node + "/u/" + ada.User + "?live")
	cyd.sees("Upcoming")
	cyd.sees("Replays")

	reader.untilInFrame("the replay plays", `(a => (a.loop = true, a.play(), a.currentTime > 0))(document.querySelector("#replay audio"))`)
	speak(second, "10m")
	for _, p := range []*page{cyd, bob} {
		p.until("goes to week 2", fmt.Sprintf(`location.pathname === "/r/%s"`, second), 30*time.Second+e2e.Patience)
		p.sees("Start listening")
	}
	reader.playerShows(first.ID, "Tides") // playback is not interrupted
	reader.untilInFrame("the replay is paused", `(document.querySelector("#replay audio").pause(), true)`)
	reader.playerShows(second, "Live now")
	reader.untilInFrame("week 2 plays", playScript)
	publish(second)
	reader.playerShows(second, "Next: ")
	reader.untilInFrame("the player has week 2's replay", replayOf(second))
	cyd.open(series)
	cyd.until("gets the latest replay", fmt.Sprintf(`location.pathname === "/r/%s"`, second), e2e.Patience)
	for _, p := range []*page{reader, bob, cyd} {
		p.noErrors()
	}
}
