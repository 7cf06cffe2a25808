package page

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"

	"rotunda/tools/e2e"
)

// because opens the fold of that name in the sheet of a person, writes why, and does it.
func (p *page) because(fold, why string) {
	p.t.Helper()
	in := fmt.Sprintf(`//dialog//details[summary[contains(., %q)]]`, fold)
	p.clickOn(in + `/summary`)
	p.clickOn(in + `//input[not(@type="checkbox")]`)
	if err := chromedp.Do(p.ctx, chromedp.KeyEvent(why)); err != nil {
		p.t.Fatalf("%s: type %q: %v", p.who, why, err)
	}
	p.pressInDialog(fold)
	p.until("has done it", `document.querySelector("dialog[open]") === null`, e2e.Patience)
}

// choosesBob opens the sheet of Bob, on stage, once no note stands before him.
func (p *page) choosesBob() {
	p.t.Helper()
	p.until("has no note before the stage", `document.querySelector(".note") === null`, e2e.Patience)
	p.press("Bob, Speaker")
	p.until("has the sheet of a person", `document.querySelector("dialog[open]") !== null`, e2e.Patience)
}

// unbroken fails where words have become elements, or have run.
func (p *page) unbroken() {
	p.t.Helper()
	ok, err := chromedp.Run(p.ctx, chromedp.Evaluate[bool](`!document.querySelector("#app script, #app b, .note img, .farewell img") && !document.title.startsWith("broken")`))
	if err != nil || !ok {
		p.t.Errorf("%s: words became elements (%v)", p.who, err)
	}
}

// TestPageModerationReasons: whoever is turned down, muted, warned, removed or banned reads why, in the host's own words and as words; nobody
// else in the room does.
func TestPageModerationReasons(t *testing.T) {
	expect(t, "403")
	mesh := sharedNode(t)
	ada := openBrowser(t, "Ada", adasVoice.record(t))
	bob := openBrowser(t, "Bob", bobsVoice.record(t))
	cyd := openBrowser(t, "Cyd", bobsVoice.record(t))

	link := ada.opensRoom(mesh.URLs[0], "Reasons")
	for _, p := range []*page{bob, cyd} {
		p.open(mesh.URLs[0] + link + "?raw")
		p.fill("Your name", p.who)
		p.press("Start listening")
		p.sees("Ask to speak")
	}
	told := func(said, why string) {
		t.Helper()
		bob.sees(said + why)
		bob.unbroken()
		cyd.doesNotSee(why)
	}
	inCrowd := `//section[contains(@class, "crowd")]//button[contains(., "Bob")]`

	bob.press("Ask to speak")
	ada.seesHands(1)
	ada.clickOn(inCrowd)
	ada.because("Decline with reason", `<img src=x onerror="document.title='broken'">`)
	told("Your request to speak was declined: ", `<img src=x onerror="document.title='broken'">`)
	bob.look("declined-with-a-reason")

	bob.press("Ask to speak")
	ada.press("Approve Bob")
	bob.speaksUp()
	ada.until("sees Bob's open microphone", tile("Bob", "muted", "false"), e2e.Patience)
	ada.choosesBob()
	ada.because("Mute with reason", `<b>Your radio</b> is on.`)
	told("You were muted by a host: ", `<b>Your radio</b> is on.`)
	ada.until("sees that he is muted", tile("Bob", "muted", "true"), e2e.Patience)

	ada.choosesBob()
	ada.because("Warn", `Let others finish & {reason}`)
	told("Warning from a host: ", `Let others finish & {reason}`)

	remove := func(why string, ban bool) {
		ada.press("Remove from room")
		ada.fill("Reason (optional)", why)
		if ban {
			ada.tick("Ban from this room")
		}
		ada.press(map[bool]string{false: "Yes, remove Bob", true: "Yes, ban Bob"}[ban])
	}
	ada.choosesBob()
	remove(`Third time. "><script>document.title='broken'</script>`, false)
	bob.sees("You were removed from this room")
	told("Reason: ", `Third time. "><script>document.title='broken'</script>`)
	bob.look("removed-with-a-reason")
	ada.until("sees that he is not there", `![...document.querySelectorAll("section.crowd button")].some((person) => person.textContent.includes("Bob"))`, e2e.Patience)

	bob.press("Rejoin")
	bob.sees("Ask to speak")
	ada.clickOn(inCrowd)
	remove("مرحبا <b>نور</b>", true)
	bob.sees("You cannot rejoin this room")
	bob.sees("Reason: ")
	bob.sees("مرحبا <b>نور</b>")
	bob.unbroken()
	cyd.doesNotSee("<b>نور</b>")
}
