package page

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"rotunda/tools/e2e"
)

// withoutCatchUp is a page script that turns off the automatic playback of missed audio.
const withoutCatchUp = `localStorage.setItem("rotunda.microphone", '{"catchUp":false}')`

// readyToResume holds once the page has loaded the code for gaps, and knows the node's clock.
const readyToResume = `performance.getEntriesByType("resource").some((r) => r.name.includes("/resume-")) &&
	(window.testReady ??= performance.now()) < performance.now() - 7000`

// After an outage, the page plays what was missed without a press. It goes live on request, on an invitation and by itself,
// and it plays the last words of a room that has ended meanwhile.
func TestPageResumesAfterOutage(t *testing.T) {
	mesh := sharedNode(t)
	ada, room := roomWithTone(t, mesh, "A long tunnel")
	path := "/v1/rooms/" + room
	cyd := e2e.NewCaller(t, mesh.URLs[0], "Cyd")
	stage(cyd, ada, room)
	bob := openBrowser(t, "Bob", bobsVoice.record(t))
	bob.away(false)
	bob.hides("tcp")
	bob.open(mesh.URLs[0] + "/r/" + room)
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.hearsTone(live)
	bob.until("is ready for an outage", readyToResume, e2e.Patience)
	cydSpeaks := func() {
		e2e.Terminal(t, "speak", mesh.URLs[0]+"/r/"+room, "--token", cyd.Token, "--file", bobsVoice.record(t)).Wait(e2e.Patience)
	}

	bob.away(true)
	cydSpeaks()
	bob.away(false)
	bob.hears(bobsVoice, false)
	bob.sees("behind live")
	bob.screen("resuming")
	bob.press("Skip to live")
	bob.hearsTone(live)

	bob.awayFor(replayableOutage)
	bob.hearsTone(again)
	user := (&layoutChecker{page: bob}).identity().User
	ada.Call("POST", path+"/invitations", `{"user":"`+user+`"}`, http.StatusOK, nil)
	bob.sees("invited you to speak")
	bob.hearsTone(live)
	bob.doesNotSee("behind live")
	bob.press("Decline")

	bob.awayFor(replayThreshold)
	bob.hearsTone(again)
	bob.hearsTone(live)

	bob.away(true)
	cydSpeaks()
	ada.Call("POST", path+"/end", "", http.StatusOK, nil)
	bob.away(false)
	bob.hears(bobsVoice, false)
	bob.sees("This room has ended")
}

// Firefox catches up with the pitch kept after the firewall has dropped all its packets, and reports the outage.
func TestFirefoxResumesAfterOutage(t *testing.T) {
	f := e2e.BehindFirewall(t, 443)
	f.Run("nft", "insert rule inet wall in meta l4proto udp accept")
	f.StartNode(`http: {listen: ':443', cert: web.crt, key: web.key}`)
	ada := e2e.NewCaller(t, "https://"+e2e.ManagementAddress, "Ada")
	room := ada.Room("A fox in a tunnel")
	stopSpeaking := f.Start(e2e.BuiltBinary(t), "speak", ada.URL+"/r/"+room, "--token", ada.Token, "--tone", "440", "--duration", "10m")
	card := startSoundCard(t)
	fay := startFirefox(t, "https://"+e2e.PublicAddress+"/r/"+room, card.env)
	fay.do("open")
	card.plays(t, "Firefox plays Ada live", true)
	fay.do("holds " + strings.ReplaceAll(readyToResume, "\n", " "))

	f.Run("nft", `add table inet outage; add chain inet outage in { type filter hook input priority -1; }; add rule inet outage in iifname wan drop;
		add chain inet outage out { type filter hook output priority 0; }; add rule inet outage out oifname wan drop`)
	time.Sleep(replayableOutage)
	stopSpeaking() // whatever plays from now on was missed
	card.plays(t, "Firefox falls silent", false)
	f.Run("nft", "delete table inet outage")
	for range 20 { // at least two seconds
		card.plays(t, "Firefox plays what it missed", true)
	}
	fay.until("is live again", func(s firefoxState) bool { return s.Phase == "live" && !strings.Contains(s.Text, "behind live") })
	e2e.Until(t, "the node blames Fay's network", func() bool {
		return e2e.Scraped(t, e2e.ManagementAddress+":9090", `rotunda_playback_seconds_total{transport="udp",verdict="network"}`) > 0
	})
}

// The page shows a speaker their outage and its length, and lets them mute during it.
func TestPageTellsASpeakerOfAnOutage(t *testing.T) {
	ada := openBrowser(t, "Ada", adasVoice.record(t))
	ada.away(false)
	ada.hides("tcp")
	ada.opensRoom(sharedNode(t).URLs[0], "From a car")
	ada.speaksUp()
	ada.sees("You are live")

	ada.away(true)
	ada.sees("No one can hear you")
	ada.away(false)
	ada.sees("The room missed about")
	ada.sees("You are live")

	ada.away(true)
	ada.sees("No one can hear you")
	ada.press("Mute")
	ada.doesNotSee("No one can hear you")
}

// Speech from an outage is recorded only if its speaker adds it, and the owner can drop it again.
func TestPageReviewsSpeechFromAnOutage(t *testing.T) {
	node := sharedNode(t).URLs[0]
	ada, bob := openBrowser(t, "Ada", adasVoice.record(t)), openBrowser(t, "Bob", bobsVoice.record(t))
	ada.away(false)
	ada.hides("tcp")
	link := ada.opensRoom(node, "From a train")
	ada.speaksUp()
	ada.menu("Start recording")
	bob.open(node + link)
	ada.until("is being recorded", `(window.testSince ??= performance.now()) < performance.now() - 5000`, e2e.Patience)

	ada.away(true)
	ada.sees("Your words are being kept")
	ada.picture("outage-kept")
	ada.away(false)
	ada.press("Discard")

	ada.away(true)
	bob.sees("reconnecting")
	bob.picture("speaker-reconnecting")
	ada.press("Mute")
	ada.sees("You are muted")
	ada.picture("outage-muted")
	ada.away(false)
	ada.sees("Add what you said")
	ada.picture("outage-question")
	bob.until("sees the mute", `document.querySelector(".stage .person").dataset.muted === "true"`, e2e.Patience)
	ada.run(`(performance.clearResourceTimings(), true)`)
	ada.press("Add to the recording")
	ada.until("uploads", `performance.getEntriesByType("resource").filter((r) => r.name.includes("/backfill")).length > 1`, e2e.Patience)

	ada.menu("End room")
	ada.press("End for everyone")
	ada.sees("speech that nobody heard live")
	ada.until("sees one passage", `document.querySelectorAll(".uploads li").length === 1`, e2e.Patience)
	ada.run(`(document.querySelector(".uploads").scrollIntoView({block: "end"}), true)`)
	ada.picture("added-passages")
	ada.press("Drop")
	ada.sees("Restore")
	ada.doesNotSee("speech that nobody heard live")
}
