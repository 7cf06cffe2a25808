package e2e

import (
	"net/http"
	"strings"
	"testing"
	"time"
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
	ada, room := mesh.roomWithTone(t, "A long tunnel")
	path := "/v1/rooms/" + room
	cyd := newCaller(t, mesh.urls[0], "Cyd")
	cyd.stage(ada, room)
	bob := openBrowser(t, "Bob", bobsVoice.record(t))
	bob.away(false)
	bob.hides("tcp")
	bob.open(mesh.urls[0] + "/r/" + room)
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.hearsTone(live)
	bob.until("is ready for an outage", readyToResume, patience)
	cydSpeaks := func() {
		terminal(t, "speak", mesh.urls[0]+"/r/"+room, "--token", cyd.Token, "--file", bobsVoice.record(t)).wait(patience)
	}

	bob.away(true)
	cydSpeaks()
	bob.away(false)
	bob.hears(bobsVoice, false)
	bob.sees("behind live")
	bob.screen("resuming")
	bob.press("Go live")
	bob.hearsTone(live)

	bob.awayFor(replayableOutage)
	bob.hearsTone(again)
	user := (&layoutChecker{page: bob}).identity().User
	ada.call("POST", path+"/invitations", `{"user":"`+user+`"}`, http.StatusOK, nil)
	bob.sees("invited you to speak")
	bob.hearsTone(live)
	bob.doesNotSee("behind live")
	bob.press("Decline")

	bob.awayFor(replayThreshold)
	bob.hearsTone(again)
	bob.hearsTone(live)

	bob.away(true)
	cydSpeaks()
	ada.call("POST", path+"/end", "", http.StatusOK, nil)
	bob.away(false)
	bob.hears(bobsVoice, false)
	bob.sees("This room has ended")
}

// Firefox catches up with the pitch kept after the firewall has dropped all its packets, and reports the outage.
func TestFirefoxResumesAfterOutage(t *testing.T) {
	f := behindFirewall(t, 443)
	f.run("nft", "insert rule inet wall in meta l4proto udp accept")
	f.startNode(`http: {listen: ':443', cert: web.crt, key: web.key}`)
	ada := newCaller(t, "https://"+managementAddress, "Ada")
	room := ada.room("A fox in a tunnel")
	stopSpeaking := f.start(builtBinary(t), "speak", ada.url+"/r/"+room, "--token", ada.Token, "--tone", "440", "--duration", "10m")
	card := startSoundCard(t)
	fay := startFirefox(t, "https://"+publicAddress+"/r/"+room, card.env)
	fay.do("open")
	card.plays(t, "Firefox plays Ada live", true)
	fay.do("holds " + strings.ReplaceAll(readyToResume, "\n", " "))

	f.run("nft", `add table inet outage; add chain inet outage in { type filter hook input priority -1; }; add rule inet outage in iifname wan drop;
		add chain inet outage out { type filter hook output priority 0; }; add rule inet outage out oifname wan drop`)
	time.Sleep(replayableOutage)
	stopSpeaking() // whatever plays from now on was missed
	card.plays(t, "Firefox falls silent", false)
	f.run("nft", "delete table inet outage")
	for range 20 { // at least two seconds
		card.plays(t, "Firefox plays what it missed", true)
	}
	fay.until("is live again", func(s firefoxState) bool { return s.Phase == "live" && !strings.Contains(s.Text, "behind live") })
	until(t, "the node blames Fay's network", func() bool {
		return scraped(t, managementAddress+":9090", `rotunda_playback_seconds_total{transport="udp",verdict="network"}`) > 0
	})
}

// The page shows a speaker their outage and its length, and lets them mute during it.
func TestPageTellsASpeakerOfAnOutage(t *testing.T) {
	ada := openBrowser(t, "Ada", adasVoice.record(t))
	ada.away(false)
	ada.hides("tcp")
	ada.opensRoom(sharedNode(t).urls[0], "From a car")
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
