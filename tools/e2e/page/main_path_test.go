package page

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"rotunda/tools/e2e"
)

// TestAHostSpeaksOnOneNodeAndIsHeardOnAnother is the main job, as people do it: two browsers on two nodes, real buttons, and
// tones found in what the other side plays. Both lack every API that one of the oldest supported browsers lacks.
func TestAHostSpeaksOnOneNodeAndIsHeardOnAnother(t *testing.T) {
	mesh := e2e.StartMesh(t)
	ada := openBrowser(t, "Ada", adasVoice.record(t))
	bob := openBrowser(t, "Bob", bobsVoice.record(t))
	ada.first(oldestBrowser(t))
	bob.first(oldestBrowser(t))
	const title = "An evening with old radios"

	// Ada opens a room on the first node. One more tap opens her microphone.
	ada.open(mesh.URLs[0] + "/?raw")
	ada.press("Start a room")
	ada.fill("Room title", title)
	ada.fill("Your name", "Ada")
	ada.press("Go live")
	ada.until("is in her room", phase("live"), e2e.Patience)
	ada.press("Start speaking")
	ada.sees("You are live")

	// Bob finds it in another node's lobby, looks in without a microphone, and taps once.
	bob.open(mesh.URLs[1] + "/?raw")
	bob.sees(title)
	bob.press(title)
	bob.sees("Hosted by Ada")
	bob.until("is only looking", phase("preview"), e2e.Patience)
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	took := bob.hears(adasVoice, true)
	t.Logf("Bob hears Ada %v after the tap", took.Round(time.Millisecond))
	bob.until("sees Ada's ring", tile("Ada", "speaking", "true"), e2e.Patience)
	bob.until("says that he listens", phase("live"), e2e.Patience)

	// What Ada mutes is not heard any more, and Bob sees it.
	ada.press("Mute")
	took = bob.hearsNothing()
	t.Logf("Bob hears silence %v after Ada's tap", took.Round(time.Millisecond))
	bob.until("sees that Ada is muted", tile("Ada", "muted", "true"), e2e.Patience)
	bob.until("sees no ring", tile("Ada", "speaking", "false"), e2e.Patience)

	// Bob asks, Ada lets him in, and he is heard.
	bob.press("Ask to speak")
	bob.sees("Your hand is raised. You are next.")
	ada.press("Approve Bob")
	bob.press("Turn on microphone")
	bob.sees("ou are muted")
	ada.until("sees Bob on stage, muted", tile("Bob", "muted", "true"), e2e.Patience)
	bob.press("Unmute")
	bob.sees("You are live")
	took = ada.hears(bobsVoice, true)
	t.Logf("Ada hears Bob %v after he is told so", took.Round(time.Millisecond))
	ada.until("sees Bob's ring", tile("Bob", "speaking", "true"), e2e.Patience)

	// On stage they hear each other, and nobody hears an echo of themselves.
	ada.press("Unmute")
	bob.hears(adasVoice, true)
	bob.until("sees Ada's ring", tile("Ada", "speaking", "true"), e2e.Patience)
	for _, h := range bob.listen(bobsVoice[:]...) {
		if h.Level > loud && h.Above[0] > clear && h.Above[1] > clear {
			t.Errorf("Bob hears himself: %+v", h)
		}
	}

	// Stepping down, Bob goes on listening; when the room ends, everybody is told.
	bob.press("More")
	bob.press("Stop speaking")
	bob.sees("Ask to speak")
	bob.hears(adasVoice, true)
	ada.press("More")
	ada.press("End room")
	ada.press("End for everyone")
	ada.sees("This room has ended")
	bob.sees("This room has ended")
	bob.hearsNothing()
	bob.press("Browse live rooms")
	bob.until("finds it among those that have ended", `document.querySelector("[data-room]") === null && document.querySelector(".past")?.innerText.includes("`+title+`")`, e2e.Patience)
}

// TestPageModeration is what a host does to somebody on stage, and what that person sees.
func TestPageModeration(t *testing.T) {
	expect(t, "403")
	mesh := sharedNode(t)
	ada := openBrowser(t, "Ada", adasVoice.record(t))
	bob := openBrowser(t, "Bob", bobsVoice.record(t))

	ada.opensRoom(mesh.URLs[0], "Order, please")
	room := ada.location()

	bob.open(mesh.URLs[0] + strings.TrimPrefix(room, mesh.URLs[0]) + "?raw")
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.press("Ask to speak")
	ada.sees("Requests to speak")
	bob.press("Lower hand")
	ada.until("has no card of requests", `!document.querySelector(".queue")`, e2e.Patience)
	bob.press("Ask to speak")
	ada.seesHands(1)
	ada.press("Decline Bob")
	bob.sees("Your request to speak was declined.")
	bob.press("Ask to speak")
	bob.sees("You are next.")
	cyd := openBrowser(t, "Cyd", bobsVoice.record(t)) // looks into the lobby
	cyd.open(mesh.URLs[0])
	cyd.sees("1 waiting to speak.")
	ada.press("Other actions")
	ada.press("Turn off requests")
	cyd.open(bob.location())
	cyd.fill("Your name", "Cyd")
	cyd.press("Start listening")
	cyd.sees("Requests to speak are turned off.")
	ada.press("Turn on requests")
	cyd.press("Ask to speak")
	ada.seesHands(2)
	ada.clickOn(`//section[@class="queue"]//li[1]//button[@title="Approve"]`) // Bob, who came first
	bob.press("Turn on microphone")
	bob.press("Unmute")
	ada.hears(bobsVoice, true)
	ada.press("Decline all")
	cyd.sees("Your request to speak was declined.")
	ada.seesHands(0)

	// Muted by the host, Bob is silent at once and may speak again when he wants to.
	ada.press("Bob, Speaker")
	ada.press("Mute")
	bob.sees("You were muted by a host.")
	ada.hearsNothing()
	bob.press("Unmute")
	ada.hears(bobsVoice, true)

	// Removed for good, he sees so, and his link no longer lets him in.
	ada.press("Bob, Speaker")
	ada.press("Remove from room")
	ada.tick("Ban from this room")
	ada.sees("A guest can return from another browser")
	ada.press("Yes, ban Bob")
	bob.sees("You cannot rejoin this room")
	ada.hearsNothing()
	bob.hearsNothing()
	bob.open(bob.location())
	bob.sees("You cannot rejoin this room")

	// Ada lets him in again.
	ada.menu("Banned users")
	ada.press("Unban Bob")
	bob.open(bob.location())
	bob.press("Start listening")
	bob.sees("Ask to speak")
}

func (p *page) location() string {
	p.t.Helper()
	url, err := chromedp.Run(p.ctx, chromedp.Location())
	if err != nil {
		p.t.Fatalf("%s: location: %v", p.who, err)
	}
	return url
}

// tick clicks the check box of that label.
func (p *page) tick(label string) {
	p.t.Helper()
	p.click(`//label[contains(normalize-space(.), "`+label+`")]//input`, label)
}

// lateReports is page script: the feed brings no talk times, as when the only report comes after the page has let go of it.
const lateReports = `(fetch => window.fetch = async (...asked) => {
	const answer = await fetch(...asked);
	if (!answer.headers.get("Content-Type")?.startsWith("text/event-stream")) return answer;
	const late = new TransformStream({transform: (text, out) => out.enqueue(text.replaceAll('"talk":{"', '"unseen":{"'))});
	const body = answer.body.pipeThrough(new TextDecoderStream()).pipeThrough(late).pipeThrough(new TextEncoderStream(), {signal: asked[1]?.signal});
	return new Response(body, answer);
})(window.fetch.bind(window))`

// A room ends before its home has reported any talk time. The last report comes after the end, and the host's page shows it.
func TestPageTalkTimeOfAShortRoom(t *testing.T) {
	mesh := sharedNode(t)
	ada := openBrowser(t, "Ada", adasVoice.record(t))
	ada.first(lateReports)
	link := ada.opensRoom(mesh.URLs[0], "Soon over")
	ada.speaksUp()
	before := mesh.Series(t, 0, "rotunda_mixed_frames_total")
	e2e.Terminal(t, "listen", mesh.URLs[0]+link, "--out", filepath.Join(t.TempDir(), "heard.opus")) // talk that nobody hears is not counted
	e2e.Until(t, "Ada is heard for three seconds", func() bool { return mesh.Series(t, 0, "rotunda_mixed_frames_total") > before+150 })
	ada.press("More")
	ada.press("End room")
	ada.press("End for everyone")
	ada.until("sees that she talked", `document.querySelector("[aria-labelledby=was] .talk")?.textContent.includes("Ada") === true`, e2e.Patience)
}
