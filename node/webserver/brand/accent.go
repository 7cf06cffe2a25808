package brand

import (
	"encoding/hex"
	"fmt"
	"image/color"
	"math"
	"strings"
)

// contrastMin is the minimum contrast ratio of text (WCAG 2.2, success criterion 1.4.3).
const contrastMin = 4.5

// The backgrounds with the least contrast to an accent: --paper in the light theme and --raised in the dark theme
// (client/web/src/style/tokens.css).
var (
	lightBackground = color.RGBA{0xf6, 0xef, 0xe4, 0xff}
	darkBackground  = color.RGBA{0x2c, 0x22, 0x1d, 0xff}
)

// Accent holds the shades of an accent colour for both themes.
type Accent struct{ Light, Dark Shades }

// Shades are the accent colours of one theme.
type Shades struct {
	Base    color.RGBA // links and buttons
	Pressed color.RGBA // a pressed button
	Text    color.RGBA // text on Base and Pressed
	Wash    color.RGBA // a tinted background
}

// ParseAccent parses a colour in hexadecimal notation and derives its shades. The colour is used unchanged in a theme in
// which it is readable. Otherwise it keeps its hue and becomes only as much darker or lighter as necessary.
func ParseAccent(s string) (*Accent, error) {
	digits := strings.TrimPrefix(strings.TrimSpace(s), "#")
	if len(digits) == 3 {
		digits = string([]byte{digits[0], digits[0], digits[1], digits[1], digits[2], digits[2]})
	}
	rgb, err := hex.DecodeString(digits)
	if err != nil || len(rgb) != 3 {
		return nil, fmt.Errorf(`%.40q is not a colour like "#0b57d0"`, s)
	}
	c := color.RGBA{rgb[0], rgb[1], rgb[2], 0xff}
	lab := toOklab(c)
	return &Accent{
		Light: derive(c, -1, lightBackground, lab.tint(0.925), color.RGBA{0xff, 0xff, 0xff, 0xff}),
		Dark:  derive(c, +1, darkBackground, lab.tint(0.3), lab.tint(0.18)),
	}, nil
}

// derive changes the lightness of c in the given direction until it is readable on the background and on wash.
func derive(c color.RGBA, direction float64, background, wash, text color.RGBA) Shades {
	const step, pressed = 0.004, 0.07
	lab := toOklab(c)
	for min(Contrast(c, background), Contrast(c, wash), Contrast(c, text)) < contrastMin || (luminance(c)-luminance(background))*direction < 0 {
		lab.l += direction * step // ends at black or white, which are readable
		c = lab.rgb()
	}
	if lab.l < 0.25 || lab.l > 0.9 { // too near black or white to go further
		direction = -direction
	}
	lab.l += direction * pressed
	return Shades{Base: c, Pressed: lab.rgb(), Text: text, Wash: wash}
}

func (s Shades) css() string {
	return fmt.Sprintf(":root{--accent:%s;--live:%[1]s;--accent-press:%s;--on-accent:%s;--accent-wash:%s}", Hex(s.Base), Hex(s.Pressed), Hex(s.Text), Hex(s.Wash))
}

// Hex formats a colour as #rrggbb.
func Hex(c color.RGBA) string { return fmt.Sprintf("#%02x%02x%02x", c.R, c.G, c.B) }

// Contrast returns the WCAG contrast ratio of two opaque colours, from 1 to 21.
func Contrast(a, b color.RGBA) float64 {
	x, y := luminance(a)+0.05, luminance(b)+0.05
	return max(x/y, y/x)
}

func luminance(c color.RGBA) float64 {
	return 0.2126*linear(c.R) + 0.7152*linear(c.G) + 0.0722*linear(c.B)
}

// linear converts an sRGB channel to linear light.
func linear(channel uint8) float64 {
	v := float64(channel) / 255
	if v <= 0.04045 {
		return v / 12.92
	}
	return math.Pow((v+0.055)/1.055, 2.4)
}

// gamma is the inverse of linear.
func gamma(v float64) uint8 {
	if v = min(max(v, 0), 1); v <= 0.0031308 {
		return uint8(math.Round(255 * 12.92 * v))
	}
	return uint8(math.Round(255 * (1.055*math.Pow(v, 1/2.4) - 0.055)))
}

// oklab is a colour in the Oklab space (CSS Color 4), in which lightness can change without a visible change of hue.
type oklab struct{ l, a, b float64 }

func toOklab(c color.RGBA) oklab {
	r, g, b := linear(c.R), linear(c.G), linear(c.B)
	l := math.Cbrt(0.4122214708*r + 0.5363325363*g + 0.0514459929*b)
	m := math.Cbrt(0.2119034982*r + 0.6806995451*g + 0.1073969566*b)
	s := math.Cbrt(0.0883024619*r + 0.2817188376*g + 0.6299787005*b)
	return oklab{
		0.2104542553*l + 0.7936177850*m - 0.0040720468*s,
		1.9779984951*l - 2.4285922050*m + 0.4505937099*s,
		0.0259040371*l + 0.7827717662*m - 0.8086757660*s,
	}
}

// rgb converts c to sRGB. It reduces the chroma of a colour that sRGB cannot represent.
func (c oklab) rgb() color.RGBA {
	const tolerance = 0.0005
	for {
		l := c.l + 0.3963377774*c.a + 0.2158037573*c.b
		m := c.l - 0.1055613458*c.a - 0.0638541728*c.b
		s := c.l - 0.0894841775*c.a - 1.2914855480*c.b
		l, m, s = l*l*l, m*m*m, s*s*s
		r := 4.0767416621*l - 3.3077115913*m + 0.2309699292*s
		g := -1.2684380046*l + 2.6097574011*m - 0.3413193965*s
		b := -0.0041960863*l - 0.7034186147*m + 1.7076147010*s
		if min(r, g, b) > -tolerance && max(r, g, b) < 1+tolerance || math.Hypot(c.a, c.b) < tolerance {
			return color.RGBA{gamma(r), gamma(g), gamma(b), 0xff}
		}
		c.a, c.b = c.a*0.98, c.b*0.98
	}
}

// tint returns a muted colour with the hue of c and the given lightness.
func (c oklab) tint(lightness float64) color.RGBA {
	const chromaMax = 0.04
	scale := chromaMax / max(math.Hypot(c.a, c.b), chromaMax)
	return oklab{lightness, c.a * scale, c.b * scale}.rgb()
}
