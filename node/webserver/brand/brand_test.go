package brand

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"image"
	"image/color"
	"image/jpeg"
	"image/png"
	"math"
	"os"
	"regexp"
	"strings"
	"testing"
)

// themes returns the colours that the page's style sheet defines for the light and the dark theme.
func themes(t *testing.T) (both [2]map[string]color.RGBA) {
	t.Helper()
	css, err := os.ReadFile("../../../client/web/src/style/tokens.css")
	if err != nil {
		t.Fatal(err)
	}
	for i, part := range strings.SplitN(string(css), "@media", 2) {
		both[i] = map[string]color.RGBA{}
		for _, m := range regexp.MustCompile(`--([a-z-]+): #([0-9a-f]{6});`).FindAllStringSubmatch(part, -1) {
			rgb, _ := hex.DecodeString(m[2])
			both[i][m[1]] = color.RGBA{rgb[0], rgb[1], rgb[2], 0xff}
		}
	}
	if both[0]["paper"] != lightBackground || both[1]["raised"] != darkBackground {
		t.Fatal("the backgrounds differ from those in tokens.css")
	}
	return both
}

// Every combination of text and background that involves the accent meets WCAG AA, for a grid of 4096 colours.
func TestEveryAccentIsReadable(t *testing.T) {
	both := themes(t)
	for n := range 1 << 12 {
		name := fmt.Sprintf("#%03x", n)
		a, err := ParseAccent(name)
		if err != nil {
			t.Fatal(err)
		}
		for i, s := range []Shades{a.Light, a.Dark} {
			c := both[i]
			for what, pair := range map[string][2]color.RGBA{
				"link on background": {s.Base, c["paper"]}, "link on surface": {s.Base, c["surface"]}, "link on raised": {s.Base, c["raised"]},
				"link on wash": {s.Base, s.Wash}, "pressed on wash": {s.Pressed, s.Wash}, "button": {s.Text, s.Base}, "pressed button": {s.Text, s.Pressed},
				"ink on wash": {c["ink"], s.Wash}, "soft on wash": {c["soft"], s.Wash},
			} {
				if got := Contrast(pair[0], pair[1]); got < contrastMin {
					t.Fatalf("%s, theme %d: %s has contrast %.2f", name, i, what, got)
				}
			}
			if s.Pressed == s.Base {
				t.Fatalf("%s, theme %d: a pressed button looks unchanged", name, i)
			}
		}
	}
}

func TestAccentKeepsItsColour(t *testing.T) {
	if got := Contrast(color.RGBA{0x76, 0x76, 0x76, 0xff}, color.RGBA{0xff, 0xff, 0xff, 0xff}); math.Abs(got-4.54) > 0.01 {
		t.Errorf("contrast of #767676 on white = %.2f, want 4.54", got)
	}
	for _, spelling := range []string{"#0b57d0", "0B57D0", " #0B57d0 "} {
		a, err := ParseAccent(spelling)
		if err != nil || Hex(a.Light.Base) != "#0b57d0" {
			t.Fatalf("ParseAccent(%q) = %v, %v, want the colour unchanged in the light theme", spelling, a, err)
		}
		light, dark := toOklab(a.Light.Base), toOklab(a.Dark.Base)
		if turn := math.Atan2(light.b, light.a) - math.Atan2(dark.b, dark.a); math.Abs(turn) > 0.03 {
			t.Errorf("the dark shade %s has another hue", Hex(a.Dark.Base))
		}
	}
	for _, bad := range []string{"", "blue", "#12", "#0b57d080", "#fff}body{"} {
		if _, err := ParseAccent(bad); err == nil {
			t.Errorf("ParseAccent(%q) succeeded", bad)
		}
	}
}

func TestLinks(t *testing.T) {
	for in, want := range map[string]string{
		"HTTPS://example.org/Contact?a=1#b": "https://example.org/Contact?a=1#b", "help@example.org": "mailto:help@example.org",
		"MAILTO:help@example.org?subject=Hi": "mailto:help@example.org?subject=Hi",
		"javascript:alert(1)":                "", "data:text/html,x": "", "/contact": "", "example.org/contact": "", "https://a:b@example.org": "", "mailto:": "",
	} {
		if got, err := ParseContact(in); got != want || (err == nil) != (want != "") {
			t.Errorf("ParseContact(%q) = %q, %v, want %q", in, got, err, want)
		}
	}
	if _, err := ParseLink("mailto:help@example.org"); err == nil {
		t.Error("ParseLink accepts an email address")
	}
}

const svgStart = `<svg xmlns="http://www.w3.org/2000/svg" xmlns:xlink="http://www.w3.org/1999/xlink" viewBox="0 0 64 32">`

func TestSVGLogo(t *testing.T) {
	const plain = svgStart + `<style>.a{fill:red}</style><path id="p" d="M0 0h9v9z"/><use xlink:href="#p"/></svg>`
	for _, file := range []string{
		plain, "\ufeff" + plain + "\r\n", `<?xml version="1.0" encoding="iso-8859-1"?>` + "\n" + plain,
		"\xff\xfe" + strings.Join(strings.Split(`<?xml version="1.0" encoding="UTF-16"?>`+plain, ""), "\x00") + "\x00",
	} {
		if l, err := ParseLogo([]byte(file)); err != nil || string(l.Data) != plain || l.ratio != 2 || l.Image != nil {
			t.Errorf("ParseLogo(%.60q) = %v, %v", file, l, err)
		}
	}
	for file, want := range map[string]string{
		svgStart + `<script>alert(1)</script></svg>`:             "<script>",
		svgStart + `<g onload="alert(1)"/></svg>`:                "event handler onload",
		svgStart + `<foreignObject/></svg>`:                      "<foreignObject>",
		svgStart + `<a xlink:href="javascript:alert(1)"/></svg>`: "a reference to",
		svgStart + `<image href="logo.png"/></svg>`:              "a reference to",
		`<!DOCTYPE svg [<!ENTITY a "b">]>` + svgStart + `</svg>`: "entity",
		`<?xml-stylesheet href="a.css"?>` + svgStart + `</svg>`:  "style sheet",
		svgStart + `<g>`:           "damaged SVG",
		`<svg viewBox="0 0 1 1"/>`: "xmlns",
		`<html></html>`:            "not an SVG, PNG",
		"%PDF-1.7":                 "not an SVG, PNG",
		"":                         "not an SVG, PNG",
		svgStart + strings.Repeat(" ", fileSizeMax) + `</svg>`: "larger than",
	} {
		if _, err := ParseLogo([]byte(file)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("ParseLogo(%.140q): %v, want an error with %q", file, err, want)
		}
	}
}

func TestRasterLogo(t *testing.T) {
	var photo bytes.Buffer
	if err := jpeg.Encode(&photo, image.NewGray(image.Rect(0, 0, 600, 300)), nil); err != nil {
		t.Fatal(err)
	}
	l, err := ParseLogo(photo.Bytes())
	if err != nil {
		t.Fatal(err)
	}
	for want, data := range map[image.Point][]byte{{256, 128}: l.Data, {IconSize, IconSize}: l.Icon()} {
		if c, err := png.DecodeConfig(bytes.NewReader(data)); err != nil || image.Pt(c.Width, c.Height) != want {
			t.Errorf("got a PNG of %d × %d, %v, want %v", c.Width, c.Height, err, want)
		}
	}
	for want, data := range map[string][]byte{"damaged png": l.Data[:len(l.Data)/2], "5000 × 1 pixels": encode(image.NewRGBA(image.Rect(0, 0, 5000, 1)))} {
		if _, err := ParseLogo(data); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

func FuzzParseSVG(f *testing.F) {
	for _, s := range []string{svgStart + "</svg>", svgStart + "<script/></svg>", `<svg xmlns="http://www.w3.org/2000/svg" width="NaN" height="0"/>`} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		if _, ratio, err := parseSVG(data); err == nil && !(ratio > 0 && ratio < sideMax) {
			t.Errorf("%q has the aspect ratio %v", data, ratio)
		}
	})
}
