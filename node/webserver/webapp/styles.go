package webapp

import (
	"regexp"
	"slices"
)

const inlineStylesStart = `<style id="styles">`

var stylesLink = regexp.MustCompile(`<link rel="stylesheet" id="styles" href="([^"]+)" />`)

// withInlineStyles returns the page with its style sheet in place of the link, or nil if the bundle has no page.
//
// The sheet fills TCP's first window, which the page alone leaves mostly empty. That enlarges the following windows, and the scripts
// arrive sooner. Their tags must precede the sheet, whose end may need a second window.
// A page that loads its scripts from a CDN gains nothing, and keeps the link.
func withInlineStyles(assets map[string]*asset) *asset {
	page := assets["/index.html"]
	if page == nil {
		return nil
	}
	at := stylesLink.FindSubmatchIndex(page.body)
	if at == nil {
		return page
	}
	sheet := assets[string(page.body[at[2]:at[3]])]
	if sheet == nil { // a development build is being written
		return page
	}
	return newAsset("index.html", slices.Concat(page.body[:at[0]], []byte(inlineStylesStart), sheet.body, []byte("</style>"), page.body[at[1]:]))
}
