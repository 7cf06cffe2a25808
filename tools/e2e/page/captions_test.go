package page

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"rotunda/tools/e2e"
)

// captionLine is a line as the captions API accepts it.
type captionLine struct {
	ID      string `json:"id"`
	Lang    string `json:"lang"`
	Text    string `json:"text"`
	Partial bool   `json:"partial"`
	Machine bool   `json:"machine"`
	Speaker string `json:"speaker"`
}

// postCaptions posts lines that c spoke.
func postCaptions(c *e2e.Caller, room string, lines ...captionLine) {
	c.T.Helper()
	for i := range lines {
		lines[i].Speaker = c.User
	}
	body, err := json.Marshal(map[string]any{"lines": lines})
	if err != nil {
		c.T.Fatal(err)
	}
	c.Call("POST", "/v1/rooms/"+room+"/captions", string(body), http.StatusNoContent, nil)
}

// lastCaption is an expression that is true if the page's last caption has this text and matches a selector.
func lastCaption(text, selector string) string {
	return fmt.Sprintf(`document.querySelector(%q)?.querySelector(".caption-text").textContent === %q`, ".caption:last-child"+selector, text)
}

// selectOption selects an option of the select element that matches a selector.
func (p *page) selectOption(selector, value string) {
	p.t.Helper()
	const script = `(s => (s.value = %[2]q, s.value === %[2]q && s.dispatchEvent(new Event("change", {bubbles: true}))))(document.querySelector(%[1]q))`
	p.until("can choose "+value, fmt.Sprintf(script, selector, value), e2e.Patience)
}

const (
	captionMarkup = `<img src=x onerror="window.testInjected = true"> & <b>bold</b>`
	captionArabic = "BBC كانت أول إذاعة سمعتها على هذا الجهاز."
)

// TestPageCaptions posts captions, and reads them in the page, the embed and the public client.
func TestPageCaptions(t *testing.T) {
	mesh := sharedNode(t)
	l := &layoutChecker{page: openBrowser(t, "Ada", adasVoice.record(t))}
	l.first(`window.testStreams = [];
		const ask = fetch;
		window.fetch = (url, init) => (String(url).includes("/captions?") && testStreams.push(init.signal), ask(url, init))`)
	room := path.Base(strings.Split(l.opensRoom(mesh.URLs[0], "An evening with old radios"), "?")[0])
	ada := l.identity()
	ada.T, ada.URL = t, mesh.URLs[0]
	ada.Follow(room) // the host stays present after the browser leaves
	l.until("has no captions button", `!document.querySelector(".captions-button")`, e2e.Patience)
	setUpCaptions(l, &ada)

	// The reader is anonymous and does not listen.
	l.open(mesh.URLs[0] + "/r/" + room + "?pin")
	l.until("has a captions button and no stream", `document.querySelector(".captions-button") !== null && testStreams.length === 0`, e2e.Patience)
	l.press("Captions")
	l.until("has the history", lastCaption("Good evening, and welcome.", ""), e2e.Patience)
	readCaptions(l, &ada, room)

	l.open(mesh.URLs[0] + "/r/" + room + "?pin")
	l.until("remembers the settings", lastCaption(captionArabic, "")+` && document.querySelector(".captions").style.getPropertyValue("--size") === "1.25"`, e2e.Patience)
	l.press("Hide captions")
	l.until("has closed the stream", `testStreams.length > 0 && testStreams.every((signal) => signal.aborted)`, e2e.Patience)

	l.run(fmt.Sprintf(`import("/client/v1.js").then(({connect}) => connect(%q).captions((state) => (window.testCaptions = state), {languages: ["ar-EG"]})), true`, "/r/"+room+"?pin"))
	l.until("reads captions through the public client", fmt.Sprintf(`window.testCaptions?.lines.at(-1)?.text === %q && testCaptions.language === "ar"`, captionArabic), e2e.Patience)
	readEmbeddedCaptions(l.page, &ada, mesh.URLs[0], room)
}

// setUpCaptions creates a caption URL in the host's page, posts a line to it and revokes it.
func setUpCaptions(l *layoutChecker, ada *e2e.Caller) {
	l.t.Helper()
	l.menu("Set up captions")
	l.sees("Captions from speakers’ devices")
	l.press("Create caption URL")
	l.sees("Revoke caption URL")
	l.sees("/closedcaption?")
	url, err := chromedp.Run(l.ctx, chromedp.Evaluate[string](`document.querySelector(".link-text").textContent`))
	if err != nil {
		l.t.Fatal(err)
	}
	l.screen("captions-setup")
	l.closes()
	l.press("Captions")
	l.sees("No captions yet.")
	stenographer := &e2e.Caller{T: ada.T, URL: url}
	answers := func(status int) func() bool {
		return func() bool {
			got, _ := stenographer.Ask("POST", "&seq=1&lang=en-US", "text/plain", "Good evening, and welcome.")
			return got == status
		}
	}
	e2e.Until(l.t, "the caption URL accepts a line", answers(http.StatusOK))
	l.until("sees the stenographer's line", lastCaption("Good evening, and welcome.", ""), e2e.Patience)
	l.picture("captions-host")
	l.check("captions of a host")
	l.speaks("en")
	l.press("Hide captions")
	l.menu("Set up captions")
	l.press("Revoke caption URL")
	e2e.Until(l.t, "the caption URL is revoked", answers(http.StatusForbidden))
}

// readCaptions checks partial lines, markup, scrolling, the settings and a second language.
func readCaptions(l *layoutChecker, ada *e2e.Caller, room string) {
	l.t.Helper()
	l.press("Caption settings")
	l.tick("Send to screen reader")
	l.look("captions-settings")
	l.closes()
	postCaptions(ada, room, captionLine{ID: "a", Lang: "en-US", Text: "This set was", Partial: true})
	l.until("sees a partial line that is not announced", lastCaption("This set was", ".partial")+` && !document.querySelector(".captions-announced").textContent.includes("This set")`, e2e.Patience)
	postCaptions(ada, room, captionLine{ID: "a", Lang: "en-US", Text: captionMarkup})
	l.until("sees markup as text", lastCaption(captionMarkup, ":not(.partial)")+` && document.querySelectorAll(".caption").length === 2 && !document.querySelector(".captions :is(img, b)")`, e2e.Patience)
	l.until("announces the final line", fmt.Sprintf(`document.querySelector(".captions-announced").textContent.includes(%q)`, captionMarkup), e2e.Patience)

	for i := range 8 {
		postCaptions(ada, room, captionLine{ID: fmt.Sprint("b", i), Lang: "en-US", Text: fmt.Sprintf("Valve %d of this set was made in 1938, and it still works.", i+1)})
	}
	const atEnd = `(e => e.scrollTop > 0 && e.scrollHeight - e.scrollTop - e.clientHeight < 2)(document.querySelector(".captions-log"))`
	l.until("follows the end", atEnd+` && document.querySelectorAll(".caption").length === 10`, e2e.Patience)
	l.run(`document.querySelector(".captions-log").scrollTop = 0, true`)
	l.sees("Jump to latest")
	postCaptions(ada, room, captionLine{ID: "c", Lang: "en-US", Text: "and the first station that I", Partial: true, Machine: true})
	l.until("stays in the history", lastCaption("and the first station that I", "")+` && document.querySelector(".captions-log").scrollTop === 0`, e2e.Patience)
	l.picture("captions-history")
	l.press("Jump to latest")
	l.until("follows the end again", atEnd, e2e.Patience)

	postCaptions(ada, room, captionLine{ID: "d", Lang: "ar", Text: "مساء الخير، وأهلًا بكم.", Machine: true}, captionLine{ID: "e", Lang: "ar", Text: captionArabic, Machine: true})
	l.until("is offered Arabic", `document.querySelector(".captions select")?.textContent.includes("العربية") === true`, e2e.Patience)
	l.screen("captions")
	l.check("captions")
	l.speaks("en")
	l.selectOption(".captions-head select", "ar")
	l.until("reads Arabic from right to left", lastCaption(captionArabic, ":dir(rtl):has([lang=ar])"), e2e.Patience)
	l.until("sees the speaker and the label", `document.querySelector(".caption-name").textContent === "Ada:" && document.querySelector(".captions-head .captions-machine") !== null`, e2e.Patience)
	l.press("Caption settings")
	l.choose("Text size", "1.25")
	postCaptions(ada, room, captionLine{ID: "behind-a-sheet", Lang: "ar", Text: captionArabic, Machine: true})
	const relayed = `[...document.querySelectorAll("dialog .live-relay :lang(ar)")].some((e) => e.textContent === %q)`
	l.until("announces the line inside the sheet, in its language", fmt.Sprintf(relayed, captionArabic), e2e.Patience)
	l.closes()
	l.picture("captions-arabic-in-english")
}

// readEmbeddedCaptions checks that the embed shows captions before, during and after playback.
func readEmbeddedCaptions(p *page, ada *e2e.Caller, node, room string) {
	p.t.Helper()
	e2e.Until(p.t, "the node lists the room", func() bool {
		status, _ := (&e2e.Caller{T: ada.T, URL: node}).Ask("GET", "/embed/"+room, "", "")
		return status == http.StatusOK
	})
	p.show(size{"embed", 480, 190}, "light")
	p.open(node + "/embed/" + room + "?pin")
	p.press("Captions")
	p.until("sees markup as text", fmt.Sprintf(`document.querySelector("#captions").textContent.includes(%q) && !document.querySelector("#captions img")`, captionMarkup), e2e.Patience)
	p.sees("Automatic captions")
	p.picture("captions-embed")
	p.accessible("captions in the embed", appearance)
	p.selectOption("select", "ar")
	p.sees(captionArabic)
	p.press("Listen")
	p.until("plays", `document.body.dataset.phase === "live"`, e2e.Patience)
	p.show(size{"embed", 320, 190}, "dark")
	p.picture("captions-embed-arabic")
	p.press("Pause")
	postCaptions(ada, room, captionLine{ID: "f", Lang: "ar", Text: "إلى اللقاء."})
	p.sees("إلى اللقاء.")
}
