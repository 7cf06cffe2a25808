package preview

import (
	"bytes"
	"cmp"
	"image"
	"image/color"
	"image/draw"
	"image/png"

	"rotunda/node/webserver/brand"
)

// tagline replaces a name that the fonts cannot draw.
const tagline = "Live audio rooms"

// name returns the service's name as the images show it.
func (p *painter) name() string {
	name, _ := p.bold.drawable(p.brand.Title())
	return cmp.Or(name, tagline)
}

// accent returns the accent colour and the colour of text on it.
func (p *painter) accent() (base, text color.RGBA) {
	if a := p.brand.Accent; a != nil {
		return a.Dark.Base, a.Dark.Text
	}
	return accent, onAccent
}

// footer draws the logo and the name at the bottom. It omits a name that is already the image's title.
func (p *painter) footer(to *image.RGBA, title string) error {
	const size, logoHeight, gap = 34, 56, 16
	x := margin
	if logo := p.brand.Raster(); logo != nil {
		m := legible(brand.Fit(logo.Image, 3*logoHeight, logoHeight))
		draw.Draw(to, m.Rect.Add(image.Pt(x, height-62-m.Rect.Dy()/2)), m, image.Point{}, draw.Over)
		x += m.Rect.Dx() + gap
	} else if p.brand.Logo == nil && title != p.name() { // the built-in logo never stands in for an SVG
		p.mark(to, margin+22, height-62)
		x += 44 + gap
	}
	if title == p.name() {
		return nil
	}
	name, f := p.bold.drawable(p.name())
	in, err := face(f, size)
	if err != nil {
		return err
	}
	lines, _ := wrap(in, name, margin+textWide-x, 1)
	return p.say(to, f, size, lines[0], x, height-50, soft)
}

// legible returns the logo, or a copy of it on a light tile if little of it is visible on the dark background.
func legible(logo *image.RGBA) *image.RGBA {
	var opaque, visible int
	for i := 0; i < len(logo.Pix); i += 4 {
		if c := (color.RGBA{logo.Pix[i], logo.Pix[i+1], logo.Pix[i+2], logo.Pix[i+3]}); c.A > 0xc0 {
			opaque++
			if brand.Contrast(c, paper) >= 2 {
				visible++
			}
		}
	}
	if visible*10 >= opaque {
		return logo
	}
	tile := image.NewRGBA(logo.Rect)
	draw.Draw(tile, tile.Rect, image.NewUniform(ink), image.Point{}, draw.Src)
	inner := brand.Fit(logo, tile.Rect.Dx()*4/5, tile.Rect.Dy()*4/5)
	draw.Draw(tile, inner.Rect.Add(tile.Rect.Size().Sub(inner.Rect.Size()).Div(2)), inner, image.Point{}, draw.Over)
	return tile
}

// coverSize is the smallest size that podcast directories accept, in pixels.
const coverSize = 1400

// coverMiddle is the vertical centre of the image above a cover's name.
const coverMiddle = 590

// cover returns the square image of podcast feeds: the logo or the dome, with the name below it.
func (p *painter) cover() ([]byte, error) {
	const logoSize = 720
	to := image.NewRGBA(image.Rect(0, 0, coverSize, coverSize))
	logo := p.brand.Raster()
	if logo == nil {
		p.drawDome(to, coverSize/2, coverMiddle, 1.75)
	} else {
		draw.Draw(to, to.Rect, image.NewUniform(paper), image.Point{}, draw.Src)
		m := legible(brand.Fit(logo.Image, logoSize, logoSize))
		draw.Draw(to, m.Rect.Add(image.Pt(coverSize/2, coverMiddle).Sub(m.Rect.Size().Div(2))), m, image.Point{}, draw.Over)
	}
	if err := p.coverName(to, p.name()); err != nil {
		return nil, err
	}
	if logo == nil {
		return p.encode(to)
	}
	var b bytes.Buffer
	err := png.Encode(&b, to) // a large logo needs all its colours
	return b.Bytes(), err
}

// coverName draws a name at the bottom of a cover. The name must be drawable.
func (p *painter) coverName(to *image.RGBA, name string) error {
	name, f := p.bold.drawable(name)
	size := 130.0
	in, err := face(f, size)
	if err != nil {
		return err
	}
	w := wide(in, name)
	if limit := coverSize - 2*margin; w > limit {
		size, w = size*float64(limit)/float64(w), limit
	}
	return p.say(to, f, size, name, (coverSize-w)/2, 1290, ink)
}
