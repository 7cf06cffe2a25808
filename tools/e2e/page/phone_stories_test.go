package page

import (
	"bytes"
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"testing"

	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/tools/e2e"
)

// unfiltered is a page script that turns off the microphone's filters, which would remove the test's tones.
const unfiltered = `localStorage.setItem("rotunda.microphone", '{"filters": {"echo": false, "noise": false, "gain": false}}')`

// A listener puts the phone away, takes a call, walks into another network and unplugs the headphones.
func TestPagePhoneListens(t *testing.T) {
	onBothPhones(t, func(t *testing.T, mesh *e2e.Mesh, kind *profile) {
		ada, room := roomWithTone(t, mesh, "In a pocket")
		bob := openPhone(t, "Bob", kind)
		bob.open(ada.URL + "/r/" + room)
		bob.run(`!navigator.userActivation.hasBeenActive`)
		bob.fill("Your name", "Bob")
		bob.press("Start listening")
		bob.listensFromAPocket()

		bob.changeNetwork()
		bob.fallsSilent()
		bob.hearsOnly(440) // live, or catching up
		bob.system(`unplug()`)
		bob.fallsSilent()
		bob.unlockScreen()
		bob.press("Tap to play audio")
		bob.hearsOnly(440)
		bob.run(`testPhone.onlyPlays()`)
		ada.Call("POST", "/v1/rooms/"+room+"/end", "", http.StatusOK, nil)
		bob.until("plays nothing after the room's end", `testPhone.playsNothing()`, e2e.Patience)
	})
}

// The embed and an app with the JavaScript client behave as the page does.
func TestPagePhoneListensInOtherPlayers(t *testing.T) {
	onBothPhones(t, func(t *testing.T, mesh *e2e.Mesh, kind *profile) {
		ada, room := roomWithTone(t, mesh, "On another site")
		bob := openPhone(t, "Bob", kind)
		for _, url := range []string{ada.URL + "/embed/" + room, serveListeningApp(t, ada.URL, room)} {
			bob.open(url)
			bob.press("Listen")
			bob.listensFromAPocket()
			bob.unlockScreen()
		}
	})
}

// serveListeningApp returns the URL of a page on another origin, whose button Listen plays a room with the JavaScript client.
func serveListeningApp(t *testing.T, node, room string) string {
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `<!doctype html><button></button><script type="module">import { connect } from "%[1]s/client/v1.js";
			Object.assign(document.querySelector("button"), { textContent: "Listen", onclick: () => connect("%[1]s/r/%[2]s").listen() })</script>`, node, room)
	}))
	t.Cleanup(site.Close)
	return site.URL
}

// listensFromAPocket locks the screen while Ada's tone plays, takes a call, and uses the lock screen's controls.
func (m mobile) listensFromAPocket() {
	m.t.Helper()
	m.hearsTone(live)
	m.run(`testPhone.onlyPlays()`)
	m.lockScreen()
	m.staysAwake()
	m.hearsTone(live)

	m.system(`call(true)`)
	m.fallsSilent()
	m.until("shows the call as a pause", `navigator.mediaSession.playbackState === "paused"`, e2e.Patience)
	m.system(`call(false)`)
	m.hearsTone(live)
	m.staysAwake()

	m.system(`act("pause")`)
	m.until("plays nothing during a pause", `testPhone.playsNothing()`, e2e.Patience)
	m.system(`act("play")`)
	m.hearsTone(live)
	m.staysAwake()
}

// hearsOnly waits until the page plays one element, which has a tone.
func (m mobile) hearsOnly(hertz float64) {
	m.t.Helper()
	m.waitFor(fmt.Sprintf("hears %g Hz", hertz), []float64{hertz}, func(all []heard) bool {
		return len(all) == 1 && all[0].Level > loud && all[0].Above[0] > clear
	})
}

// fallsSilent waits for the first moment of silence.
func (m mobile) fallsSilent() {
	m.t.Helper()
	m.waitFor("falls silent", nil, func(all []heard) bool {
		return !slices.ContainsFunc(all, func(h heard) bool { return h.Level > quiet })
	})
}

// A listener asks to speak and is heard, also after a call, a mute by the headset and a change of microphones. Then they leave the stage.
func TestPagePhoneSpeaks(t *testing.T) {
	onBothPhones(t, func(t *testing.T, mesh *e2e.Mesh, kind *profile) {
		ada, room := roomWithTone(t, mesh, "A caller")
		caller, bob := e2e.NewCaller(t, ada.URL, "Bob"), openPhone(t, "Bob", kind)
		audience := e2e.StartListener(t, ada.URL+"/r/"+room)
		isMuted := func() {
			t.Helper()
			e2e.Until(t, "the room shows Bob as muted", func() bool { p, _ := ada.Member(room, caller.User); return p.Muted })
			awaitTones(t, audience, "only Ada", nil, bobsVoice[:])
		}
		bob.first(unfiltered)
		bob.open(ada.URL + "/r/" + room + "#token=" + caller.Token)
		bob.press("Start listening")
		bob.press("Ask to speak")
		bob.sees("You are next")
		ada.Call("POST", "/v1/rooms/"+room+"/requests/"+caller.User+"/approve", `{}`, http.StatusOK, nil)
		bob.speaksUp()
		awaitTones(t, audience, "Bob", bobsVoice[:], nil)

		bob.system(`call(true)`)
		isMuted()
		bob.system(`call(false)`)
		awaitTones(t, audience, "Bob after his call", bobsVoice[:], nil)
		bob.hears(voice{440, 440}, true)

		if kind == iPhone {
			bob.system(`muteByHeadset()`)
			isMuted()
			bob.press("Unmute")
			awaitTones(t, audience, "Bob after a mute by his headset", bobsVoice[:], nil)
		}

		bob.press("Microphone settings")
		const choice = `document.querySelector("select[name=device]")`
		bob.until("can choose the headset", choice+`?.length > 2`, e2e.Patience)
		bob.run(`(s => (s.selectedIndex = s.length - 1, s.dispatchEvent(new Event("change", {bubbles: true}))))(` + choice + `)`)
		awaitTones(t, audience, "Bob's headset", headsetVoice[:], bobsVoice[:])
		bob.closes()
		bob.doesNotSee("disconnected")

		bob.system(`removeHeadset()`)
		bob.sees("disconnected")
		bob.until("has the phone's own microphone", `testPhone.captures()`, e2e.Patience)
		isMuted()
		bob.fallsSilent()
		bob.press("Tap to play audio")

		bob.menu("Stop speaking")
		bob.sees("Ask to speak")
		bob.until("has left call mode", `testPhone.onlyPlays()`, e2e.Patience)
		bob.hears(voice{440, 440}, true)
	})
}

// awaitTones waits until the latest audio of the listener has each of the wanted tones, and none of the others.
func awaitTones(t *testing.T, l e2e.FileListener, what string, wanted, unwanted []float64) {
	t.Helper()
	e2e.Until(t, "the audience hears "+what, func() bool {
		l.AwaitPackets(25)
		latest := latestAudio(t, l.Ogg())
		return !slices.ContainsFunc(wanted, func(hertz float64) bool { return pcm.ToneAmplitude(latest, hertz) < loud }) &&
			!slices.ContainsFunc(unwanted, func(hertz float64) bool { return pcm.ToneAmplitude(latest, hertz) > quiet })
	})
}

// latestAudio decodes the last third of a second of an Ogg Opus file that is still being written.
func latestAudio(t *testing.T, ogg []byte) (samples []float32) {
	t.Helper()
	var packets [][]byte
	r, err := opus.NewReader(bytes.NewReader(ogg))
	for err == nil {
		var p opus.FilePacket
		if p, err = r.Next(); err == nil {
			packets = append(packets, bytes.Clone(p.Payload))
		}
	}
	decoder, err := opus.NewDecoder()
	if err != nil {
		t.Fatal(err)
	}
	frame := make([]float32, opus.SamplesMax)
	for _, packet := range packets[max(0, len(packets)-25):] { // the first few only settle the decoder
		n, err := decoder.Decode(packet, frame)
		if err != nil {
			t.Fatal(err)
		}
		samples = append(samples, frame[:n]...)
	}
	return samples[max(0, len(samples)-pcm.Rate/3):]
}

// A host with a Bluetooth headset records two surround files that have audio only in the centre channel, and then seeks in the replay.
func TestPagePhonePlaysFilesAndSeeks(t *testing.T) {
	files := []struct {
		layout   string
		channels int
		tones    voice // the second is lost at a headset's sample rate
	}{{"3.0", 3, voice{1300, 9000}}, {"7.1", 8, voice{2100, 10000}}}
	onBothPhones(t, func(t *testing.T, mesh *e2e.Mesh, kind *profile) {
		ada := openPhone(t, "Ada", kind)
		ada.first(unfiltered + `; if (window.testPhone) testPhone.bluetooth = true`)
		host, link := ada.hostsShow(mesh.URLs[0])
		room := "/v1/rooms/" + path.Base(link)
		host.Call("POST", room+"/recording", "{}", http.StatusOK, nil)
		audience := e2e.StartListener(t, link)
		for _, file := range files {
			graph := fmt.Sprintf("aevalsrc=0|0|0.2*(sin(2*PI*%g*t)+sin(2*PI*%g*t))%s:c=%s:s=24000:d=1,aloop=60:24000",
				file.tones[0], file.tones[1], strings.Repeat("|0", file.channels-3), file.layout)
			ada.menu("Play audio")
			ada.chooseFile("Choose a file", generate(t, file.layout+".flac", graph))
			awaitTones(t, audience, "the centre of "+file.layout, file.tones[:], nil)
			audience.AwaitPackets(75)
		}
		host.Call("POST", room+"/end", "{}", http.StatusOK, nil)

		var recorded []float32
		e2e.Until(t, "the recording has both files", func() bool {
			_, ogg := host.Ask("GET", room+"/recording.opus", "", "")
			recorded, _ = decodeStereo(ogg)
			return len(recorded) > 3*pcm.Rate && slices.Max(toneLevels(recorded, files[1].tones[0])) > loud
		})
		if level := pcm.ToneAmplitude(recorded, keepAwakeHertz); level > keepAwakeAmplitude/10 {
			t.Errorf("the recording has the keep-awake signal at %.0f dBFS", 20*math.Log10(level))
		}
		ada.until("has the replay", replayAudio+`?.readyState > 0`, e2e.Patience)
		for _, file := range slices.Backward(files) {
			levels := toneLevels(recorded, file.tones[0])
			start := slices.IndexFunc(levels, func(level float64) bool { return level > loud })
			ada.tapSeekBar(float64(start+5) / float64(len(levels)))
			ada.clickOn(`//button[@aria-label="Play"]`)
			ada.hearsOnly(file.tones[0])
			ada.clickOn(`//button[@aria-label="Pause"]`)
		}
		if kind == iPhone {
			const withoutOgg = `/\.(mp3|m4a)\b/.test(document.querySelector("audio[src], audio:has(source)").currentSrc)`
			ada.run(withoutOgg)
			host.Call("PATCH", room+"/recording", `{"access":"public"}`, http.StatusOK, nil)
			ada.open(host.URL + "/embed/" + path.Base(link))
			ada.until("has no Ogg file in the embed either", withoutOgg, e2e.Patience)
		}
	})
}

// tapSeekBar taps the replay's seek bar at a fraction of its length.
func (m mobile) tapSeekBar(fraction float64) {
	m.t.Helper()
	const bar = `document.querySelector(".timeline-seek")`
	m.run(`(` + bar + `.scrollIntoViewIfNeeded(), true)`)
	at := m.stablePosition(bar)
	at.X += (fraction - .5) * evalNumber(m.page, bar+`.clientWidth`)
	m.clickAt(at, m.afterLooking())
	m.until("has moved to the tap", fmt.Sprintf(`(a => Math.abs(a.currentTime / a.duration - %f) < .05)(%s)`, fraction, replayAudio), e2e.Patience)
}

// losesNetworkWhileLocked starts to listen, locks the screen and changes networks. script runs before the page's own.
func losesNetworkWhileLocked(t *testing.T, mesh *e2e.Mesh, kind *profile, script string, udp bool) mobile {
	t.Helper()
	ada, room := roomWithTone(t, mesh, "A walk")
	bob := openPhone(t, "Bob", kind)
	bob.first(script)
	bob.open(ada.URL + "/r/" + room + "#token=" + e2e.NewCaller(t, ada.URL, "Bob").Token)
	bob.press("Start listening")
	bob.hearsTone(live)
	bob.lockScreen()
	bob.system(fmt.Sprintf(`blocksWebRTC = %v`, !udp))
	bob.changeNetwork()
	bob.fallsSilent()
	bob.staysAwake()
	return bob
}

// A locked phone returns to the live audio by itself after a change of networks.
func TestPagePhoneCatchesUpWhileLocked(t *testing.T) {
	onBothPhones(t, func(t *testing.T, mesh *e2e.Mesh, kind *profile) {
		bob := losesNetworkWhileLocked(t, mesh, kind, "", true)
		bob.hearsOnly(440)
		// The tone has no pauses to skip, so catching up takes four times as long as the outage.
		bob.until("has caught up", `document.querySelector("audio[src^=blob]") === null`, 2*e2e.Patience)
		bob.hearsTone(live)
	})
}

// On a network without UDP, a locked phone plays the HTTP stream, notices when that stalls, and returns to WebRTC without being unlocked.
func TestPagePhoneStreamsWhileLocked(t *testing.T) {
	onBothPhones(t, func(t *testing.T, mesh *e2e.Mesh, kind *profile) {
		bob := losesNetworkWhileLocked(t, mesh, kind, withoutCatchUp, false)
		bob.hearsTone(false)
		bob.until("no longer says that it reconnects", phase("live"), e2e.Patience)
		bob.system(`stallStream()`)
		bob.fallsSilent()
		bob.hearsTone(false)
		bob.system(`blocksWebRTC = false`)
		bob.hearsTone(live)
		bob.run(`document.hidden`)
	})
}
