package page

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"rotunda/tools/e2e"
)

// An imitated iPhone catches up without a tap. It keeps its position in the recording through a system pause, a stop and the room's end.
func TestPageCatchesUpOnAnIPhone(t *testing.T) {
	mesh := sharedNode(t)
	ada, room := roomWithTone(t, mesh, "A phone in a tunnel")
	ada.Call("POST", "/v1/rooms/"+room+"/recording", "", http.StatusOK, nil)
	ada.Call("PATCH", "/v1/rooms/"+room+"/recording", `{"access":"link"}`, http.StatusOK, nil)
	bob := openPhone(t, "Bob", iPhone)
	bob.first(withoutOpus)
	bob.away(false)
	bob.open(mesh.URLs[0] + "/r/" + room)
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.hearsTone(live)
	bob.until("is ready for an outage", readyToResume, e2e.Patience)
	for range 2 {
		bob.awayFor(replayableOutage)
		bob.hearsTone(again)
		bob.press("Skip to live")
		bob.hearsTone(live)
	}

	const earlier = `document.querySelector("audio[src^=blob]")`
	bob.press("REC")
	bob.press("Listen from the start")
	bob.until("plays the recording", earlier+`?.currentTime > 2`, e2e.Patience)
	bob.system(`act("pause")`)
	bob.until("has paused", earlier+`.paused && navigator.mediaSession.playbackState === "paused"`, e2e.Patience)
	bob.system(`act("play")`)
	bob.until("continues", earlier+`.currentTime > 4`, e2e.Patience)
	played := evalNumber(bob.page, `(time => (testPhone.act("stop"), time))(`+earlier+`.currentTime)`)
	bob.press("Start listening")
	bob.sees("Continue where you stopped")
	bob.screen("bookmark")
	bob.press("Continue where you stopped")
	bob.hearsTone(again)
	bob.press("Pause")
	played += evalNumber(bob.page, earlier+`.currentTime`)
	ada.Call("POST", "/v1/rooms/"+room+"/end", "", http.StatusOK, nil)
	bob.until("has the replay at that position", fmt.Sprintf(`Math.abs(document.querySelector(".replay-main audio")?.currentTime - %f) < 1`, played), e2e.Patience)
}

// Seven tabs show captions over HTTP/1.1. Each one loads and receives new lines and events, and the first can still mute and unmute.
func TestPageCommandsPassWithManyTabs(t *testing.T) {
	node := sharedNode(t).URLs[0]
	p := openBrowser(t, "Ada", adasVoice.record(t))
	link := p.opensRoom(node, "Many tabs")
	p.speaksUp()
	p.run(`performance.getEntriesByType("navigation")[0].nextHopProtocol === "http/1.1"`)
	ada := (&layoutChecker{page: p}).identity()
	ada.T, ada.URL = t, node
	room, _, _ := strings.Cut(strings.TrimPrefix(link, "/r/"), "?")
	postCaptions(&ada, room, captionLine{ID: "1", Lang: "en", Text: "Good evening."})
	p.press("Captions")
	allShow := func(text string) {
		p.until("shows in all tabs: "+text, fmt.Sprintf(`[window, ...testTabs].every((tab) => tab.document.body?.textContent.includes(%q))`, text), e2e.Patience)
	}
	for range 6 {
		p.run(`(window.testTabs ??= []).push(open(location.href, "", "popup")) > 0`)
		allShow("Good evening.")
	}
	for _, button := range []string{"Mute", "Unmute"} {
		p.press(button)
		e2e.Until(t, "the node has received "+button, func() bool {
			var view struct {
				Participants map[string]struct{ Muted bool }
			}
			ada.Call("GET", "/v1/rooms/"+room, "", http.StatusOK, &view)
			return view.Participants[ada.User].Muted == (button == "Mute")
		})
	}
	postCaptions(&ada, room, captionLine{ID: "2", Lang: "en", Text: "Good night."})
	allShow("Good night.")
	ada.Call("POST", "/v1/rooms/"+room+"/end", "", http.StatusOK, nil)
	allShow("This room has ended")
}
