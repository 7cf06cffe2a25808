package page

import (
	"strings"
	"testing"

	"rotunda/tools/e2e"
)

// countTaps is a page script that counts the user's clicks and the requests for a microphone. Each request may show a prompt, which is
// another tap.
const countTaps = `{
	window.testTaps = window.testCaptures = 0;
	addEventListener("pointerdown", () => testTaps++, true);
	const capture = navigator.mediaDevices.getUserMedia.bind(navigator.mediaDevices);
	navigator.mediaDevices.getUserMedia = (constraints) => (testCaptures++, capture(constraints));
	navigator.clipboard.writeText = async (text) => { window.testCopied = text };
}`

// From the front page, a new host is heard after five taps at most. Her listener is in another app, and is offered a browser once.
func TestPageNewHostIsHeardAfterFiveTaps(t *testing.T) {
	node := sharedNode(t).URLs[0]
	ada, bob := openBrowser(t, "Ada", adasVoice.record(t)), openBrowser(t, "Bob", bobsVoice.record(t))
	ada.first(countTaps)
	ada.open(node + "/?raw")
	ada.press("Start a room")
	ada.until("can type the title", `document.activeElement.name === "title"`, e2e.Patience)
	ada.key("Tides")
	ada.fill("Your name", "Ada")
	ada.press("Go live")
	ada.sees("No one else is here")
	if n := evalNumber(ada, `testCaptures`); n != 0 {
		t.Errorf("the page asked for the microphone %v times before her tap", n)
	}
	ada.screen("host-alone")
	ada.press("Start speaking")
	ada.sees("You are live")
	if taps := evalNumber(ada, `testTaps + testCaptures`); taps > 5 {
		t.Errorf("she needed %v taps, want at most 5", taps)
	}
	link, _, _ := strings.Cut(ada.location(), "?")
	ada.clickOn(`//div[@class="invite"]/button`)
	ada.until("has copied the room's link", `window.testCopied === "`+link+`"`, e2e.Patience)

	bob.first(`Object.defineProperty(navigator, "userAgent", {value: navigator.userAgent + " Instagram 330.0"})`)
	bob.realTaps = true
	bob.open(link)
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.hears(adasVoice, true)
	ada.until("no longer sees the link", `!document.querySelector(".invite")`, e2e.Patience)
	bob.sees("Open in a browser")
	bob.screen("browser-offer")
	bob.press("Open in a browser")
	bob.sees("The link signs you in there.")
	bob.doesNotSee("does not allow the microphone")
	bob.open(link)
	bob.press("Start listening")
	bob.menu("Your profile") // the offer loads with the menu
	bob.doesNotSee("Open in a browser")

	// Safari has no noise filter that a page can switch.
	ada.run(`(navigator.mediaDevices.getSupportedConstraints = () => ({echoCancellation: true}), true)`)
	ada.press("Microphone settings")
	ada.until("is not offered Basic",
		`[...document.querySelector("select[name=noise]")?.options ?? []].map((o) => o.text).join() === "Enhanced,Off"`, e2e.Patience)
	ada.noErrors()
	bob.noErrors()
}
