package webapp

import (
	"encoding/json"
	"fmt"
	"image"
	"image/color"
	"image/png"
	"math"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"rotunda/node/webserver/brand"
)

func TestManifestIconsExist(t *testing.T) {
	file, err := os.ReadFile("../../../client/web/public/" + manifestFile)
	if err != nil {
		t.Fatal(err)
	}
	var manifest struct{ Icons []icon }
	if err := json.Unmarshal(file, &manifest); err != nil || len(manifest.Icons) == 0 {
		t.Fatalf("the manifest has %d icons: %v", len(manifest.Icons), err)
	}
	h := bundle(t)
	for _, want := range append(manifest.Icons, icon{"/apple-touch-icon.png", "180x180", "image/png"}, icon{"/icons/badge.png", "96x96", "image/png"}) {
		body, header := fetch(t, h, want.Src)
		c, err := png.DecodeConfig(strings.NewReader(body))
		if got := (icon{want.Src, fmt.Sprintf("%dx%d", c.Width, c.Height), header.Get("Content-Type")}); err != nil || got != want {
			t.Errorf("got %v, %v; want %v", got, err, want)
		}
	}
}

// A maskable icon must be opaque and have only its background outside the safe circle.
func TestMaskableIconFollowsTheBrand(t *testing.T) {
	accent, _ := brand.ParseAccent("#0b57d0")
	blue, paper, black := color.RGBA{0x0b, 0x57, 0xd0, 0xff}, color.RGBA{0xf6, 0xef, 0xe4, 0xff}, image.NewGray(image.Rect(0, 0, 8, 8))
	for name, c := range map[string]struct {
		brand      brand.Brand
		background color.RGBA
	}{
		"accent":                 {brand.Brand{Accent: accent}, blue},
		"raster logo":            {brand.Brand{Logo: &brand.Logo{Image: black}}, paper},
		"SVG logo":               {brand.Brand{Name: "Wharf", Logo: &brand.Logo{}, Accent: accent}, blue},
		"SVG logo, other script": {brand.Brand{Name: "ميناء", Logo: &brand.Logo{}, Accent: accent}, blue},
	} {
		const size = 100
		m, err := png.Decode(strings.NewReader(string(c.brand.AppIcon(brand.MaskableIcon, size))))
		if err != nil {
			t.Fatal(err)
		}
		var inside, outside int
		for i := range size * size {
			x, y := i%size, i/size
			switch {
			case color.RGBAModel.Convert(m.At(x, y)) == c.background:
			case math.Hypot(float64(x)+0.5-size/2, float64(y)+0.5-size/2) > 0.4*size:
				outside++
			default:
				inside++
			}
		}
		if inside < size*size/20 || outside > 0 {
			t.Errorf("%s: %d pixels inside the safe circle and %d outside it differ from the background, want many and none", name, inside, outside)
		}
	}
}

func TestServiceWorkerIsRevalidatedAndConfined(t *testing.T) {
	h, err := newHandler(fstest.MapFS{workerFile: {Data: []byte("0")}}, brand.Brand{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	_, header := fetch(t, h, "/"+workerFile)
	if cache, policy := header.Get("Cache-Control"), header.Get("Content-Security-Policy"); cache != "no-cache" || !strings.HasPrefix(policy, "default-src 'none'; connect-src 'self';") {
		t.Errorf("the service worker has Cache-Control %q and the policy %q", cache, policy)
	}
}
