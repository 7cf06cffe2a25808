package page

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"rotunda/tools/e2e"
)

// serveApertium configures a LibreTranslate route that translates English into Spanish with Debian's Apertium, for the nodes that start next.
func serveApertium(t *testing.T) (failing *atomic.Bool) {
	t.Helper()
	if _, err := exec.LookPath("apertium"); err != nil {
		t.Fatalf("install apertium and apertium-eng-spa: %v", err)
	}
	failing = new(atomic.Bool)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var q struct{ Q, Source, Target string }
		if json.NewDecoder(r.Body).Decode(&q) != nil || q.Source != "en" || q.Target != "es" {
			http.Error(w, `{"error":"the language is not supported"}`, http.StatusBadRequest)
			return
		}
		apertium := exec.CommandContext(r.Context(), "apertium", "-u", "eng-spa")
		apertium.Stdin = strings.NewReader(q.Q)
		text, err := apertium.Output()
		if err != nil || failing.Load() {
			http.Error(w, `{"error":"Cannot translate text"}`, http.StatusInternalServerError)
			return
		}
		_ = json.NewEncoder(w).Encode(map[string]string{"translatedText": string(text)})
	}))
	t.Cleanup(server.Close)
	t.Setenv("ROTUNDA_TRANSLATION_URL", server.URL+"/translate")
	return failing
}

// spanishReader opens a small phone's browser that prefers Spanish. The page itself stays in English.
func spanishReader(t *testing.T, link string) *layoutChecker {
	l := &layoutChecker{page: openBrowser(t, "Eva", bobsVoice.record(t))}
	l.first(`Object.defineProperty(navigator, "languages", {get: () => ["es-MX", "en"]}); localStorage.setItem("rotunda.language", "en")`)
	l.resize(smallPhone, 1)
	l.open(link)
	return l
}

// captionMatches is an expression that is true if an element with this selector has text that matches a regular expression.
func captionMatches(selector, words string) string {
	return fmt.Sprintf(`[...document.querySelectorAll(%q)].some((e) => /%s/i.test(e.textContent))`, selector, words)
}

const (
	spanishText  = ".caption-text[lang=es]"
	longSentence = "When the tide goes out in the early morning, the children of the village walk across the wet sand to the old lighthouse and look for crabs."
	// wholeSentence is true if the last caption is entirely in view.
	wholeSentence = `document.querySelector(".caption:last-child").getBoundingClientRect().top >= document.querySelector(".captions-log").getBoundingClientRect().top - 1`
)

// TestTranslatedSpeech follows English speech through PocketSphinx and Apertium to a reader at another node, in the page and the embed.
func TestTranslatedSpeech(t *testing.T) {
	failing := serveApertium(t)
	t.Setenv("ROTUNDA_CAPTIONS_COMMAND", "pocketsphinx_continuous -infile /dev/stdin -logfn /dev/null")
	t.Setenv("ROTUNDA_CAPTIONS_LANGUAGE", "en")
	mesh := e2e.StartMeshOf(t, e2e.BuiltBinary(t), e2e.Regions[:2])
	host := &layoutChecker{page: openBrowser(t, "Ada", adasVoice.record(t))}
	room := path.Base(strings.Split(host.opensRoom(mesh.URLs[0], "Reading Austen"), "?")[0])
	ada := host.identity()
	ada.T, ada.URL = t, mesh.URLs[0]
	host.resize(smallPhone, 1)
	host.menu("Set up captions")
	host.sees("Translate into")
	host.choose("Translate into", "es")
	host.press("Add language")
	host.until("lists Spanish", `document.querySelector(".translation-setup li")?.textContent === "Spanish"`, e2e.Patience)
	host.tick("Automatic captions")
	host.until("has the notice", `document.querySelector(".chip.recognizer") !== null`, e2e.Patience)
	host.closes()

	eva := spanishReader(t, mesh.URLs[1]+"/r/"+room+"?pin")
	eva.press("Captions")
	bob, file := e2e.NewCaller(t, mesh.URLs[1], "Bob"), readings[0].pcmFile(t)
	stage(bob, &ada, room)
	bob.Follow(room)
	// A busy machine may garble the speech, so repeat it until it is recognized.
	for deadline := time.Now().Add(3 * e2e.Patience); ; {
		e2e.Terminal(t, "speak", mesh.URLs[1]+"/r/"+room, "--pin", "--token", bob.Token, "--pcm", "16000", "--file", file).Wait(e2e.Patience)
		if eva.becomesTrue(captionMatches(spanishText, "joven|hombre"), 10*time.Second) {
			break
		}
		if time.Now().After(deadline) {
			t.Fatalf("no caption is in Spanish; the page reads:\n%s", eva.textNow())
		}
	}
	eva.sees("Machine translation")
	eva.press("Show original")
	eva.until("sees the original", captionMatches(".caption-original[lang=en]", readings[0].words), e2e.Patience)
	t.Logf("the page reads:\n%s", eva.textNow())
	eva.picture("translation-original")
	eva.check("translated captions")
	eva.speaks("en")
	eva.resize(smallPhone, 1)
	eva.press("Show original")

	postCaptions(&ada, room, captionLine{ID: "1", Lang: "en", Text: longSentence})
	eva.until("sees a whole sentence", captionMatches(spanishText, "marea")+" && "+wholeSentence, e2e.Patience)
	eva.until("sees who began", `document.querySelector(".captions-speaker bdi").textContent === "Bob"`, e2e.Patience)
	eva.picture("translation")

	failing.Store(true)
	postCaptions(&ada, room, captionLine{ID: "2", Lang: "en", Text: "The server is down."})
	eva.sees("Translation is not working right now")
	eva.sees("The server is down.")
	eva.picture("translation-failing")
	host.sees("Translation is not working")
	host.picture("translation-failing-host")
	host.clickOn(`//button[contains(@class, "caption-problem")]`)
	host.sees("is not translating into Spanish")
	host.picture("translation-setup")
	host.checkDialog("translation setup")

	failing.Store(false)
	postCaptions(&ada, room, captionLine{ID: "3", Lang: "en", Text: "Good night."})
	eva.until("has no notice", `document.querySelector(".captions-status").textContent === ""`, e2e.Patience)
	eva.show(size{"embed", 360, 190}, "light")
	eva.open(mesh.URLs[1] + "/embed/" + room + "?pin")
	eva.clickOn(`//button[@id="cc"]`)
	eva.until("reads Spanish in the embed", captionMatches("#captions [lang=es]", "noche")+` && !document.querySelector("#automatic").hidden`, e2e.Patience)
	eva.clickOn(`//label[@id="original"]`)
	eva.until("reads the original in the embed", captionMatches("#captions [lang=en]", "Good night"), e2e.Patience)
	eva.picture("translation-embed")
}

// TestTranslationAtACDN reads a translation through nginx, and changes the language without losing the lines.
func TestTranslationAtACDN(t *testing.T) {
	serveApertium(t)
	r := startCrowdedRoom(t, "nginx")
	r.ada.Call("PATCH", r.path+"/captions/settings", `{"language":"en","translations":["es"]}`, http.StatusOK, nil)
	r.fill(t)
	eva := spanishReader(t, r.link())
	r.listen(eva.page)
	eva.press("Captions")
	eva.sees("No captions yet.")
	postCaptions(r.ada, r.id, captionLine{ID: "1", Lang: "en", Text: longSentence})
	eva.until("reads Spanish", captionMatches(spanishText, "marea"), e2e.Patience)
	eva.sees("Machine translation")
	eva.picture("translation-cdn")
	eva.selectOption(".captions-head select", "en")
	eva.until("keeps the line in English", lastCaption(longSentence, ""), e2e.Patience)
	eva.wantNoMeshRequests()
}
