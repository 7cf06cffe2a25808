package preview

import (
	"bytes"
	"image"
	"image/color"
	"image/draw"
	"image/png"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"rotunda"
	"rotunda/node/webserver/brand"
)

func squareLogo(c color.RGBA) *brand.Logo {
	m := image.NewRGBA(image.Rect(0, 0, 64, 64))
	draw.Draw(m, image.Rect(8, 8, 56, 56), image.NewUniform(c), image.Point{}, draw.Src)
	return &brand.Logo{Path: brand.Hex(c), Image: m}
}

func TestBrandedImages(t *testing.T) {
	green, _ := brand.ParseAccent("#0a6")
	cyan := color.RGBA{0x04, 0xcc, 0xfc, 0xff} // unchanged by the reduction to 256 colours
	noise, random := image.NewRGBA(image.Rect(0, 0, 192, 64)), rand.New(rand.NewPCG(1, 2))
	for i := range noise.Pix {
		if noise.Pix[i] = 0xff; i%4 < 3 {
			noise.Pix[i] = uint8(random.Uint32())
		}
	}
	for name, tc := range map[string]struct {
		brand  brand.Brand
		footer color.RGBA // a colour that the footer must show
	}{
		"logo":       {brand.Brand{Name: "Harbour Radio", Logo: squareLogo(cyan)}, cyan},
		"black-logo": {brand.Brand{Name: "ميناء", Logo: squareLogo(color.RGBA{A: 0xff})}, ink},
		"photo":      {brand.Brand{Name: strings.Repeat("W", 40), Logo: &brand.Logo{Image: noise}}, soft},
		"no-logo":    {brand.Brand{Name: "Harbour Radio"}, green.Dark.Base},
	} {
		tc.brand.Accent = green
		p, err := newPainter(tc.brand)
		if err != nil {
			t.Fatal(err)
		}
		m := drawn(t, p, name, tides)
		if count(m, pillAt, green.Dark.Base) < 3000 || count(m, m.Rect, accent) > 0 {
			t.Errorf("%s: the image does not use the accent colour", name)
		}
		if n := count(m, image.Rect(margin, height-100, margin+textWide, height), tc.footer); n < 300 {
			t.Errorf("%s: the footer has %d pixels of %v", name, n, tc.footer)
		}
		if name != "black-logo" && name != "photo" { // these two cover both fallbacks, and a cover is slow to draw
			continue
		}
		for kind, paint := range map[string]func() ([]byte, error){"blank": p.blank, "cover": p.cover} {
			b, err := paint()
			if err == nil {
				_, err = png.DecodeConfig(bytes.NewReader(b))
			}
			if err == nil {
				err = os.WriteFile(filepath.Join(t.ArtifactDir(), name+"-"+kind+".png"), b, 0o644)
			}
			if err != nil {
				t.Errorf("%s, %s: %v", name, kind, err)
			}
		}
	}
}

func TestBrandedTags(t *testing.T) {
	tags := func(b brand.Brand, id rotunda.RoomID) string {
		return New(Config{Brand: b, Look: func(id rotunda.RoomID) (Preview, bool) { return tides, id == tides.Room }}).Tags(id, nil)
	}
	b := brand.Brand{Name: `"Harbour"`}
	for _, id := range []rotunda.RoomID{"", tides.Room} {
		got := tags(b, id)
		if !strings.Contains(got, `"og:site_name" content="&#34;Harbour&#34;"`) || strings.Contains(got, product) {
			t.Errorf("room %q has the tags\n%s", id, got)
		}
		if got == tags(brand.Brand{Name: b.Name, PreviewLogo: squareLogo(ink)}, id) {
			t.Errorf("room %q: a new logo does not change the image's URL", id)
		}
	}
}
