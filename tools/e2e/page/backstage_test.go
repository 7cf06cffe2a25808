package page

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"rotunda/tools/e2e"
)

// TestPageSoundCheck runs a sound check with a host and a speaker while a listener waits, and then starts
// the room.
func TestPageSoundCheck(t *testing.T) {
	mesh := sharedNode(t)
	ada, bob, cyd := openBrowser(t, "Ada", adasVoice.record(t)), openBrowser(t, "Bob", bobsVoice.record(t)), openBrowser(t, "Cyd", bobsVoice.record(t))
	ada.open(mesh.URLs[0] + "/?raw")
	ada.press("Start a room")
	ada.fill("Room title", "An evening with old radios")
	ada.fill("Your name", "Ada")
	ada.click(`//label[normalize-space(.)="Do a sound check first"]//input`, "sound check first")
	ada.clickOn(`//dialog//button[@type="submit"]`)
	ada.sees("Only people on stage can hear you. If you are unmuted when the room starts, you go live.")
	ada.press("Turn on microphone")
	ada.until("sees her level", `document.querySelector(".backstage-meter meter").value > 0.2`, e2e.Patience)
	ada.press("Unmute")
	layout := &layoutChecker{page: ada}
	host, room := layout.identity(), roomOf(ada)
	host.T, host.URL = t, mesh.URLs[0]
	const key = "a-key-for-the-link-for-speakers"
	host.Call("PUT", "/v1/rooms/"+room+"/speaker-link", `{"key":"`+key+`"}`, http.StatusOK, nil)

	cyd.watchConnections()
	cyd.open(mesh.URLs[0] + "/r/" + room + "?raw")
	cyd.fill("Your name", "Cyd")
	cyd.look("scheduled-listener")
	cyd.press("Listen when it starts")
	cyd.sees("You will hear the room when it starts.")

	bob.open(mesh.URLs[0] + "/r/" + room + "?raw#speak=" + key)
	bob.fill("Your name", "Bob")
	bob.look("speaker-link")
	bob.press("Go backstage") // one press to join, and one to speak
	bob.hears(adasVoice, true)
	bob.press("Unmute")
	ada.hears(bobsVoice, true)
	ada.doesNotSee("You are live")
	ada.until("has no link that would close her microphone", `!document.querySelector('main a[href^="/u/"]')`, e2e.Patience)
	ada.sees("Waiting for the start: 1")
	cyd.until("is connected before the start", `window.testPeers[0]?.connectionState === "connected"`, e2e.Patience)
	cyd.hearsNothing()
	cyd.sees("You will hear the room when it starts.")
	cyd.screen("backstage-waiting")
	ada.screen("backstage")
	layout.checkDialog("backstage")

	// Closing the backstage releases the microphones, and a speaker can open it again.
	host.Call("DELETE", "/v1/rooms/"+room+"/backstage", "", http.StatusOK, nil)
	for _, p := range []*page{bob, ada} {
		p.until("is no longer backstage", `!document.querySelector(".backstage-meter")`, e2e.Patience)
	}
	ada.look("scheduled-sound-check")
	bob.press("Sound check")
	bob.press("Unmute")
	ada.hears(bobsVoice, true)
	ada.press("Turn on microphone")
	ada.press("Unmute")
	bob.hears(adasVoice, true)

	notified := bob.expects("Everyone can hear you now.")
	ada.press("Start room")
	notified()
	bob.picture("backstage-live")
	cyd.hears(adasVoice, false)
	cyd.hears(bobsVoice, false)
	cyd.until("is live on the same connection", phase("live")+` && window.testPeers.length === 1`, e2e.Patience)
	bob.sees("You are live")
	bob.hears(adasVoice, true)
	cyd.noErrors()
}

// watchConnections collects the WebRTC connections of the next pages in window.testPeers.
func (p *page) watchConnections() {
	p.t.Helper()
	p.first(`window.testPeers = [];
		window.RTCPeerConnection = class extends RTCPeerConnection { constructor(...a) { super(...a); window.testPeers.push(this); } }`)
}

// TestPageAudioQuality changes a live room's quality, and checks the bitrate that the host's browser then sends.
func TestPageAudioQuality(t *testing.T) {
	mesh := sharedNode(t)
	ada, bob := openBrowser(t, "Ada", adasVoice.record(t)), openBrowser(t, "Bob", bobsVoice.record(t))
	ada.watchConnections()
	link := ada.opensRoom(mesh.URLs[0], "Thrift")
	ada.speaksUp()
	bob.open(mesh.URLs[0] + link + "?raw")
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.hears(adasVoice, true)
	ada.run(`(setInterval(async () => {
		const peer = window.testPeers.findLast((c) => c.connectionState === "connected" && c.getSenders().some((s) => s.track));
		window.testTarget = [...(await peer?.getStats())?.values() ?? []].find((s) => s.type === "outbound-rtp")?.targetBitrate;
	}, 100), true)`)
	ada.press("More")
	ada.press("Room settings")
	for quality, bitrate := range map[string]int{"economy": 16_000, "studio": 64_000} {
		ada.choose("Audio quality", quality)
		ada.until("sends at the bitrate of "+quality, fmt.Sprintf(`window.testTarget === %d`, bitrate), e2e.Patience)
		bob.hears(adasVoice, true)
	}
	ada.picture("audio-quality")
	ada.noErrors()
	bob.noErrors()
}

// expects watches for text that appears only briefly. The returned function waits until it has appeared.
func (p *page) expects(words string) (wait func()) {
	p.t.Helper()
	p.run(fmt.Sprintf(`(window.testAppeared = false, new MutationObserver(() => { window.testAppeared ||= document.body.textContent.includes(%q) })
		.observe(document.body, {childList: true, subtree: true, characterData: true}), true)`, words))
	return func() { p.until("has shown "+words, `window.testAppeared`, e2e.Patience) }
}

// roomOf returns the ID of the room that a page shows.
func roomOf(p *page) string {
	p.t.Helper()
	link, _, _ := strings.Cut(p.location(), "?")
	return link[strings.LastIndex(link, "/")+1:]
}
