package page

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"rotunda/tools/e2e"
)

// TestPageHostTools is what a room's people do beyond speaking: rules at the door, the crowd, reactions, invitations, links, turns,
// warnings, roles, the lock, the record, reports, and how a room is shared. Every screen is checked for accessibility.
func TestPageHostTools(t *testing.T) {
	mesh := sharedNode(t)
	ada := openBrowser(t, "Ada", adasVoice.record(t))
	bob := openBrowser(t, "Bob", bobsVoice.record(t))
	cyd := openBrowser(t, "Cyd", bobsVoice.record(t))
	title := "Tides and sandbanks " + t.Name()[:4]

	ada.open(mesh.URLs[0] + "/?raw")
	ada.until("has the lobby", `document.querySelector(".shimmer") === null`, e2e.Patience)
	ada.press("Start a room")
	ada.fill("Room title", title)
	ada.fill("Your name", "Ada")
	ada.clickOn(`//summary[contains(., "More options")]`)
	ada.fill("Room rules", "One at a time. Be kind.")
	ada.fill("Topics", "sea, Walks")
	ada.screen("create-more")
	ada.press("Go live")
	ada.until("is in her room", phase("live"), e2e.Patience)
	link := strings.TrimPrefix(ada.location(), mesh.URLs[0])
	ada.speaksUp()

	// Bob finds the room by its topic, and reads the rules before he is let in.
	bob.open(mesh.URLs[0] + "/?raw")
	bob.press("walks")
	bob.press(title)
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.sees("One at a time. Be kind.")
	bob.until("is not in without a word to the rules", phase("preview"), e2e.Patience)
	bob.screen("rules")
	bob.press("I agree to the room rules")
	bob.hears(adasVoice, true)

	// Cyd comes by a link that asks to speak: a hand is up at once, and hosts still decide.
	cyd.open(mesh.URLs[0] + link + "?raw&speak")
	cyd.fill("Your name", "Cyd")
	cyd.press("Start listening")
	cyd.press("I agree to the room rules")
	cyd.sees("You are next")
	ada.until("sees both in the crowd", `document.querySelectorAll(".face").length === 2`, e2e.Patience)
	ada.look("host-with-crowd")
	ada.press("Decline Cyd")
	cyd.sees("declined")

	// A reaction of a listener rises on the host's page, and is counted.
	bob.press("React")
	bob.press("Applause")
	bob.press("Applause")
	ada.until("sees applause", `document.querySelector(".tally")?.textContent.includes("👏")`, e2e.Patience)
	bob.look("reactions")

	// Ada finds Bob in the list, invites him; he accepts.
	ada.press("See all participants")
	ada.fill("Search by name", "bo")
	ada.until("found Bob only", `document.querySelectorAll(".roster li").length === 1`, e2e.Patience)
	ada.screen("people")
	ada.clickOn(`//dialog//button[contains(., "Bob")]`)
	ada.look("person-listening")
	ada.press("Invite to speak")
	bob.sees("Ada invited you to speak.")
	bob.screen("invited")
	bob.press("Join as speaker")
	bob.sees("Turn on microphone")
	bob.press("Microphone settings")
	bob.press("Test microphone")
	bob.until("sees the level of a microphone that nobody hears", `document.querySelector("meter.loudness")?.value > 0.1`, e2e.Patience)
	bob.look("microphone-test")
	bob.press("Done")
	bob.until("has no dialog before him", `document.querySelector("dialog[open]") === null`, e2e.Patience)

	// Bob proposes a link, which waits for Ada.
	bob.press("More")
	bob.press("Suggest a link")
	bob.fill("URL", "www.example.org/tides") // as people paste it
	bob.fill("Description", "The tide table")
	bob.press("Suggest a link")
	cyd.doesNotSee("The tide table")
	ada.press("Pin for everyone")
	cyd.sees("The tide table")

	// Ada makes Bob a co-host, warns Cyd before everybody, and locks the room.
	ada.press("Bob, Speaker")
	ada.screen("person-on-stage")
	ada.press("Make co-host")
	ada.press("Yes, make Bob a co-host")
	bob.sees("Your role is now Co-host.")
	ada.clickOn(`//section[contains(@class, "crowd")]//button[contains(., "Cyd")]`)
	ada.clickOn(`//summary[contains(., "Warn")]`)
	ada.fill("Reason", "Let others finish.")
	ada.tick("Show the warning to everyone")
	ada.pressInDialog("Warn")
	cyd.sees("Warning from a host: Let others finish.")
	bob.sees("Cyd was warned: Let others finish.")
	ada.press("More")
	ada.screen("menu-of-a-host")
	ada.press("Lock room")
	cyd.sees("Locked")

	// Turns, with the time left seen by everybody.
	ada.menu("Turns")
	ada.choose("Turn length", "60")
	ada.screen("turns")
	ada.press("Start turns")
	cyd.press("Ask to speak")
	cyd.sees("Your turn:")
	cyd.sees("You are live") // the console would log a refusal if the turn ended before the automatic unmute
	bob.sees("Cyd has")
	ada.press("Next turn")
	cyd.sees("You are now a listener.")

	// A new title, told again, and the record of all that.
	ada.menu("Edit room")
	ada.fill("Room title", "Tides only")
	ada.press("Save")
	cyd.until("sees the new title", `document.querySelector("h1").textContent === "Tides only"`, e2e.Patience)
	ada.menu("Reintroduce the room")
	cyd.sees("This room is about: Tides only")
	ada.menu("Moderation log")
	ada.sees("warned Cyd")
	ada.sees("locked the room")
	ada.sees("ended Cyd's turn")
	ada.screen("record")
	ada.press("Close")

	// Cyd reports the room; nobody in it is told. Ada shares it.
	cyd.press("More")
	cyd.press("Report this room")
	cyd.tick("Spam or fraud")
	cyd.look("report")
	cyd.press("Send report")
	cyd.sees("Your report was sent.")
	ada.press("Share")
	ada.until("sees a code to be photographed", `document.querySelector("svg.qr path")?.getAttribute("d").length > 1000`, e2e.Patience)
	ada.sees("Create speaker link")
	ada.screen("share")
	ada.press("Close")

	// Ada hands the room over and is a co-host from then on.
	ada.press("Bob, Co-host")
	ada.press("Make host")
	ada.press("Yes, make Bob the host")
	bob.sees("You are the host now")
	bob.screen("new-host")
	bob.press("Done")
	ada.sees("Your role is now Co-host.")
	bob.press("More")
	bob.press("End room")
	bob.press("End for everyone")
	cyd.sees("This room has ended")
	cyd.look("ended-checked")
	for _, p := range []*page{ada, bob, cyd} {
		p.noErrors()
	}
}

// clickOn clicks what the XPath leads to.
func (p *page) clickOn(xpath string) {
	p.t.Helper()
	p.click(xpath, xpath)
}

// choose takes the option of that value in the field of that label.
func (p *page) choose(label, value string) {
	p.t.Helper()
	set := fmt.Sprintf(`(s => { s.value = %q; s.dispatchEvent(new Event("change", {bubbles: true})); return s.value === %q })([...document.querySelectorAll("label")].find(l => l.textContent.includes(%q)).querySelector("select"))`,
		value, value, label)
	if ok, err := chromedp.Run(p.ctx, chromedp.Evaluate[bool](set)); err != nil || !ok {
		p.t.Fatalf("%s: choose %q for %q: %v", p.who, value, label, err)
	}
}
