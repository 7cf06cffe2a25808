package config

import (
	"regexp"

	"rotunda/node/webserver/brand"
)

// Branding replaces the product's name, logo and accent colour in the page, link previews, podcast feeds and the
// embedded player, and adds legal links. Use the same values on all nodes.
type Branding struct {
	// Name (branding.name) is the name of your service, as plain text of at most 40 characters. Default: Rotunda.
	Name string `yaml:"name" help:"name of your service" example:"Harbour Radio"`
	// Logo (branding.logo) is an SVG, PNG, JPEG or WebP file of at most 256 KiB. It appears beside the name and as the
	// page's icon, so a square symbol works best. Default: the built-in logo.
	Logo string `yaml:"logo" help:"logo file: SVG, PNG, JPEG or WebP" example:"/etc/rotunda/logo.svg" file:"public"`
	// DarkLogo (branding.dark_logo) replaces the logo on dark backgrounds. Default: branding.logo.
	DarkLogo string `yaml:"dark_logo" help:"logo file for dark backgrounds" example:"/etc/rotunda/logo-dark.svg" file:"public"`
	// PreviewLogo (branding.preview_logo) is a PNG, JPEG or WebP file for link previews and the podcast cover, which
	// cannot include an SVG. Default: branding.dark_logo or branding.logo, whichever is not an SVG.
	PreviewLogo string `yaml:"preview_logo" help:"logo file for link previews and the podcast cover: PNG, JPEG or WebP" example:"/etc/rotunda/logo.png" file:"public"`
	// Accent (branding.accent) is the colour of buttons and links in hexadecimal notation. It is darkened or lightened
	// where it would not be readable. Default: terracotta.
	Accent string `yaml:"accent" help:"accent colour, such as #0b57d0" example:"'#0b57d0'"`
	// Terms (branding.terms) is the URL of your terms of service. Default: no link.
	Terms string `yaml:"terms" help:"URL of your terms of service" example:"https://example.org/terms"`
	// Privacy (branding.privacy) is the URL of your privacy notice. Default: no link.
	Privacy string `yaml:"privacy" help:"URL of your privacy notice" example:"https://example.org/privacy"`
	// Contact (branding.contact) is the URL of your contact page, or an email address. Banned users see it too. Default: no link.
	Contact string `yaml:"contact" help:"URL of your contact page, or an email address" example:"help@example.org"`
}

// Open reads the logo files and returns the validated branding.
func (b Branding) Open() (brand.Brand, Problems) {
	k := &checker{}
	out := b.parse(k)
	out.Logo = parseOptional(k, "branding.logo", b.Logo, brand.LoadLogo)
	out.DarkLogo = parseOptional(k, "branding.dark_logo", b.DarkLogo, brand.LoadLogo)
	out.PreviewLogo = parseOptional(k, "branding.preview_logo", b.PreviewLogo, brand.LoadLogo)
	if out.PreviewLogo != nil && out.PreviewLogo.Image == nil {
		k.fail("branding.preview_logo", "%s is an SVG: use a PNG, JPEG or WebP file", b.PreviewLogo)
	}
	return out, k.problems
}

// ContactURL returns branding.contact as a URL, or "" if it is not set.
func (b Branding) ContactURL() string { return b.parse(&checker{}).Contact }

// parse validates and returns the settings that need no file.
func (b Branding) parse(k *checker) brand.Brand {
	if b.Logo == "" && b.DarkLogo != "" {
		k.fail("branding.logo", "required when branding.dark_logo is set")
	}
	return brand.Brand{
		Name:    parseOptional(k, "branding.name", b.Name, brand.ParseName),
		Accent:  parseOptional(k, "branding.accent", b.Accent, brand.ParseAccent),
		Terms:   parseOptional(k, "branding.terms", b.Terms, brand.ParseLink),
		Privacy: parseOptional(k, "branding.privacy", b.Privacy, brand.ParseLink),
		Contact: parseOptional(k, "branding.contact", b.Contact, brand.ParseContact),
	}
}

// parseOptional parses a value if it is set, and records any error.
func parseOptional[T any](k *checker, key, value string, parse func(string) (T, error)) (parsed T) {
	if value == "" {
		return parsed
	}
	parsed, err := parse(value)
	if err != nil {
		k.fail(key, "%v", err)
	}
	return parsed
}

// unquotedAccent matches a line in which YAML reads the accent colour as a comment.
var unquotedAccent = regexp.MustCompile(`^\s*accent:\s+(#(?:[[:xdigit:]]{3}){1,2})(\s|$)`)
