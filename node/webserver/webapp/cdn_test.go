package webapp

import (
	"encoding/json"
	"maps"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
)

func TestPageViaCDNCanFallBackToTheNode(t *testing.T) {
	const html = `<title>Rotunda</title><script>load("/assets/en-A.js")</script>` +
		`<link rel="modulepreload" href="/assets/chunk-B.js" /><script type="module" src="/assets/app-C.js"></script>`
	page := newAsset("index.html", []byte(html)).viaCDN(WithCDN(httptest.NewRequest("GET", "/r/a", nil), "https://cdn.example.org"))

	scripts := regexp.MustCompile(`(?s)<script(?: type="importmap"| data-cdn="https://cdn.example.org")?>(.*?)</script>`).FindAllStringSubmatch(string(page.body), -1)
	if len(scripts) != 3 {
		t.Fatalf("the page has %d inline scripts, want the import map, the fallback and its own:\n%s", len(scripts), page.body)
	}
	for _, script := range scripts {
		if !strings.Contains(page.policy, HashSource(script[1])) {
			t.Errorf("the policy %q does not allow %q", page.policy, script[0])
		}
	}
	var got struct{ Imports map[string]string }
	want := map[string]string{
		"/assets/chunk-B.js": "https://cdn.example.org/cdn/assets/chunk-B.js",
		"/assets/app-C.js":   "https://cdn.example.org/cdn/assets/app-C.js",
	}
	if err := json.Unmarshal([]byte(scripts[0][1]), &got); err != nil || !maps.Equal(got.Imports, want) {
		t.Errorf("the import map is %s (%v), want the imports %v", scripts[0][1], err, want)
	}
}
