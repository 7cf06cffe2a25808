package page

import (
	_ "embed"

	"github.com/chromedp/chromedp"
)

// translatorScript runs in every page of every test, so each screen is tested as a translated page.
//
//go:embed translator.js
var translatorScript string

// translatedNames is a page script that lists the texts with a name of the tests' users that a translator would change. A title may have one.
const translatedNames = `[...document.querySelectorAll("font > font")].map((e) => e.textContent).filter((text) => /\b(Ada|Bob|Cyd|Dee|Fay|Zoë)\b(?!'s room)/.test(text))`

// keepsNames checks that the page protects the names on it from a translator, and shows none of the marks that find them.
func (p *page) keepsNames(screen string) {
	p.t.Helper()
	if found, err := chromedp.Run(p.ctx, chromedp.Evaluate[[]string](translatedNames)); err != nil || len(found) > 0 {
		p.t.Errorf("%s: a translator would change the names in %q (%v)", screen, found, err)
	}
	p.run(`!document.documentElement.outerHTML.includes("\ufdd0")`)
}
