package page

import (
	_ "embed"
	"fmt"
	"net/http"
	"path"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"rotunda/tools/e2e"
)

//go:embed on_device.js
var onDeviceScript string

const (
	spanishBrowser = `Object.defineProperty(navigator, "languages", {value: ["es-MX", "en"]}); localStorage.setItem("rotunda.language", "en");`
	joinButton     = `//form[contains(@class, "join")]//button[@type="submit"]`
)

// dictates gives the imitated recognizer a result, until it has been delivered to the given number of recognitions.
func (p *page) dictates(text string, final bool, recognitions int) {
	p.t.Helper()
	e2e.Until(p.t, fmt.Sprintf("%d recognitions hear %q", recognitions, text), func() bool {
		n, err := chromedp.Run(p.ctx, chromedp.Evaluate[int](fmt.Sprintf(`testDevice.say(%q, %v)`, text, final), chromedp.EvalAwaitPromise))
		return err == nil && n == recognitions
	})
}

// hostsWithDeviceCaptions starts a room, and turns on captions from devices.
func (l *layoutChecker) hostsWithDeviceCaptions(node string) (room string) {
	l.t.Helper()
	room = path.Base(strings.Split(l.opensRoom(node, "An evening with old radios"), "?")[0])
	l.menu("Set up captions")
	l.tick("Captions from speakers’ devices")
	l.sees("Spoken language")
	l.picture("device-captions-switch")
	l.closes()
	return room
}

// On a mesh without any server, a host's browser captions her speech, and a reader's browser translates it, in the page and the embed.
func TestPageCaptionsOnDevices(t *testing.T) {
	node := sharedNode(t).URLs[0]
	ada, bob := &layoutChecker{page: openBrowser(t, "Ada", adasVoice.record(t))}, &layoutChecker{page: openBrowser(t, "Bob", bobsVoice.record(t))}
	ada.first(onDeviceScript)
	bob.first(onDeviceScript + spanishBrowser)
	room := ada.hostsWithDeviceCaptions(node)
	ada.sees("The host asks for captions")
	ada.screen("device-captions-prompt")
	ada.press("Start speaking")
	bob.open(node + "/r/" + room + "?pin")
	bob.press("Captions")
	bob.sees("Not captioned: ")
	bob.screen("device-captions-missing")

	ada.press("Caption my speech")
	bob.until("sees no uncaptioned speaker", `!document.body.innerText.includes("Not captioned")`, e2e.Patience)
	ada.dictates("Good", false, 1)
	ada.dictates("Good evening.", true, 1)
	bob.until("reads the line", lastCaption("Good evening.", ":not(.partial)"), e2e.Patience)
	bob.run(`document.querySelector(".caption-name").textContent === "Ada:"`)
	ada.run(`testDevice.fail("no-speech"), true`)
	bob.screen("device-translation-offer")
	bob.press("Translate into")
	ada.dictates("Welcome.", true, 1)
	bob.until("reads a translation", lastCaption("[es] Welcome.", ":has([lang=es])"), e2e.Patience)
	bob.sees("Machine translation")
	bob.screen("device-translation")
	bob.selectOption(".captions-head select", "en")
	bob.until("reads the original again", lastCaption("Welcome.", ""), e2e.Patience)

	ada.press("Mute")
	ada.sees("Unmute")
	ada.dictates("", false, 0)
	ada.press("Unmute")
	ada.run(`testDevice.leaks.length === 0`)

	bob.show(size{"embed", 360, 190}, "light")
	bob.open(node + "/embed/" + room + "?pin")
	bob.press("Captions")
	bob.sees("Welcome.")
	bob.selectOption("#cc + select", "es")
	bob.sees("[es] Welcome.")
	ada.press("Captions")
	ada.press("Caption settings")
	ada.tick("Caption my speech")
	bob.sees("Not captioned: ")
	bob.picture("device-translation-embed")
}

// Debian's Chromium has both APIs and no language packs. The room keeps working, and a reader learns that the host is not captioned.
func TestPageWithoutLanguagePacks(t *testing.T) {
	node := sharedNode(t).URLs[0]
	offline := []chromedp.ExecAllocatorOption{ // the browser must not download anything
		chromedp.Flag("no-proxy-server", true), chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost"),
		chromedp.ExecPath("chromium"), // in the headless shell, SpeechRecognition.available never returns
	}
	ada := &layoutChecker{page: openBrowser(t, "Ada", adasVoice.record(t), offline...)}
	ada.first(spanishBrowser)
	room := ada.hostsWithDeviceCaptions(node)
	const ask = `Promise.all([SpeechRecognition.available({langs: ["en-US"], processLocally: true}),
		globalThis.Translator?.availability({sourceLanguage: "en", targetLanguage: "es"}) ?? "unavailable"])`
	status, err := chromedp.Run(ada.ctx, chromedp.Evaluate[[]string](ask, chromedp.EvalAwaitPromise))
	if t.Logf("recognition and translation: %q", status); err != nil {
		t.Fatal(err)
	}
	ada.press("Start speaking")
	if status[0] != "unavailable" {
		ada.press("Caption my speech")
		ada.until("has the download or its failure", `/downloading the language|could not caption/.test(document.body.innerText)`, e2e.Patience)
	}
	ada.until("has no prompt", `!document.querySelector(".own-captions")`, e2e.Patience)
	host := ada.identity()
	host.T, host.URL = t, node
	postCaptions(&host, room, captionLine{ID: "a", Lang: "en", Text: "Good evening."})
	ada.press("Captions")
	if status[1] != "unavailable" {
		ada.press("Translate into")
		ada.until("has the download or its failure", `/preparing the translation|Translation is not working/.test(document.body.innerText)`, e2e.Patience)
	}
	ada.until("reads the original", lastCaption("Good evening.", ""), e2e.Patience)
	ada.sees("Not captioned: ")
	t.Log(ada.textNow())

	// The page's own check is bypassed, so that the real recognizer starts without a model.
	ada.first(`SpeechRecognition.available = async () => "available"; localStorage.setItem("rotunda.ownCaptions", "yes")`)
	ada.open(node + "/r/" + room + "?raw")
	ada.clickOn(joinButton)
	ada.press("Turn on microphone")
	ada.sees("could not caption your speech")
	ada.press("Unmute")
	ada.sees("Not captioned: ")
}

// On a phone, a default room offers a listener their audio language in words, and a way to reach the host without a voice.
func TestPageOffersInWords(t *testing.T) {
	node := sharedNode(t).URLs[0]
	ada, bob := openBrowser(t, "Ada", adasVoice.record(t)), &layoutChecker{page: openBrowser(t, "Bob", bobsVoice.record(t))}
	room := path.Base(strings.Split(ada.opensRoom(node, "Tides"), "?")[0])
	host := (&layoutChecker{page: ada}).identity()
	host.T, host.URL = t, node
	host.Call("PUT", "/v1/rooms/"+room+"/languages/es", "", http.StatusOK, nil)
	bob.first(spanishBrowser)
	bob.open(node + "/r/" + room + "?raw#token=" + e2e.NewCaller(t, node, "Bob").Token)
	bob.until("is offered Spanish", `/^Listen in .?Español/.test(document.querySelector(".chip.audio-language")?.innerText)`, e2e.Patience)
	bob.clickOn(joinButton)
	bob.press("Ask to speak")
	bob.sees("Write a question")
	bob.screen("offers-in-words")
	bob.menu("Write a question")
	bob.fill("Your question", "Why two tides?")
	bob.pressInDialog("Send")
	ada.press("Questions (1)")
	ada.sees("Why two tides?")
}
