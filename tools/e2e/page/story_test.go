package page

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"rotunda/tools/e2e"
)

// TestAudienceComesBack follows a weekly room from its scheduling to its replay. The host uses Chromium and the follower uses
// Firefox, each at a different node.
//
// Two things are simulated. The push service is a mock. A day passes only for the stored tokens, which are replaced with
// expired ones; the nodes' clocks do not move, so the host starts the room early.
func TestAudienceComesBack(t *testing.T) {
	service := startPushService(t)
	mesh := e2e.StartMesh(t)
	const title = "Tides and salt"

	// A guest schedules a weekly room, and has it recorded.
	ada := openBrowser(t, "Ada", adasVoice.record(t))
	ada.open(mesh.URLs[0] + "/?raw")
	ada.press("Start a room")
	ada.fill("Room title", title)
	ada.click(`//label[normalize-space(.)="Later"]//input`, "Later")
	ada.fill("Your name", "Ada")
	ada.beginsAt(time.Now().Add(24 * time.Hour))
	ada.selects(`select[name=repeat]`, "weekly")
	ada.press("Schedule room")
	ada.sees("Prepare your room")
	ada.press("More")
	ada.sees("Remind me")
	ada.picture("remind-host")
	ada.closes()
	ada.click(`//label[contains(., "Record this room")]//input`, "Record this room")
	ada.sees("This room will be recorded.")
	link, _, _ := strings.Cut(strings.TrimPrefix(ada.location(), mesh.URLs[0]), "?")

	// A stranger follows her without giving a name, and leaves.
	hostPage := mesh.URLs[1] + "/u/" + ada.storedGuest(mesh.URLs[0]).User
	sam := startFirefox(t, hostPage)
	sam.do("visit")
	sam.reloadsUntil(hostPage, title)
	sam.do("press Follow Ada")
	sam.sees("You will be notified when Ada goes live.")

	// A day later, both tokens have expired.
	const noApp = "/licence-preact.txt"
	sam.do("visit " + mesh.URLs[1] + noApp)
	sam.do("run " + strings.ReplaceAll(expireStoredToken, "\n", " "))
	ada.open(mesh.URLs[0] + noApp)
	ada.run(expireStoredToken)

	// She does a sound check, which notifies nobody, and starts the room.
	ada.open(mesh.URLs[0] + link + "?raw")
	ada.press("Sound check")
	ada.until("sees her level", `document.querySelector(".backstage-meter meter").value > 0.2`, e2e.Patience)
	ada.press("Unmute")
	ada.until("is unmuted", tile("Ada", "speaking", "true"), e2e.Patience)
	if n := service.waiting(); n > 0 {
		t.Errorf("%d push messages were sent before the start", n)
	}
	ada.press("Start room")
	ada.press("Start now")

	// He is notified, taps the notification and hears her.
	service.deliver(service.next())
	sam.notifies(title + ": Ada is live now. Tap to listen.")
	sam.do("tap " + link)
	sam.do("name Sam") // he has only followed so far
	sam.do("press Start listening")
	sam.until("hears Ada", func(s firefoxState) bool { return s.Phase == "live" && s.Level > loud })

	// She ends the room and publishes the replay.
	e2e.Until(t, "a few seconds are recorded", func() bool { return len(recordedSpeakers(t, mesh, 24_000, 2)) > 0 })
	ada.press("More")
	ada.press("End room")
	ada.press("End for everyone")
	ada.publishes()

	// He goes to her page, which also has next week's room, and plays the replay.
	sam.do("wait .ended-host-link")
	sam.sees("Unfollow")
	sam.do(`run document.querySelector(".ended-host-link").click()`)
	sam.do("wait .host-head")
	sam.reloadsUntil(hostPage, "Replays")
	sam.reloadsUntil(hostPage, "Upcoming")
	sam.do(fmt.Sprintf(`run document.querySelector('.host-rooms a[href^=%q]').click()`, link))
	sam.do("press Play")
	sam.do(`holds document.querySelector(".replay audio").played.length > 0 && document.querySelector(".replay audio").played.end(0) > 1`)
}

// selects chooses an option of the select element that matches a selector, once it exists.
func (p *page) selects(selector, value string) {
	p.t.Helper()
	const choose = `(s => { if (!s) return false; s.value = %[2]q; s.dispatchEvent(new Event("change", {bubbles: true})); return s.value === %[2]q })(document.querySelector(%[1]q))`
	p.until("selects "+value, fmt.Sprintf(choose, selector, value), e2e.Patience)
}

// reloadsUntil reloads a host's page until it shows the words. A change takes a moment to reach another node.
func (f *firefox) reloadsUntil(url, words string) {
	f.t.Helper()
	e2e.Until(f.t, "the host's page shows "+words, func() bool {
		if strings.Contains(f.do("wait .host-page :is(.host-head, .empty, .notice)").Text, words) {
			return true
		}
		f.do("visit " + url)
		return false
	})
}
