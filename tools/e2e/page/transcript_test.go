package page

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"

	"rotunda/tools/e2e"
)

// transcriptCue is a line of a transcript, as the API or the WebVTT parser reports it.
type transcriptCue struct {
	From, Until float64
	Voice, Text string
}

// parseWebVTT returns the cues that npm's webvtt-parser finds in a file. The test fails if the parser reports an error.
func parseWebVTT(t *testing.T, file []byte) []transcriptCue {
	t.Helper()
	node := exec.Command("node", filepath.Join(e2e.Root(t), "tools", "interop", "webvtt.mjs"))
	node.Stdin = bytes.NewReader(file)
	out, err := node.Output()
	var parsed struct {
		Errors []string
		Cues   []transcriptCue
	}
	if err == nil {
		err = json.Unmarshal(out, &parsed)
	}
	if err != nil || len(parsed.Errors) > 0 {
		t.Fatalf("webvtt-parser: %v %q\n%s", err, parsed.Errors, file)
	}
	return parsed.Cues
}

const (
	transcriptMarkup = `<b>Spring</b> --> neap &amp; <img src=x>`
	// Page scripts for the texts of the listed lines, and for the text of the highlighted line.
	transcriptTexts  = `[...document.querySelectorAll(".transcript-text")].map((e) => e.textContent).join("|")`
	transcriptActive = `document.querySelector(".transcript [aria-current=true] .transcript-text")?.textContent`
	// longTranscript makes the page receive 4,000 lines, because posting them would take more than a minute.
	longTranscript = `{ const real = fetch; window.fetch = (url, init) => !String(url).includes("/recording/transcript") ? real(url, init) :
		Promise.resolve(Response.json({ lang: "en", languages: ["en"], truncated: false, lines: Array.from({ length: 4000 }, (_, i) =>
			({ id: "l" + i, speaker: "ada", name: "Ada", text: "The tide turns for time number " + i + ".", from: i / 4000, until: 1 })) })) }`
)

// recordCaptions records a room with three lines in English and one in Arabic, and returns its ID and its English lines.
func recordCaptions(t *testing.T, ada *e2e.Caller) (room string, lines []transcriptCue) {
	t.Helper()
	var made struct{ ID string }
	ada.Call("POST", "/v1/rooms", `{"title":"How tides work","language":"en"}`, http.StatusCreated, &made)
	path := "/v1/rooms/" + made.ID
	ada.Follow(made.ID)
	ada.Call("POST", path+"/recording", "", http.StatusOK, nil)
	e2e.Terminal(t, "speak", ada.URL+"/r/"+made.ID, "--token", ada.Token, "--tone", "440", "--duration", "7s").Wait(e2e.Patience)
	ada.Call("POST", path+"/captions", fmt.Sprintf(`{"lines":[
		{"id":"1","speaker":%[1]q,"text":"Welcome to the Café by the harbour, where we talk about the see.","machine":true,"delayMs":3500,"durationMs":1000},
		{"id":"1","speaker":%[1]q,"text":"أهلًا بكم في المقهى قرب الميناء.","lang":"ar","machine":true,"delayMs":3500,"durationMs":1000},
		{"id":"2","speaker":%[1]q,"text":%[2]q,"delayMs":2000,"durationMs":1000},
		{"id":"3","speaker":%[1]q,"text":"The moon does most of the work.","delayMs":500,"durationMs":1000}]}`, ada.User, transcriptMarkup), http.StatusNoContent, nil)
	ada.Call("POST", path+"/end", "", http.StatusOK, nil)
	var transcript struct{ Lines []transcriptCue }
	e2e.Until(t, "the transcript is stored", func() bool {
		ada.Call("GET", path+"/recording/transcript", "", http.StatusOK, &transcript)
		return len(transcript.Lines) == 3
	})
	return made.ID, transcript.Lines
}

// A podcast app finds the transcript in the feed. The owner searches it on the replay page, plays a line, and edits it.
func TestPageTranscript(t *testing.T) {
	mesh := sharedNode(t)
	ada := e2e.NewCaller(t, mesh.URLs[0], "Ada")
	room, lines := recordCaptions(t, ada)
	path := "/v1/rooms/" + room + "/recording"
	ada.Call("PATCH", path, `{"access":"public"}`, http.StatusOK, nil)
	cues := parseWebVTT(t, fetched(t, ada.URL+path+"/transcript.vtt"))
	if len(cues) != 3 || cues[1].Text != transcriptMarkup || cues[1].Voice != "Ada" || math.Abs(cues[1].From-lines[1].From) > .001 {
		t.Errorf("WebVTT cues = %+v, want %+v by Ada", cues, lines)
	}
	e2e.Until(t, "the feed links the transcript", func() bool {
		res, err := http.Get(ada.URL + "/feeds/" + ada.User + ".xml")
		if err != nil {
			return false
		}
		defer res.Body.Close()
		var feed bytes.Buffer
		_, _ = feed.ReadFrom(res.Body)
		return bytes.Contains(feed.Bytes(), []byte(path+`/transcript.vtt?lang=ar" type="text/vtt" language="ar"`))
	})

	l := &layoutChecker{page: openBrowser(t, "Ada", adasVoice.record(t))}
	l.open(ada.URL + "/r/" + room + "#token=" + ada.Token)
	l.sees("Generated automatically")
	l.sees(transcriptMarkup)
	l.run(`(document.querySelector(".transcript").scrollIntoView({ block: "center" }), true)`)
	l.until("has the audio", replayAudio+`.readyState > 0`, e2e.Patience)
	l.run(fmt.Sprintf(`(%s.currentTime = %f, true)`, replayAudio, lines[2].From+.1))
	l.until("highlights the last line", transcriptActive+` === "The moon does most of the work."`, e2e.Patience)
	l.screen("transcript")
	l.checkDialog("transcript")
	l.fill("Search the transcript", "CAFE")
	l.until("finds one line", `document.querySelectorAll(".transcript li").length === 1 && document.querySelector(".transcript mark").textContent === "Café"`, e2e.Patience)
	l.picture("transcript-search")
	l.run(`(` + replayAudio + `.addEventListener("seeking", (e) => { window.testSought = e.target.currentTime }, { once: true }), true)`)
	l.clickOn(`//button[contains(., "Welcome to the")]`)
	l.until("seeks to the line", fmt.Sprintf(`Math.abs(window.testSought - %f) < .5`, lines[0].From), e2e.Patience)
	l.fill("Search the transcript", kb.Backspace)
	l.until("lists all lines", `document.querySelectorAll(".transcript li").length === 3`, e2e.Patience)
	l.editsTranscript()
	l.run(`((s) => (s.value = "ar", s.dispatchEvent(new Event("change", { bubbles: true }))))(document.querySelector(".transcript select"))`)
	l.until("shows and offers Arabic", `document.querySelector(".transcript-text[lang=ar][dir=rtl]") !== null &&
		document.querySelector(".transcript a").href.endsWith("/recording/transcript.txt?lang=ar")`, e2e.Patience)
	l.noErrors()

	l.first(longTranscript)
	l.open("about:blank")
	began := time.Now()
	l.open(ada.URL + "/r/" + room)
	l.until("lists a long transcript", `document.querySelectorAll(".transcript li").length === 4000 && `+replayAudio+`.readyState > 0`, e2e.Patience)
	t.Logf("the page with 4,000 lines loaded in %v", time.Since(began).Round(time.Millisecond))
	l.run(`(` + replayAudio + `.currentTime = .7, true)`)
	l.until("follows to a distant line", `((row, box) => row && `+transcriptActive+`.match(/\d+/)[0] > 2000 && row.top >= box.top && row.bottom <= box.bottom)(
		document.querySelector(".transcript [aria-current=true]")?.getBoundingClientRect(), document.querySelector(".transcript-lines").getBoundingClientRect()) === true`, e2e.Patience)
}

// editsTranscript corrects the first line and deletes the second.
func (l *layoutChecker) editsTranscript() {
	l.t.Helper()
	l.clickOn(`(//li/button[starts-with(@aria-label, "Edit the line")])[1]`)
	l.fill("Text of the line", "Welcome to the sea.")
	l.closes()
	l.clickOn(`(//li/button[starts-with(@aria-label, "Edit the line")])[1]`) // the draft is still there
	l.screen("transcript-edit")
	l.press("Save line")
	l.until("shows the correction", transcriptTexts+`.startsWith("Welcome to the sea.|") && !document.querySelector("dialog")`, e2e.Patience)
	l.doesNotSee("Generated automatically")
	l.clickOn(`(//li/button[starts-with(@aria-label, "Edit the line")])[2]`)
	l.press("Delete line")
	l.clickOn(`//dialog//button[@class="danger"][.="Delete line"]`)
	l.until("omits the deleted line", transcriptTexts+` === "Welcome to the sea.|The moon does most of the work."`, e2e.Patience)
}
