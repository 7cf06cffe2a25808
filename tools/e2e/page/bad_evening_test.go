package page

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"rotunda/tools/e2e"
)

// ringWidth is a page script that returns by how many pixels a user's loudness widens their ring.
func ringWidth(user string) string {
	return fmt.Sprintf(`(s => s.outlineStyle === "none" ? 0 : parseFloat(s.outlineWidth))
		(getComputedStyle(document.querySelector('[data-user=%q] .ring'), "::before"))`, user)
}

// inQueue is a page script that reports whether the request with this name has exactly these marks, separated by commas.
func inQueue(name, marks string) string {
	return fmt.Sprintf(`[...document.querySelectorAll(".queue .request")].some((e) => e.querySelector(".request-name").textContent === %q &&
		[...e.querySelectorAll(".caution")].map((mark) => mark.textContent).join(", ") === %q)`, name, marks)
}

// A host on a phone stops a hostile caller and reports him. The operator hears the evidence and bans him from the service.
func TestBadEvening(t *testing.T) {
	expect(t, "403")
	t.Setenv("ROTUNDA_REPORTS_AUDIO", "true")
	t.Setenv("ROTUNDA_BRANDING_CONTACT", "appeals@example.org")
	mesh := e2e.StartNode(t)
	node := mesh.URLs[0]
	host, bob, mallory := e2e.NewCaller(t, node, "Ada"), e2e.NewCaller(t, node, "Bob"), e2e.NewCaller(t, node, "Mallory")
	room := host.Room("Night owls")
	path, link := "/v1/rooms/"+room, node+"/r/"+room+"?raw#token="
	ada := openBrowser(t, "Ada", adasVoice.record(t))
	ada.open(link + host.Token)
	ada.press("Go on stage")
	ada.sees("can keep your last minute of speech for this service’s administrators, for up to 30 days")
	ada.speaksUp()
	stage(bob, host, room)
	sendNoise(t, bob, room, roomNoise)
	ada.until("sees Bob's open microphone", tile("Bob", "live", "true")+" && "+tile("Bob", "muted", "false"), e2e.Patience)

	// Mallory sends noise at full scale. Only he has a ring, and the page names him.
	stage(mallory, host, room)
	noise := sendNoise(t, mallory, room, 1)
	ada.waitFor("hears the noise", nil, func(all []heard) (audible bool) {
		for _, h := range all {
			if h.Level > 0.2 {
				t.Errorf("the noise has a level of %.2f, want at most 0.2 (-14 dBFS)", h.Level)
			}
			audible = audible || h.Level > loud
		}
		return audible
	})
	ada.until("sees a wide ring around Mallory", tile("Mallory", "speaking", "true")+" && "+ringWidth(mallory.User)+" >= 4", e2e.Patience)
	ada.until("sees that Mallory is limited", tile("Mallory", "limited", "true"), e2e.Patience)
	ada.run(tile("Bob", "speaking", "false") + " && " + tile("Bob", "limited", "false"))
	ada.screen("evening-blast")
	his := openBrowser(t, "Mallory", adasVoice.record(t))
	his.open(link + mallory.Token)
	his.sees("Your audio is too loud")
	his.open(node)

	// Two taps silence him, and he cannot undo that.
	ada.press("Mallory is too loud")
	ada.pressInDialog("Silence")
	ada.until("sees him silenced", tile("Mallory", "silenced", "true")+" && "+tile("Mallory", "speaking", "false"), e2e.Patience)
	mallory.Call("DELETE", path+"/participants/"+mallory.User+"/mute", "", http.StatusForbidden, nil)
	ada.hearsNothing()
	if !noise.Said("your audio is too loud") {
		t.Error("rotunda speak has not advised Mallory")
	}

	// He takes Ada's name, and so does an accomplice. The stage keeps his name, and the queue marks the other.
	const lookalike = "\u0410da" // with a Cyrillic letter
	mallory.Call("PATCH", "/v1/profile", `{"name":"Ada"}`, http.StatusOK, nil)
	e2e.NewCaller(t, node, lookalike).Call("POST", path+"/requests", "{}", http.StatusOK, nil)
	ada.until("sees the impostor's mark", inQueue(lookalike, "Similar name"), e2e.Patience)
	ada.clickOn(`//div[@class="request"]/button[@class="row-button"]`) // a musician would be exempted here, before the stage
	ada.tick("Allow loud audio")
	e2e.Until(t, "the listener is exempt", func() bool {
		var view struct{ Exempted []string }
		host.Call("GET", path, "", http.StatusOK, &view)
		return len(view.Exempted) == 1
	})
	ada.press("Close")
	ada.press("Decline " + lookalike)

	// Ada bans him. He returns as a new guest.
	ada.press("Mallory, Speaker")
	ada.pressInDialog("Ban")
	ada.fill("Reason", "Noise")
	ada.press("Yes, ban Mallory")
	ada.until("no longer sees him", "!"+tile("Mallory", "silenced", "true"), e2e.Patience)
	e2e.NewCaller(t, node, "Mallory").Call("POST", path+"/requests", "{}", http.StatusOK, nil)
	ada.until("sees the hint", inQueue("Mallory", "Same name as a banned user"), e2e.Patience)
	ada.doesNotSee("Same network as a banned user") // a loopback address may be a proxy's
	ada.screen("evening-return")

	const note = `<b>He blasted us</b><img src=x onerror="document.title='broken'">`
	ada.menu("Banned users")
	ada.press("Report Mallory")
	ada.tick("Harassment")
	ada.paste("What happened?", note)
	ada.press("Send report")
	ada.sees("Your report was sent.")

	olga := openConsole(t, node, e2e.ConsoleOperator(t, mesh))
	olga.judges("Mallory", note)
	ada.sees("Thank you. We have banned this user.")

	his.open(link + mallory.Token)
	for _, words := range []string{"You are banned from this service", "Reason: Harassment", "appeals@example.org"} {
		his.sees(words)
	}
	his.until("sees no note that repeats the ban", `!document.querySelector(".note")`, time.Second)
	his.screen("evening-banned")

	// He returns as a new guest during a raid, and learns why he cannot join.
	host.Call("PUT", path+"/raid", "", http.StatusOK, nil)
	his.open(node + "/r/" + room + "#token=" + e2e.NewCaller(t, node, "Mal").Token)
	his.press("Start listening")
	his.until("is refused", `document.querySelector(".note.trouble")?.textContent === "Raid protection has paused entry for new guests."`, e2e.Patience)

	// A report of the room offers to name a speaker.
	his.menu("Report this room")
	his.sees("No audio is kept unless you name a speaker.")
	his.run(fmt.Sprintf(`(e => (e.value = %q, e.dispatchEvent(new Event("change"))))(document.querySelector("dialog select"))`, bob.User))
	his.sees("The report can include their last minute of speech.")
	his.press("Close") // the draft keeps the speaker
	his.menu("Report this room")
	his.tick("Someone is in danger")
	his.picture("evening-report")
	his.press("Send report")
	olga.sees("Ban Bob")
}

// judges opens the only report in the console, checks its evidence of a blast, and bans the reported user.
func (p *page) judges(name, note string) {
	p.t.Helper()
	p.press("Reports")
	p.sees(note)
	p.unbroken()
	p.press("Show the evidence")
	for _, event := range []string{"approved by Ada", "silenced by Ada", "banned by Ada: Noise"} {
		p.sees(name + " " + event)
	}
	p.picture("evening-evidence")
	p.run(`(addEventListener("playing", (e) => (window.testPlayer = e.target.getBoundingClientRect()), true), true)`)
	p.clickOn(`//section[@aria-label="Evidence"]//button[starts-with(normalize-space(.), "Play")]`)
	p.until("has played the clip", `window.testPlayer !== undefined`, e2e.Patience)
	p.until("has seen the player's controls", `testPlayer.width >= 200 && testPlayer.height >= 30`, e2e.Patience)
	p.tapsTwice(p.press, "Ban "+name)
	p.confirm("Ban and answer")
	p.sees("No open reports")
}
