package webapp

import (
	"io"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"rotunda"
	"rotunda/node/webserver/brand"
)

func TestPageContainsItsStyles(t *testing.T) {
	const tag = `<meta property="og:title" content="Tides" />`
	h := Handler(brand.Brand{}, func(rotunda.RoomID, url.Values) string { return tag })
	response := get(h, "/r/k3v9", nil)
	body, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	before, after, _ := strings.Cut(string(body), inlineStylesStart)
	sheet, _, _ := strings.Cut(after, "</style>")
	if !strings.Contains(sheet, ":root") || strings.Contains(string(body), `<link rel="stylesheet"`) {
		t.Fatalf("the page does not contain its style sheet:\n%s", body)
	}
	if policy := response.Header.Get("Content-Security-Policy"); !strings.Contains(policy, HashSource(sheet)) {
		t.Errorf("the policy %q does not allow the style sheet", policy)
	}
	if !strings.Contains(before, tag) {
		t.Error("the preview's tags do not precede the style sheet")
	}

	viaCDN := httptest.NewRecorder()
	h.ServeHTTP(viaCDN, WithCDN(httptest.NewRequest("GET", "/r/k3v9", nil), "https://cdn.example.org"))
	if page := viaCDN.Body.String(); strings.Contains(page, sheet) || !strings.Contains(page, `id="styles" href="https://cdn.example.org/cdn/assets/`) {
		t.Errorf("the page does not load its style sheet from the CDN:\n%s", page)
	}
}
