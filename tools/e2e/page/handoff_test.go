package page

import (
	"net/http"
	"strings"
	"testing"

	"rotunda/tools/e2e"
)

// TestPageHandoff sends a room's audience to another room. Cyd is a speaker and follows without a tap. She is then sent on
// from the lobby's mini player, and finally declines a room with rules.
func TestPageHandoff(t *testing.T) {
	mesh := sharedNode(t)
	node := mesh.URLs[0]
	ada, bob, cyd := openBrowser(t, "Ada", adasVoice.record(t)), openBrowser(t, "Bob", bobsVoice.record(t)), openBrowser(t, "Cyd", adasVoice.record(t))
	ada.opensRoom(node, "Morning tides")
	bob.opensRoom(node, "An evening with old radios")
	bob.speaksUp()
	first, second := roomOf(ada), roomOf(bob)
	callerOf := func(p *page) *e2e.Caller {
		c := (&layoutChecker{page: p}).identity()
		c.T, c.URL = t, node
		return &c
	}
	cyd.open(node + "/r/" + first + "?raw")
	cyd.fill("Your name", "Cyd")
	cyd.press("Start listening")
	cyd.until("listens", phase("live"), e2e.Patience)
	callerOf(ada).Call("POST", "/v1/rooms/"+first+"/invitations", `{"user":"`+callerOf(cyd).User+`"}`, http.StatusOK, nil)
	cyd.press("Join as speaker")
	cyd.speaksUp()

	ada.press("More")
	ada.press("End room")
	ada.press("Send listeners to another room")
	ada.sees("Hosted by Bob")
	ada.screen("handoff-choose")
	ada.press("An evening with old radios")
	ada.sees("to answer")
	bob.sees("Ada wants to send")
	bob.accessible("handoff request", everything) // the request expires, so there is time only for one check
	bob.picture("handoff-request")
	bob.press("Accept")
	ada.sees("Your listeners will have ten seconds to decline.")
	ada.picture("handoff-accepted")
	countdown := cyd.expects("Joining in")
	ada.press("End and send listeners")
	countdown()
	cyd.picture("handoff-countdown")
	cyd.hears(bobsVoice, true)
	cyd.until("has connected during the countdown", `(() => {
		const requests = performance.getEntriesByType("resource").filter((r) => r.name.includes("`+second+`/whep"));
		return requests.length === 2 && requests[0].name.includes("hold") && requests[1].name.endsWith("/start") && requests[1].startTime - requests[0].startTime > 5000;
	})()`, e2e.Patience)
	cyd.sees("Ask to speak")
	if got := roomOf(cyd); got != second {
		t.Errorf("Cyd is in room %s, want %s", got, second)
	}
	ada.sees("This room has ended")
	ada.doesNotSee("Up next")

	handOff := func(from *e2e.Caller, source string, to *e2e.Caller, target string) {
		t.Helper()
		from.Call("POST", "/v1/rooms/"+target+"/handoff-requests", `{"from":"`+source+`"}`, http.StatusOK, nil)
		to.Call("POST", "/v1/rooms/"+target+"/handoff-requests/"+from.User+"/accept", "", http.StatusOK, nil)
		from.Call("POST", "/v1/rooms/"+source+"/handoff", `{"to":"`+target+`"}`, http.StatusOK, nil)
	}
	ada.open(node + "/?raw")
	ada.press("Start a room")
	ada.fill("Room title", "Night tides")
	ada.press("Go live")
	ada.speaksUp()
	third := roomOf(ada)
	cyd.press("All rooms")
	cyd.until("has the mini player", `document.querySelector(".player") !== null`, e2e.Patience)
	handOff(callerOf(bob), second, callerOf(ada), third)
	cyd.until("plays the third room in the lobby", `document.querySelector(".player-title")?.textContent === "Night tides"`, e2e.Patience)
	cyd.hears(adasVoice, true)
	if strings.Contains(cyd.location(), "/r/") {
		t.Errorf("Cyd has left the lobby for %s", cyd.location())
	}

	// A room with rules is never joined automatically.
	dan := e2e.NewCaller(t, node, "Dan")
	var fourth struct{ ID string }
	dan.Call("POST", "/v1/rooms", `{"title":"Late news","rules":"One at a time.\nBe kind."}`, http.StatusCreated, &fourth)
	cyd.clickOn(`//button[@class="player-room"]`)
	cyd.sees("Ask to speak")
	handOff(callerOf(ada), third, dan, fourth.ID)
	cyd.sees("Be kind.")
	cyd.doesNotSee("Joining in")
	cyd.screen("handoff-rules")
	(&layoutChecker{page: cyd}).checkDialog("handoff")
	cyd.press("No, thanks")
	cyd.until("has declined", `!document.querySelector("dialog")`, e2e.Patience)
	cyd.sees("This room has ended")
	cyd.hearsNothing()

	// Declining during the countdown cancels it. The page clicks by itself, so that a busy machine cannot miss the deadline.
	eve := e2e.NewCaller(t, node, "Eve")
	source, target := eve.Room("Short waves"), dan.Room("Long waves")
	cyd.open(node + "/r/" + source + "?raw")
	cyd.press("Start listening")
	cyd.until("listens", phase("live"), e2e.Patience)
	cyd.run(`!!setInterval(() => {
		const dialog = document.querySelector("dialog");
		if (window.declinedAt || !dialog?.textContent.includes("Joining in")) return;
		[...dialog.querySelectorAll("button")].find((b) => b.textContent.includes("No, thanks")).click();
		window.declinedAt = performance.now();
	}, 100)`)
	handOff(eve, source, dan, target)
	cyd.until("has waited past the countdown", `performance.now() - window.declinedAt > 11000`, e2e.Patience)
	if got := roomOf(cyd); got != source {
		t.Errorf("after declining, Cyd is in room %s, want %s", got, source)
	}
}
