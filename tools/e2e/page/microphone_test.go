package page

import (
	"fmt"
	"strings"
	"testing"

	"rotunda/tools/e2e"
)

// adjustableMicrophone is a page script that multiplies the microphone's samples by testGain, and clips them as a converter does.
const adjustableMicrophone = `{
	const capture = navigator.mediaDevices.getUserMedia.bind(navigator.mediaDevices);
	navigator.mediaDevices.getUserMedia = async (constraints) => {
		const context = new AudioContext(), out = context.createMediaStreamDestination();
		const gain = new GainNode(context, {gain: window.testGain ?? 1}), converter = new WaveShaperNode(context, {curve: [-1, 1]});
		context.createMediaStreamSource(await capture(constraints)).connect(gain).connect(converter).connect(out);
		return out.stream;
	};
}`

// A listener in the queue tests their microphone. A live speaker is muted for the test, and hears it back.
func TestPageMicrophoneCheck(t *testing.T) {
	node := sharedNode(t).URLs[0]
	ada, bob := openBrowser(t, "Ada", adasVoice.record(t)), openBrowser(t, "Bob", bobsVoice.record(t))
	bob.first(adjustableMicrophone)
	bob.watchConnections()
	bob.open(node + strings.TrimSuffix(ada.opensRoom(node, "Can you hear me?"), "?raw") + "?raw")
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.press("Ask to speak")
	bob.press("Test microphone")
	bob.until("gets a verdict after one press", `document.querySelector(".verdict.good") !== null`, e2e.Patience)
	for gain, verdict := range map[float64]string{0: "Silent.", 0.02: "Too quiet.", 8: "Too loud"} {
		bob.run(fmt.Sprintf(`(window.testGain = %v, true)`, gain))
		bob.pressInDialog("Test microphone")
		bob.sees("Seconds left")
		bob.sees(verdict)
	}
	bob.until("holds a connection that has sent nothing", `(async () => {
		const senders = testPeers.flatMap((peer) => peer.getTransceivers()).filter((t) => t.direction === "sendonly").map((t) => t.sender);
		const stats = (await Promise.all(senders.map((sender) => sender.getStats()))).flatMap((report) => [...report.values()]);
		window.testIdle = senders.length === 1 && !senders[0].track && !stats.some((s) => s.type === "outbound-rtp" && s.packetsSent > 0);
	})() && window.testIdle`, e2e.Patience)
	bob.screen("sound-check")
	bob.closes()

	ada.speaksUp()
	bob.hears(adasVoice, true)
	ada.press("Microphone settings")
	ada.press("Mute myself and test")
	bob.hearsNothing()
	ada.sees("Good.")
	ada.press("Play again")
	ada.hears(adasVoice, true)
	bob.hearsNothing()
}

// A headset's mute switch makes the microphone deliver digital silence. Another open microphone in a quiet room does not hide that.
func TestPageReportsASilentMicrophone(t *testing.T) {
	node := sharedNode(t).URLs[0]
	ada, bob := openBrowser(t, "Ada", adasVoice.record(t)), openBrowser(t, "Bob", bobsVoice.record(t))
	ada.first("window.testGain = 0;" + adjustableMicrophone)
	link := strings.TrimSuffix(ada.opensRoom(node, "A mute switch"), "?raw")
	room := strings.TrimPrefix(link, "/r/")
	host, cyd := (&layoutChecker{page: ada}).identity(), e2e.NewCaller(t, node, "Cyd")
	host.T, host.URL = t, node
	stage(cyd, &host, room)
	sendNoise(t, cyd, room, roomNoise)
	ada.until("sees Cyd's open microphone", tile("Cyd", "live", "true")+" && "+tile("Cyd", "muted", "false"), e2e.Patience)
	bob.open(node + link + "?raw")
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	ada.speaksUp()
	bob.menu("Can’t hear?")
	ada.sees("Your microphone is silent")
	ada.run(tile("Cyd", "speaking", "false"))
	ada.screen("microphone-silent")
	bob.sees("Nobody is speaking")
}
