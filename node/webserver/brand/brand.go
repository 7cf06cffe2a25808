// Package brand holds the operator's name, logo, accent colour and legal links, as the page, the link previews and the
// embedded player show them. It validates each of them, and derives readable shades from any accent colour.
//
// The zero Brand is the default appearance. A Brand is immutable and safe for concurrent use.
package brand

import (
	"cmp"
	"fmt"
	"net/mail"
	"net/url"
	"strings"
	"unicode"

	"rotunda/control/sanitize"
)

// DefaultName is the product's name if the operator has not configured one.
const DefaultName = "Rotunda"

// nameMax is the maximum length of a name in characters. linkMax is that of a link in bytes.
const nameMax, linkMax = 40, 500

// Brand is a validated branding. Every field is optional.
type Brand struct {
	Name        string // plain text, from ParseName
	Logo        *Logo
	DarkLogo    *Logo // replaces Logo on dark backgrounds
	PreviewLogo *Logo // replaces both in preview images
	Accent      *Accent

	Terms, Privacy, Contact string // absolute URLs, from ParseLink and ParseContact
}

// Title returns the name to display.
func (b Brand) Title() string { return cmp.Or(b.Name, DefaultName) }

// Raster returns the logo for preview images, which are dark and cannot include an SVG. It returns nil if there is none.
func (b Brand) Raster() *Logo {
	for _, l := range []*Logo{b.PreviewLogo, b.DarkLogo, b.Logo} {
		if l != nil && l.Image != nil {
			return l
		}
	}
	return nil
}

// CSS returns the rules that override the default accent colour and show the logo in elements of the class "mark". It
// contains no text from the operator, only numbers and hashes.
func (b Brand) CSS() string {
	var light, dark string
	if b.Accent != nil {
		light, dark = b.Accent.Light.css(), b.Accent.Dark.css()
	}
	if b.Logo != nil {
		light += ".mark{flex:none;background:center/contain no-repeat}.mark>*{display:none}" + b.Logo.css()
	}
	if b.DarkLogo != nil {
		dark += b.DarkLogo.css()
	}
	if dark == "" {
		return light
	}
	return light + "@media (prefers-color-scheme:dark){" + dark + "}"
}

// ParseName returns a name without control characters and surrounding space.
func ParseName(s string) (string, error) {
	name, err := sanitize.Line(s, nameMax)
	if err == nil && name == "" {
		err = sanitize.ErrBlank
	}
	return name, err
}

// ParseLink validates an absolute HTTP or HTTPS URL.
func ParseLink(s string) (string, error) {
	s = strings.TrimSpace(s)
	u, err := url.Parse(s)
	if err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Hostname() == "" || u.User != nil || strings.ContainsFunc(s, unicode.IsSpace) {
		return "", fmt.Errorf("%.80q is not a URL like https://example.org/legal", s)
	}
	if len(s) > linkMax {
		return "", fmt.Errorf("the URL is longer than %d bytes", linkMax)
	}
	return u.String(), nil
}

// ParseContact is like ParseLink, but also accepts an email address with or without "mailto:".
func ParseContact(s string) (string, error) {
	if link, err := ParseLink(s); err == nil {
		return link, nil
	}
	s = strings.TrimSpace(s)
	link := s
	if !strings.Contains(s, ":") {
		link = "mailto:" + s
	}
	if u, err := url.Parse(link); err == nil && u.Scheme == "mailto" && len(s) <= linkMax {
		if to, err := mail.ParseAddress(u.Opaque); err == nil && to.Address == u.Opaque {
			return u.String(), nil
		}
	}
	return "", fmt.Errorf("%.80q is neither an email address nor a URL like https://example.org/contact", s)
}
