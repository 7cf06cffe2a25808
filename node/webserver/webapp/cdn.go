package webapp

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"sync"

	"rotunda/client/web"
)

// CDNScript returns the inline script that makes a page load its files from the node if the CDN fails. Its element needs the attribute data-cdn.
func CDNScript() string { return cdnScript() }

// EmbedVersion returns a hash of the embedded player's script for its URL, because a CDN may tell browsers to keep that file for hours.
func EmbedVersion() string { return embedVersion() }

var (
	cdnScript    = sync.OnceValue(func() string { return strings.TrimSpace(bundled("start-cdn.js")) })
	embedVersion = sync.OnceValue(func() string { return fmt.Sprintf("%.4x", sha256.Sum256([]byte(bundled("embed.js")))) })
)

// bundled returns a file of the embedded bundle, or "" if the client is not part of this build.
func bundled(name string) string {
	body, _ := web.Bundle.ReadFile("dist/" + name)
	return string(body)
}

type cdnKey struct{}

// WithCDN returns a request for which a Handler's page loads its files through the CDN with the given base URL, and listens there.
// It returns r if base is empty.
func WithCDN(r *http.Request, base string) *http.Request {
	if base == "" {
		return r
	}
	return r.WithContext(context.WithValue(r.Context(), cdnKey{}, base))
}

// manifestLink matches the link to the web app manifest, whose URLs must have the page's origin.
var manifestLink = regexp.MustCompile(`<link rel="manifest"[^>]*>`)

// firstLoad matches the modules that a page's HTML loads.
var firstLoad = regexp.MustCompile(`(?:src|href)="/(assets/[\w-]+\.js)"`)

// importMap resolves the node's URLs of a page's first modules to their mirrors. A part that the node serves in place of a failed CDN thus uses the
// modules that are already running.
func importMap(page, mirror string) string {
	var imports []string
	for _, m := range firstLoad.FindAllStringSubmatch(page, -1) {
		imports = append(imports, fmt.Sprintf("%q:%q", "/"+m[1], mirror+m[1]))
	}
	return `{"imports":{` + strings.Join(imports, ",") + "}}"
}

// HashSource returns the source expression with which a Content-Security-Policy allows an inline script or style.
func HashSource(inline string) string {
	sum := sha256.Sum256([]byte(inline))
	return "'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
}

// viaCDN returns the variant of a page that WithCDN has selected for r, or nil if there is none. a may be nil.
func (a *asset) viaCDN(r *http.Request) *asset {
	base, ok := r.Context().Value(cdnKey{}).(string)
	if !ok || a == nil {
		return nil
	}
	mirror := base + "/cdn/"
	imports := importMap(string(a.body), mirror)
	head := `<meta name="cdn" content="` + base + `" /><script type="importmap">` + imports + `</script><script data-cdn="` + base + `">` + CDNScript() + "</script>"
	body := []byte(strings.NewReplacer(
		`"/assets/`, `"`+mirror+"assets/", "url(/assets/", "url("+mirror+"assets/",
		`"/favicon.svg"`, `"`+mirror+`favicon.svg"`, `"/apple-touch-icon.png"`, `"`+mirror+`apple-touch-icon.png"`,
		`<link rel="stylesheet"`, `<link rel="stylesheet" crossorigin`, // the scripts add rules to it
		"<title>", head+"<title>",
	).Replace(manifestLink.ReplaceAllString(string(a.body), "")))
	policy := strings.NewReplacer(
		"script-src 'self'", "script-src 'self' "+mirror+" "+HashSource(imports)+" "+HashSource(CDNScript()),
		"style-src 'self'", "style-src 'self' "+mirror, "img-src 'self'", "img-src 'self' "+mirror,
	).Replace(policyOf(body))
	return &asset{body: body, mediaType: a.mediaType, etag: tagOf(body), cache: a.cache, policy: policy}
}
