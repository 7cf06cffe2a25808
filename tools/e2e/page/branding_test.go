package page

import (
	"bytes"
	"fmt"
	"image"
	"image/color"
	"image/png"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"rotunda/tools/e2e"
)

// ringPNG returns a logo: a yellow ring on a transparent background.
func ringPNG(t *testing.T) string {
	t.Helper()
	m := image.NewRGBA(image.Rect(0, 0, 512, 512))
	for i := range 512 * 512 {
		if r := math.Hypot(float64(i%512-256), float64(i/512-256)); r > 130 && r < 250 {
			m.SetRGBA(i%512, i/512, color.RGBA{0xff, 0xd4, 0x00, 0xff})
		}
	}
	var b bytes.Buffer
	if err := png.Encode(&b, m); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// The page, the link previews and the embedded player show the operator's branding. The accent is a yellow that would be
// unreadable in the light theme, and the name contains markup.
func TestBranding(t *testing.T) {
	const name = "Harbour <b>Radio"
	s := e2e.NewSite(t)
	m := s.Machine(1)
	s.WriteFile("logo.png", ringPNG(t))
	s.WriteFile("logo.svg", `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 32 32"><style>circle{fill:none;stroke:#e0b000;stroke-width:8}</style><circle cx="16" cy="16" r="12"/></svg>`)
	m.Process = e2e.Terminal(t, "node", "--config", m.Configure(""), "--http-embed", "*", "--branding-name", name, "--branding-accent", "#FFD400",
		"--branding-logo", "logo.svg", "--branding-preview-logo", "logo.png", "--branding-terms", "https://example.org/terms",
		"--branding-privacy", "https://example.org/privacy", "--branding-contact", "help@example.org")
	e2e.Until(t, "the node is ready", func() bool {
		select {
		case err := <-m.Process.Ended:
			t.Fatalf("the node ended with %v:\n%s", err, m.Process.Stderr.Tail(3000))
		default:
		}
		_, ready := m.Health()
		return ready
	})

	p := openBrowser(t, "Bob", bobsVoice.record(t))
	hasLinks := func(within string) {
		t.Helper()
		p.until("sees the legal links in "+within, fmt.Sprintf(`[...document.querySelectorAll(%q)].map((a) => a.textContent + " " + a.href).join() ===
			"Terms https://example.org/terms,Privacy https://example.org/privacy,Contact mailto:help@example.org"`, within+" a[href*='example.org']"), e2e.Patience)
	}
	const logoLoads = `performance.getEntriesByType("resource").some((r) => r.name.includes("/assets/logo-") && r.initiatorType === "css")`
	p.open(m.URL())
	p.until("sees the name", fmt.Sprintf(`document.querySelector(".brand")?.textContent === %q && document.title.startsWith(%[1]q)`, name), e2e.Patience)
	p.until("loads the logo", logoLoads, e2e.Patience)
	p.doesNotSee("Rotunda")
	hasLinks(".foot")
	p.look("branded-lobby")
	p.press("Start a room")
	hasLinks("dialog")
	p.look("branded-create")

	room := e2e.NewCaller(t, m.URL(), "Ada").Room("What the tide leaves behind")
	p.open(m.URL() + "/r/" + room)
	hasLinks(".dock")
	p.look("branded-room")
	p.press("More")
	hasLinks("dialog")

	p.open(m.URL() + "/embed/" + room)
	hasLinks("footer")
	p.sees(name)
	p.until("loads the logo", logoLoads, e2e.Patience)
	for _, scheme := range []string{"light", "dark"} {
		p.show(size{name: "embed", width: 480, height: 190}, scheme)
		p.until("sees the whole player", `document.documentElement.scrollHeight <= innerHeight`, e2e.Patience)
		p.accessible("embed, "+scheme, appearance)
		p.picture("branded-embed-" + scheme)
	}
	p.noErrors()

	for _, path := range []string{"/r/" + room, "/rotunda.webmanifest", "/oembed?url=/r/" + room, "/feeds/nobody.xml"} {
		if body := string(fetched(t, m.URL()+path)); !strings.Contains(body, "Harbour") || strings.Contains(body, "Rotunda") || strings.Contains(body, name) {
			t.Errorf("%s lacks the escaped name, or has the default one:\n%s", path, body)
		}
	}
	for file, path := range map[string]string{"branded-card.png": "/r/" + room + "/card.png", "branded-cover.png": "/cover.png", "branded-blank.png": "/card.png"} {
		if err := os.WriteFile(filepath.Join(e2e.Artefacts(t), file), fetched(t, m.URL()+path), 0o644); err != nil {
			t.Error(err)
		}
	}
}
