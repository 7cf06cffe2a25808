package page

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"rotunda/tools/e2e"
)

// watchSender is an expression for the page of a live speaker. It measures the track that is sent, and lets testNoisy override the noise detector.
const watchSender = `(() => {
	const { get } = Object.getOwnPropertyDescriptor(MessageEvent.prototype, "data");
	Object.defineProperty(MessageEvent.prototype, "data", { get() {
		const data = get.call(this);
		return typeof data?.noisy === "boolean" ? { ...data, noisy: window.testNoisy ?? data.noisy } : data;
	} });
	const { getStats } = RTCRtpSender.prototype, context = window.testEars?.context ?? new AudioContext();
	const analyser = new AnalyserNode(context, { fftSize: 8192 }), samples = new Float32Array(8192);
	let sender, track, source;
	RTCRtpSender.prototype.getStats = function () { return getStats.call((sender = this)); };
	window.testSent = { silent: 0, sounds: 0 };
	setInterval(() => {
		if (!sender) return;
		if (sender.track !== track) {
			source?.disconnect();
			(source = context.createMediaStreamSource(new MediaStream([(track = sender.track)]))).connect(analyser);
			testSent.silent = 0;
		}
		testSent.own = "echoCancellation" in track.getSettings();
		analyser.getFloatTimeDomainData(samples);
		if (samples.some((sample) => Math.abs(sample) > 1e-4)) testSent.silent = 0, testSent.sounds++;
		else testSent.silent++;
	}, 50);
	return true;
})()`

// checkSwitches switches a live speaker between their own track and the filtered one, both while live and while muted. The page's
// status must match what is sent throughout. holds waits until an expression is true, and press presses a button.
func (k kitchen) checkSwitches(t *testing.T, l e2e.FileListener, holds, press func(string)) {
	t.Helper()
	says := func(status string) string { return fmt.Sprintf("document.body.innerText.includes(%q)", status) }
	switchTo := func(own bool) {
		holds(fmt.Sprintf("(window.testNoisy = %t, testSent.own === %t)", !own, own))
	}
	holds(strings.Join(strings.Fields(watchSender), " "))
	for _, own := range []bool{true, false} {
		switchTo(own)
		k.await(t, l, fmt.Sprintf("after a switch (own track: %t)", own), map[bool]float64{true: 0, false: modelDepth}[own])
		holds(says("You are live"))
		press("Mute")
		holds(says("You are muted") + " && testSent.silent > 5 && (testSent.sounds = 0, true)")
		switchTo(!own)
		holds("testSent.silent > 10")
		switchTo(own)
		holds(says("You are muted") + " && testSent.silent > 10 && testSent.sounds === 0")
		press("Unmute")
		holds(says("You are live") + " && testSent.sounds > 0")
	}
	holds("delete window.testNoisy")
}

func (p *page) holds(expression string) {
	p.t.Helper()
	p.until("has the expected state", expression, e2e.Patience)
}

func TestNoiseFilterOnPhones(t *testing.T) {
	k, node := newKitchen(t), e2e.StartMeshOf(t, e2e.BuiltBinary(t), e2e.Regions[:1]).URLs[0]
	for _, kind := range []*profile{iPhone, android} {
		t.Run(kind.name, func(t *testing.T) {
			bob := openPhone(t, "Bob", kind, chromedp.Flag("use-file-for-fake-audio-capture", k.file), chromedp.Flag("js-flags", ""))
			bob.first(`localStorage.setItem("rotunda.microphone", '{"filters": {"echo": true, "noise": true, "gain": false, "model": true}}')`)
			_, link := bob.hostsShow(node)
			listener := e2e.StartListener(t, link)
			bob.speaksUp()
			k.await(t, listener, "with the model", modelDepth)
			k.checkSwitches(t, listener, bob.holds, func(name string) { bob.press(name) })
		})
	}
}
