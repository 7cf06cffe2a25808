package brand

import (
	"image"
	"image/color"
	"math"
	"strings"

	"golang.org/x/image/draw"
	"golang.org/x/image/font"
	"golang.org/x/image/font/gofont/gobold"
	"golang.org/x/image/font/opentype"
	"golang.org/x/image/math/fixed"
)

// IconKind selects the shape of an app icon.
type IconKind int

const (
	// PlainIcon may have a transparent background.
	PlainIcon IconKind = iota
	// MaskableIcon is opaque and keeps its content within the central circle of 80 %, because the system crops the rest.
	MaskableIcon
	// BadgeIcon is a silhouette for a status bar, which uses only the alpha channel.
	BadgeIcon
)

// The colours of the built-in logo (public/favicon.svg).
var (
	logoBase   = color.RGBA{0xa4, 0x3f, 0x24, 0xff}
	logoRing   = color.RGBA{0xf7, 0xd9, 0xa8, 0xff}
	logoCentre = color.RGBA{0xff, 0xf4, 0xdd, 0xff}
)

// AppIcon returns a square PNG of the given size in pixels. It shows the first raster logo of the brand. A brand with only
// SVG logos gets the initial of its name, and a brand without a logo gets the built-in one in its accent colour.
func (b Brand) AppIcon(kind IconKind, size int) []byte {
	icon := image.NewRGBA(image.Rect(0, 0, size, size))
	base, text := logoBase, logoCentre
	if b.Accent != nil {
		base, text = b.Accent.Light.Base, b.Accent.Light.Text
	}
	logo, background := b.Logo, lightBackground
	if logo == nil || logo.Image == nil {
		logo, background = b.Raster(), darkBackground // these logos are made for a dark background
	}
	switch {
	case logo != nil:
		side := size
		if kind == MaskableIcon || kind == PlainIcon && background == darkBackground {
			fill(icon, background)
			side = size * 56 / 100 // the largest square within the safe circle
		}
		m := Fit(logo.Image, side, side)
		draw.Draw(icon, m.Rect.Add(icon.Rect.Size().Sub(m.Rect.Size()).Div(2)), m, image.Point{}, draw.Over)
	case b.Logo != nil:
		if kind != BadgeIcon {
			fill(icon, base)
		}
		drawInitial(icon, b.Title(), text)
	default:
		drawBuiltIn(icon, kind, base)
	}
	return encode(icon)
}

func fill(m *image.RGBA, c color.RGBA) {
	draw.Draw(m, m.Rect, image.NewUniform(c), image.Point{}, draw.Src)
}

// drawBuiltIn draws the built-in logo. Its coordinates are those of favicon.svg, which is 32 units wide.
func drawBuiltIn(icon *image.RGBA, kind IconKind, base color.RGBA) {
	unit := float64(icon.Rect.Dx()) / 32
	switch kind {
	case PlainIcon:
		drawRing(icon, unit, ring{outer: 15, opacity: 1}, base)
	case MaskableIcon:
		fill(icon, base)
		unit *= 0.9
	case BadgeIcon:
		unit *= 1.2
	}
	drawRing(icon, unit, ring{inner: 10.1, outer: 12.5, dashes: 10, drawn: 0.775, opacity: 0.55}, logoRing)
	drawRing(icon, unit, ring{inner: 6.4, outer: 8.8, dashes: 10, drawn: 0.712, opacity: 0.85}, logoRing)
	drawRing(icon, unit, ring{outer: 4, opacity: 1}, logoCentre)
}

// ring is a disc or a dashed ring around the centre of an icon.
type ring struct {
	inner, outer float64 // radii; inner is 0 for a disc
	dashes       float64 // 0 for a solid shape
	drawn        float64 // the share of each dash's period that is drawn
	opacity      float64
}

// drawRing draws an anti-aliased ring. unit is the number of pixels in one unit of its radii.
func drawRing(icon *image.RGBA, unit float64, r ring, c color.RGBA) {
	mask, centre := image.NewAlpha(icon.Rect), float64(icon.Rect.Dx())/2
	for y := range icon.Rect.Dy() {
		for x := range icon.Rect.Dx() {
			dx, dy := float64(x)+0.5-centre, float64(y)+0.5-centre
			radius := math.Hypot(dx, dy)
			depth := r.outer*unit - radius // pixels to the nearest edge; negative outside the shape
			if r.inner > 0 {
				depth = min(depth, radius-r.inner*unit)
			}
			if r.dashes > 0 && depth > -1 {
				period := 2 * math.Pi / r.dashes
				half := period * r.drawn / 2
				depth = min(depth, (half-math.Abs(math.Remainder(math.Atan2(dy, dx)-half, period)))*radius)
			}
			mask.SetAlpha(x, y, color.Alpha{uint8(255 * r.opacity * min(max(depth+0.5, 0), 1))})
		}
	}
	draw.DrawMask(icon, icon.Rect, image.NewUniform(c), image.Point{}, mask, image.Point{}, draw.Over)
}

// drawInitial draws the first letter of name in the centre, or a dot if the font lacks that letter.
func drawInitial(icon *image.RGBA, name string, c color.RGBA) {
	bold, err := opentype.Parse(gobold.TTF)
	if err != nil {
		panic(err) // the font is embedded
	}
	size := icon.Rect.Dx()
	face, err := opentype.NewFace(bold, &opentype.FaceOptions{Size: 0.6 * float64(size), DPI: 72})
	if err != nil {
		panic(err) // the options are valid
	}
	initial := []rune(strings.ToUpper(name))[0]
	bounds, _, ok := face.GlyphBounds(initial)
	if !ok {
		drawRing(icon, float64(size), ring{outer: 0.2, opacity: 1}, c)
		return
	}
	origin := fixed.P(size, size).Sub(bounds.Min).Sub(bounds.Max).Div(fixed.I(2))
	(&font.Drawer{Dst: icon, Src: image.NewUniform(c), Face: face, Dot: origin}).DrawString(string(initial))
}
