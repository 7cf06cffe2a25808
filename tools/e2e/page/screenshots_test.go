package page

import (
	"testing"

	"github.com/chromedp/chromedp"

	"rotunda/tools/e2e"
)

// TestPageScreens reaches every main screen and checks that nothing on it is wider than a small phone, and that axe finds nothing. `make screens`
// keeps pictures for people to look at.
func TestPageScreens(t *testing.T) {
	expect(t, "404")
	mesh := sharedNode(t)
	ada := openBrowser(t, "Ada", adasVoice.record(t))
	bob := openBrowser(t, "Bob", bobsVoice.record(t))

	ada.open(mesh.URLs[0] + "/?raw")
	ada.until("has the lobby", `document.querySelector(".shimmer") === null`, e2e.Patience)
	ada.screen("lobby-empty")
	ada.press("Start a room")
	ada.fill("Room title", "An evening with old radios")
	ada.fill("Your name", "Ada Lovelace")
	ada.picture("create-short")
	ada.clickOn(`//summary[.="More options"]`)
	ada.fill("Description", "Valves, crystal sets and the voices that came out of them.\nBring your own stories.")
	ada.screen("create")
	ada.press("Go live")
	ada.until("is in her room", phase("live"), e2e.Patience)
	ada.screen("host-without-microphone")
	ada.press("Start speaking")
	ada.sees("You are live")
	ada.menu("Room settings")
	ada.clickOn(`//label[contains(., "Limit loud speakers")]`) // the test's tones are louder than speech, and would be marked in the pictures
	ada.closes()

	bob.open(mesh.URLs[0] + "/?raw")
	bob.sees("An evening with old radios")
	bob.screen("lobby")
	bob.press("An evening with old radios")
	bob.fill("Your name", "Bob")
	bob.until("sees Ada", tile("Ada Lovelace", "live", "true"), e2e.Patience)
	bob.screen("preview")
	bob.press("Start listening")
	bob.until("sees Ada's ring", tile("Ada Lovelace", "speaking", "true"), e2e.Patience)
	bob.screen("listening")
	bob.press("Ask to speak")
	bob.sees("You are next")
	bob.screen("hand-up")
	ada.sees("Requests to speak")
	ada.until("sees the hand", `document.querySelector(".request") !== null`, e2e.Patience)
	ada.screen("host-with-queue")
	ada.press("Approve Bob")
	bob.press("Turn on microphone")
	bob.press("Unmute")
	ada.until("sees Bob's ring", tile("Bob", "speaking", "true"), e2e.Patience)
	ada.screen("two-speakers")
	bob.press("Microphone settings")
	bob.screen("microphone")
	bob.press("Done")
	ada.press("Bob, Speaker")
	ada.screen("person")
	ada.press("Remove from room")
	ada.screen("remove")
	ada.press("Yes, remove Bob")
	bob.sees("You were removed")
	bob.screen("removed")
	ada.press("More")
	ada.press("End room")
	ada.screen("end")
	ada.press("End for everyone")
	bob.open(ada.location())
	bob.sees("This room has ended")
	bob.screen("ended")
	ada.press("Delete this room…")
	ada.screen("delete")
	ada.press("Delete permanently")
	ada.sees("This room was deleted")
	bob.open(ada.location())
	bob.sees("This room was deleted")
	bob.open(mesh.URLs[0] + "/r/nosuchroom")
	bob.sees("Room not found")
	bob.sees("nosuchroom") // so that a typing error can be seen
	bob.screen("unknown")
}

// screen checks a main screen as it is now: in English on a light phone and, from right to left, in Arabic on a dark desktop. With
// pictures it shows each language in both sizes and both colour schemes.
func (p *page) screen(name string) {
	p.t.Helper()
	if p.checkedBriefly(name) {
		return
	}
	for _, language := range []string{"en", "ar"} {
		as := name
		if language != "en" {
			p.speaks(language)
			as += "-" + language
		}
		p.fits(as)
		for _, s := range []size{phone, desktop} {
			for _, scheme := range []string{"light", "dark"} {
				checked := (language == "en") == (s == phone) && (s == phone) == (scheme == "light")
				if !checked && !pictures {
					continue
				}
				p.show(s, scheme)
				p.picture(as + "-" + s.name + "-" + scheme)
				if checked {
					rules := everything
					if s == desktop {
						rules = appearance
					}
					p.accessible(as+", "+s.name+", "+scheme, rules)
				}
			}
		}
	}
	p.speaks("en")
	p.show(phone, "light")
}

// fits checks that nothing is wider than the narrowest phone still made. What is folded away keeps the size that it had on another screen.
func (p *page) fits(name string) {
	p.t.Helper()
	p.show(size{"small", 320, 568}, "light")
	const wide = `[...document.querySelectorAll("body *")].filter(e => e.checkVisibility() && !e.closest("svg, .hidden, font") && e.getBoundingClientRect().right > 321).map(e => e.className || e.tagName).join(", ")`
	if got, err := chromedp.Run(p.ctx, chromedp.Evaluate[string](wide)); err != nil || got != "" {
		p.t.Errorf("%s: on 320 pixels these stand out: %s (%v)", name, got, err)
	}
}
