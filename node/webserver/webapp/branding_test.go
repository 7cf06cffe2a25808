package webapp

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"image"
	"image/png"
	"io"
	"net/http"
	"strings"
	"testing"

	"rotunda/node/webserver/brand"
)

func fetch(t *testing.T, h http.Handler, target string) (string, http.Header) {
	t.Helper()
	r := get(h, target, nil)
	body, err := io.ReadAll(r.Body)
	if err != nil || r.StatusCode != http.StatusOK {
		t.Fatalf("GET %s: %d, %v", target, r.StatusCode, err)
	}
	return string(body), r.Header
}

func TestBrandedPage(t *testing.T) {
	logo, err := brand.ParseLogo([]byte(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 1 1"/>`))
	if err != nil {
		t.Fatal(err)
	}
	accent, _ := brand.ParseAccent("#0b57d0")
	b := brand.Brand{Name: `A&B "$1" <script>1</script>`, Logo: logo, Accent: accent, Terms: `https://example.org/?a="&b`}
	h := Handler(b, nil)
	page, header := fetch(t, h, "/r/k3v9")
	const name = "A&amp;B &#34;$1&#34; &lt;script&gt;1&lt;/script&gt;"
	for _, want := range []string{
		"<title>" + name + "</title>", "<noscript>" + name, `<meta name="application-name" content="` + name + `" />`, `<link rel="icon" href="` + logo.Path,
		`data-legal="terms" href="https://example.org/?a=&#34;&amp;b"`, "<style>" + b.CSS() + "</style>",
	} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %s", want)
		}
	}
	if strings.Contains(page, brand.DefaultName) || strings.Contains(page, `data-legal="privacy"`) {
		t.Errorf("the page has the default name or a link that is not configured:\n%s", page)
	}
	sum := sha256.Sum256([]byte(b.CSS()))
	_, plain := fetch(t, Handler(brand.Brand{}, nil), "/")
	want := strings.Replace(plain.Get("Content-Security-Policy"), "; img-src", " 'sha256-"+base64.StdEncoding.EncodeToString(sum[:])+"'; img-src", 1)
	if got := header.Get("Content-Security-Policy"); got != want {
		t.Errorf("policy = %s, want %s", got, want)
	}
	for _, target := range []string{logo.Path, "/favicon.svg"} {
		body, header := fetch(t, h, target)
		if policy := header.Get("Content-Security-Policy"); body != string(logo.Data) || !strings.HasPrefix(policy, "default-src 'none';") || !strings.HasSuffix(policy, "; sandbox") {
			t.Errorf("%s is %q with the policy %q, want the logo in a sandbox", target, body, policy)
		}
	}
}

func TestBrandedManifestAndIcon(t *testing.T) {
	var file bytes.Buffer
	if err := png.Encode(&file, image.NewGray(image.Rect(0, 0, 40, 20))); err != nil {
		t.Fatal(err)
	}
	logo, err := brand.ParseLogo(file.Bytes())
	if err != nil {
		t.Fatal(err)
	}
	h := Handler(brand.Brand{Name: `"Harbour"`, Logo: logo}, nil)
	var manifest struct {
		Name  string
		Icons []icon
	}
	body, _ := fetch(t, h, "/"+manifestFile)
	if err := json.Unmarshal([]byte(body), &manifest); err != nil || manifest.Name != `"Harbour"` || len(manifest.Icons) != 3 || strings.Contains(body, brand.DefaultName) {
		t.Fatalf("manifest: %s, %v", body, err)
	}
	body, _ = fetch(t, h, manifest.Icons[1].Src)
	if c, err := png.DecodeConfig(strings.NewReader(body)); err != nil || c.Width != brand.IconSize || c.Height != brand.IconSize {
		t.Errorf("icon: %d × %d, %v", c.Width, c.Height, err)
	}

	accent, _ := brand.ParseAccent("#0b57d0")
	if body, _ := fetch(t, Handler(brand.Brand{Accent: accent}, nil), "/favicon.svg"); !strings.Contains(body, "#0b57d0") {
		t.Errorf("the built-in icon lacks the accent colour: %s", body)
	}
}
