package page

import (
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"rotunda/tools/e2e"
)

// TestPageModes: each kind of room as its host chooses it in the form, the last three while it is live, and what it means on the page of the
// host and on that of a listener; and how long those who ask may have to wait, on the page of each who is concerned.
func TestPageModes(t *testing.T) {
	mesh := sharedNode(t)
	ada, bob := openBrowser(t, "Ada", adasVoice.record(t)), openBrowser(t, "Bob", bobsVoice.record(t))
	ada.open(mesh.URLs[0] + "/?raw")
	ada.press("Start a room")
	ada.fill("Room title", "All kinds")
	ada.fill("Your name", "Ada")
	ada.clickOn(`//summary[contains(., "More options")]`)
	ada.choose("Room type", "lecture")
	ada.chosen("Who can ask to speak", "closed")
	ada.press("Go live")
	ada.until("is in her room", phase("live"), e2e.Patience)
	link := strings.TrimPrefix(ada.location(), mesh.URLs[0])
	room := strings.TrimPrefix(link, "/r/")
	ada.speaksUp()

	// A talk: nobody may ask.
	bob.open(mesh.URLs[0] + link + "?raw")
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.sees("Requests to speak are turned off.")
	bob.until("may not ask", mayAsk(false), e2e.Patience)
	bob.look("mode-lecture")

	// Questions: Bob may ask, and how long that takes is not known before one was answered. A microphone that comes anew is muted.
	ada.becomes("qa", "everyone")
	bob.until("may ask", mayAsk(true), e2e.Patience)
	bob.doesNotSee("Requests to speak are turned off.")
	bob.press("Ask to speak")
	bob.sees("Your hand is raised. You are next.")
	bob.doesNotSee("Estimated wait")
	ada.seesHands(1)
	ada.press("Approve Bob")
	bob.speaksUp()
	bob.open(bob.location())
	bob.press("Go on stage")
	bob.press("Turn on microphone")
	bob.sees("You are muted")

	// A conversation: who has come back by loading the page anew is muted all the same, as the page says. Now it is known how long an answer
	// takes.
	ada.becomes("discussion", "everyone")
	bob.press("Unmute")
	bob.sees("You are live")
	bob.open(bob.location())
	bob.press("Go on stage")
	bob.press("Turn on microphone")
	bob.sees("ou are muted")
	bob.press("Unmute")
	bob.sees("You are live")
	ada.hears(bobsVoice, true)
	cyd, dee := e2e.NewCaller(t, mesh.URLs[0], "Cyd"), e2e.NewCaller(t, mesh.URLs[0], "Dee")
	e2e.Terminal(t, "listen", mesh.URLs[0]+"/r/"+room, "--token", cyd.Token, "--duration", "10m") // who is not there keeps no place in the queue
	cyd.Call("POST", "/v1/rooms/"+room+"/requests", "{}", http.StatusOK, nil)
	ada.seesHands(1)
	bob.sees("1 waiting to speak.")
	bob.doesNotSee("Estimated wait")

	// Everybody gets a turn: Cyd has one at once, only one microphone is open, and waiting is turns of the length that was set.
	ada.becomes("rotation", "everyone")
	for _, p := range []*page{ada, bob} {
		p.sees("Cyd has")
		p.until("sees nobody else's microphone open", `[...document.querySelectorAll("[data-muted=false]")].length <= 1`, e2e.Patience)
	}
	ada.press("Next turn") // nobody else waits, and what that turn took says nothing of those of another length
	ada.menu("Turns")
	ada.choose("Turn length", "600")
	ada.pressInDialog("Save")
	for _, p := range []*page{ada, bob} {
		p.sees("The next person to ask gets a turn.")
	}
	dee.Follow(room) // the turn of a user without a connection ends early
	dee.Call("POST", "/v1/rooms/"+room+"/requests", "{}", http.StatusOK, nil)
	ada.sees("Dee has")
	asks := func() {
		t.Helper()
		bob.press("More")
		bob.press("Stop speaking")
		bob.press("Ask to speak")
		bob.sees("Your hand is raised. You are next.")
	}
	asks()
	ada.press("Approve Bob") // before his turn: his microphone is on, and muted
	bob.sees("ou are muted")
	asks()
	next := bob.waits("Your hand is raised. You are next.")
	cyd.Call("POST", "/v1/rooms/"+room+"/requests", "{}", http.StatusOK, nil)
	ada.seesHands(2)
	for p, words := range map[*page]string{ada: "", bob: "2 waiting to speak."} {
		if last := p.waits(words); next < 1 || next > 10 || last <= next || last > 20 {
			t.Errorf("%s sees %d minutes for the last of two, and Bob %d for the first: want up to a turn of 10 minutes each", p.who, last, next)
		}
	}
	bob.look("mode-rotation")
	ada.screen("mode-rotation-host")
	bob.sees("Your microphone turns on when your turn begins.")
	ada.tapsTwice(ada.press, "Next turn")
	bob.sees("Your turn:")
	ada.sees("Bob has")
	ada.hears(bobsVoice, true) // without a tap of Bob's
	bob.sees("You are live")

	looks := openBrowser(t, "Eve", bobsVoice.record(t))
	looks.open(mesh.URLs[0] + "/")
	looks.until("is told in the lobby how long that may take", `/1 waiting to speak\.\s+Estimated wait: \d+ minutes?\./.test(document.querySelector(".rooms .card")?.innerText)`, e2e.Patience)
	looks.look("lobby-busy")
}

// mayAsk is the expression that is true where there is a button to ask that may be pressed, or none.
func mayAsk(may bool) string {
	return fmt.Sprintf(`[...document.querySelectorAll("button")].some(b => b.textContent.includes("Ask to speak") && !b.disabled) === %t`, may)
}

// becomes makes the room one of another kind while it is live, and checks whom that lets ask.
func (p *page) becomes(mode, asking string) {
	p.t.Helper()
	p.menu("Edit room")
	p.choose("Room type", mode)
	p.chosen("Who can ask to speak", asking)
	p.press("Save")
	p.until("has no dialog before them", `document.querySelector("dialog[open]") === null`, e2e.Patience)
}

// chosen checks what the field of that label has.
func (p *page) chosen(label, value string) {
	p.t.Helper()
	p.until(fmt.Sprintf("has %s for %q", value, label), fmt.Sprintf(`[...document.querySelectorAll("label")].find(l => l.textContent.includes(%q))?.querySelector("select").value === %q`, label, value), e2e.Patience)
}

// speaksUp turns the microphone on and unmutes it. That is one tap for a host who has just started the room, and two for others.
func (p *page) speaksUp() {
	p.t.Helper()
	p.until("can turn the microphone on", `/Start speaking|Turn on microphone/.test(document.querySelector(".dock .mic-button")?.textContent)`, e2e.Patience)
	if strings.Contains(p.textNow(), "Start speaking") {
		p.press("Start speaking")
	} else {
		p.press("Turn on microphone")
		p.press("Unmute")
	}
	p.sees("You are live")
	p.until("no longer says that the microphone is muted", `!document.querySelector("#app > [role=status]").textContent.includes("is connected and muted")`, e2e.Patience)
}

// waits is how many minutes the page says that one may have to wait, behind the words.
func (p *page) waits(words string) int {
	p.t.Helper()
	about := regexp.MustCompile(regexp.QuoteMeta(words) + `\s+Estimated wait: (\d+) minutes?\.`)
	p.until("says how long, behind "+words, fmt.Sprintf(`/%s/.test(document.body.innerText)`, about), e2e.Patience)
	text, err := chromedp.Run(p.ctx, chromedp.Evaluate[string](`document.body.innerText`))
	found := about.FindStringSubmatch(text)
	if err != nil || found == nil {
		p.t.Fatalf("%s: no %q in %s (%v)", p.who, about, text, err)
	}
	n, err := strconv.Atoi(found[1])
	if err != nil {
		p.t.Fatal(err)
	}
	return n
}
