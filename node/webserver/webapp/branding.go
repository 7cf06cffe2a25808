package webapp

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"html"
	"path"
	"regexp"
	"strings"

	"rotunda/node/webserver/brand"
)

const (
	faviconFile  = "favicon.svg"
	manifestFile = "rotunda.webmanifest"
	// faviconAccent is the accent colour in the built-in icon.
	faviconAccent = "#a43f24"
)

var (
	// namingElements match the elements of a page whose text includes the product's name.
	namingElements = regexp.MustCompile(`(?s)<title>.*?</title>|<noscript>.*?</noscript>`)
	iconLink       = regexp.MustCompile(`<link rel="icon"[^>]*>`)
)

// icon is an entry of a web app manifest's icons.
type icon struct {
	Src   string `json:"src"`
	Sizes string `json:"sizes"`
	Type  string `json:"type"`
}

// applyBrand rewrites the pages, the icon and the manifest in files, and adds the logos. The first response is already
// branded, so the default appearance never shows.
func applyBrand(files map[string][]byte, b brand.Brand) error {
	if b == (brand.Brand{}) {
		return nil
	}
	appIcon := addLogos(files, b)
	for name, body := range files {
		if path.Ext(name) == ".html" {
			files[name] = brandPage(body, b, appIcon)
		}
	}
	if files[manifestFile] == nil {
		return nil
	}
	var manifest map[string]any
	err := json.Unmarshal(files[manifestFile], &manifest)
	if err != nil {
		return fmt.Errorf("%s: %w", manifestFile, err)
	}
	manifest["name"], manifest["short_name"] = b.Title(), b.Title()
	if b.Logo != nil && b.Raster() == nil { // the PNG icons cannot show an SVG logo
		manifest["icons"] = []icon{appIcon}
	}
	files[manifestFile], err = json.Marshal(manifest)
	return err
}

// addLogos adds the logo files and returns the page's icon. It also replaces favicon.svg, which the client uses as the
// artwork on lock screens.
func addLogos(files map[string][]byte, b brand.Brand) icon {
	for _, logo := range []*brand.Logo{b.Logo, b.DarkLogo} {
		if logo != nil {
			files[logo.Path[1:]] = logo.Data
		}
	}
	switch {
	case b.Logo != nil && b.Logo.Image != nil:
		name, square := strings.TrimSuffix(b.Logo.Path, ".png")+"-icon.png", b.Logo.Icon()
		files[name[1:]] = square
		files[faviconFile] = fmt.Appendf(nil, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 32 32"><image width="32" height="32" href="data:image/png;base64,%s"/></svg>`,
			base64.StdEncoding.EncodeToString(square))
		return icon{name, fmt.Sprintf("%dx%[1]d", brand.IconSize), "image/png"}
	case b.Logo != nil:
		files[faviconFile] = b.Logo.Data
		return icon{b.Logo.Path, "any", "image/svg+xml"}
	case b.Accent != nil:
		files[faviconFile] = bytes.ReplaceAll(files[faviconFile], []byte(faviconAccent), []byte(brand.Hex(b.Accent.Light.Base)))
	}
	return icon{"/" + faviconFile, "any", "image/svg+xml"}
}

// brandPage returns a page with the brand's name, icon, styles and links. The client reads the name from the meta element
// and the links from the link elements.
func brandPage(page []byte, b brand.Brand, appIcon icon) []byte {
	name := html.EscapeString(b.Title())
	page = namingElements.ReplaceAllFunc(page, func(element []byte) []byte {
		return bytes.ReplaceAll(element, []byte(brand.DefaultName), []byte(name))
	})
	page = iconLink.ReplaceAllLiteral(page, fmt.Appendf(nil, `<link rel="icon" href="%s" type="%s" />`, appIcon.Src, appIcon.Type))
	head := fmt.Appendf(nil, "  <meta name=\"application-name\" content=\"%s\" />\n", name)
	for _, link := range []struct{ rel, key, href string }{{"terms-of-service", "terms", b.Terms}, {"privacy-policy", "privacy", b.Privacy}, {"help", "contact", b.Contact}} {
		if link.href != "" {
			head = fmt.Appendf(head, "    <link rel=\"%s\" data-legal=\"%s\" href=\"%s\" />\n", link.rel, link.key, html.EscapeString(link.href))
		}
	}
	if css := b.CSS(); css != "" {
		head = fmt.Appendf(head, "    <style>%s</style>\n", css)
	}
	return bytes.Replace(page, []byte("</head>"), append(head, "  </head>"...), 1)
}
