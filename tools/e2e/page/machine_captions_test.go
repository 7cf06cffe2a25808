package page

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"rotunda/tools/e2e"
)

// reading is a LibriVox sentence from Debian's pocketsphinx-testdata, as one speaker reads it.
type reading struct {
	speaker, clip string
	words         string // a regular expression for words that only this sentence has
}

var readings = []reading{
	{"Bob", "0880", `young|\bman\b`},       // "he was not an ill disposed young man"
	{"Cyd", "0890", `rather|cold|selfish`}, // "unless to be rather cold hearted and rather selfish is to be ill disposed"
}

// pcmFile writes the sentence as raw 16 kHz PCM. The silence before it covers the delay with which a recording starts.
func (r reading) pcmFile(t *testing.T) string {
	t.Helper()
	const wavHeader, second = 44, 2 * 16000
	wav, err := os.ReadFile("/usr/share/pocketsphinx/test/data/librivox/sense_and_sensibility_01_austen_64kb-" + r.clip + ".wav")
	if err != nil {
		t.Fatalf("install pocketsphinx-testdata: %v", err)
	}
	file := filepath.Join(t.TempDir(), "speech.pcm")
	if err := os.WriteFile(file, slices.Concat(make([]byte, 2*second), wav[wavHeader:], make([]byte, second)), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// Page scripts that list the final captions and the transcript's lines as {name, text}. A caption shows a name only where
// the speaker changes.
const (
	shownCaptions = `((name) => [...document.querySelectorAll(".caption")].map((e) => ({
		name: name = e.querySelector(".caption-name bdi")?.textContent ?? name,
		text: e.matches(".partial") ? "" : e.querySelector(".caption-text").textContent})))("")`
	shownTranscript = `[...document.querySelectorAll(".transcript-lines .replay-entry")].map((e) => ({
		name: e.querySelector(".transcript-about bdi")?.textContent, text: e.querySelector(".transcript-text").textContent}))`
)

// in returns an expression that is true if lines attribute the reading's words to its speaker.
func (r reading) in(lines string) string {
	return fmt.Sprintf(`%s.some(({name, text}) => name === %q && /%s/.test(text))`, lines, r.speaker, r.words)
}

// TestMachineCaptionsFromSpeech configures pocketsphinx for the mesh. The host switches it on, and reads what two speakers
// say at another node, first as captions and then in the replay's transcript.
func TestMachineCaptionsFromSpeech(t *testing.T) {
	t.Setenv("ROTUNDA_CAPTIONS_COMMAND", "pocketsphinx_continuous -infile /dev/stdin -logfn /dev/null")
	t.Setenv("ROTUNDA_CAPTIONS_LANGUAGE", "en")
	mesh := e2e.StartMeshOf(t, e2e.BuiltBinary(t), e2e.Regions[:2])
	page := &layoutChecker{page: openBrowser(t, "Ada", adasVoice.record(t))}
	room := path.Base(strings.Split(page.opensRoom(mesh.URLs[0], "Reading Austen"), "?")[0])
	api := "/v1/rooms/" + room
	ada := page.identity()
	ada.T, ada.URL = t, mesh.URLs[0]
	ada.Call("POST", api+"/recording", "", http.StatusOK, nil)
	ada.Call("PATCH", api+"/recording", `{"access":"link"}`, http.StatusOK, nil)

	e2e.Until(t, "the recognizer is available", func() bool {
		_, settings := ada.Ask("GET", api+"/captions/settings", "", "")
		return bytes.Contains(settings, []byte(`"recognizerAvailable":true`))
	})
	page.menu("Set up captions")
	page.tick("Automatic captions")
	page.until("has the notice", `document.querySelector(".chip.recognizer") !== null`, e2e.Patience)
	page.picture("machine-captions-switch")
	page.closes()
	page.clickOn(`//button[contains(@class, "captions-button")]`)
	page.sees("No captions yet.")

	for _, r := range readings {
		speaker, file := e2e.NewCaller(t, mesh.URLs[1], r.speaker), r.pcmFile(t)
		stage(speaker, &ada, room)
		speaker.Follow(room)
		// A busy machine may garble the speech, so repeat it until it is recognized.
		for deadline := time.Now().Add(3 * e2e.Patience); ; {
			e2e.Terminal(t, "speak", mesh.URLs[1]+"/r/"+room, "--pin", "--agree", "--token", speaker.Token, "--pcm", "16000", "--file", file).Wait(e2e.Patience)
			if page.becomesTrue(r.in(shownCaptions), 10*time.Second) {
				break
			}
			if time.Now().After(deadline) {
				t.Fatalf("no caption of %s matches %s; the page reads:\n%s", r.speaker, r.words, page.textNow())
			}
		}
	}
	page.until("labels the captions", `document.querySelector(".captions-machine") !== null`, e2e.Patience)
	page.screen("machine-captions")
	ada.Call("POST", api+"/end", "", http.StatusOK, nil)

	var transcript []byte
	e2e.Until(t, "the other node has the transcript", func() bool {
		_, transcript = (&e2e.Caller{T: t, URL: mesh.URLs[1], Token: ada.Token}).Ask("GET", api+"/recording/transcript.vtt", "", "")
		return readings[0].inWebVTT(transcript) && readings[1].inWebVTT(transcript)
	})
	t.Logf("transcript:\n%s", transcript)
	page.open(mesh.URLs[0] + "/r/" + room)
	for _, r := range readings {
		page.until("has the words of "+r.speaker+" in the transcript", r.in(shownTranscript), e2e.Patience)
	}
	page.picture("machine-captions-transcript")
}

// inWebVTT reports whether a WebVTT file attributes the reading's words to its speaker.
func (r reading) inWebVTT(file []byte) bool {
	return regexp.MustCompile(`<v ` + r.speaker + `>.*(` + r.words + `)`).Match(file)
}

// becomesTrue is like until, but reports a timeout instead of failing the test.
func (p *page) becomesTrue(expression string, within time.Duration) bool {
	for asked, deadline := time.Now(), time.Now().Add(within); asked.Before(deadline); asked = e2e.Rest(asked) {
		if ok, err := chromedp.Run(p.ctx, chromedp.Evaluate[bool](expression)); err == nil && ok {
			return true
		}
	}
	return false
}
