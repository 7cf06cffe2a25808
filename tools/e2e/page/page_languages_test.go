package page

import (
	"fmt"
	"net/http"
	"path"
	"testing"

	"github.com/chromedp/chromedp"

	"rotunda/tools/e2e"
)

// pageLanguages lists the page's languages. English is last, so that a loop leaves the page in English.
var pageLanguages = []string{"es", "pt", "fr", "de", "tr", "ru", "ar", "hi", "id", "ja", "zh-Hans", "zh-Hant", "en"}

// The page starts in the browser's language, and loads no other. The main screens fit a phone in every language.
func TestPageLanguages(t *testing.T) {
	mesh := sharedNode(t)
	ada := openBrowser(t, "Ada", adasVoice.record(t))
	ada.first(`Object.defineProperty(navigator, "languages", {value: new URLSearchParams(location.search).get("wants")?.split(",") ?? ["en"]})`)
	for wants, language := range map[string]string{"zh-TW,zh": "zh-Hant", "zh-HK": "zh-Hant", "zh": "zh-Hans", "fil,ja-JP,en": "ja", "sv,de-CH": "de"} {
		ada.open(mesh.URLs[0] + "/?raw&wants=" + wants)
		ada.until("has the lobby in "+language, fmt.Sprintf(`document.documentElement.lang === %q && !!document.querySelector(".language")`, language), e2e.Patience)
		ada.holds(fmt.Sprintf(`performance.getEntriesByType("resource").map((e) => /\/assets\/(\w\w(-Han.)?)-/.exec(e.name)?.[1]).filter(Boolean).join() === "%s,%[1]s"`, language))
	}

	bo := e2e.NewCaller(t, mesh.URLs[0], "Bo")
	bo.Room("Tides")
	ada.open(mesh.URLs[0] + "/?raw")
	ada.sees("Tides")
	ada.fitsInEachLanguage("lobby")
	ada.press("Tides")
	ada.fill("Your name", "Ada")
	ada.press("Start listening")
	ada.sees("Ask to speak")
	ada.fitsInEachLanguage("listener")
	ada.press("Leave")

	ada.open(mesh.URLs[0] + "/?raw")
	ada.press("Start a room")
	ada.fill("Room title", "An evening with old radios")
	ada.fitsInEachLanguage("create")
	ada.press("Go live")
	ada.press("Start speaking")
	ada.sees("You are live")
	bo.Call("POST", "/v1/rooms/"+path.Base(ada.location())+"/requests", `{}`, http.StatusOK, nil)
	ada.until("sees the hand", `document.querySelector(".request") !== null`, e2e.Patience)
	ada.fitsInEachLanguage("host")
	ada.press("Mute")
	ada.sees("Unmute")
	ada.fitsInEachLanguage("muted")
	ada.press("More")
	ada.sees("Stop a raid")
	ada.fitsInEachLanguage("menu")
	ada.clickOn(`//dialog//summary[contains(., "More options")]`)
	ada.sees("Room settings")
	ada.fitsInEachLanguage("options")
}

// fitsInEachLanguage checks at 360 px that the page does not scroll sideways, that no label overflows its button, and that no word is split.
func (p *page) fitsInEachLanguage(name string) {
	p.t.Helper()
	p.run(layoutScript)
	p.show(size{"narrow", 360, 740}, "light")
	const problems = `setLanguage(%q).then(() => [
		...(document.documentElement.scrollWidth > innerWidth ? ["the page scrolls sideways"] : []),
		...[...document.querySelectorAll("button")].filter((e) => e.scrollWidth > e.clientWidth + 1).map((e) => e.textContent + " overflows"),
		...(/^(ja|zh)/.test(document.documentElement.lang) ? [] : brokenWords()), // Chinese and Japanese break between any characters
	])`
	for _, language := range pageLanguages {
		found, err := chromedp.Run(p.ctx, chromedp.Evaluate[[]string](fmt.Sprintf(problems, language), chromedp.EvalAwaitPromise))
		if err != nil || len(found) > 0 {
			p.t.Errorf("%s in %s: %q (%v)", name, language, found, err)
		}
		p.picture("languages-" + name + "-" + language)
	}
}
