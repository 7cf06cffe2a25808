// Package webapp serves the browser client, client/web. It knows nothing about rooms except for the link preview tags that the
// caller supplies. A Handler is immutable and safe for concurrent use.
package webapp

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io/fs"
	"mime"
	"net/http"
	"net/url"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"rotunda"
	"rotunda/client/web"
	"rotunda/internal/compress"
	"rotunda/internal/etag"
	"rotunda/internal/roomlink"
	"rotunda/node/webserver/brand"
)

// devDir is set by the linker in "make dev". If it is not empty, the bundle is served from that directory.
var devDir string

// unbuilt is the response to page requests if the bundle has no index.html.
const unbuilt = `The web client is not part of this build.

Run "make web" and then "make build".
The API under /v1 and the terminal client (rotunda speak, rotunda listen) work without it.
`

// policy is the Content-Security-Policy of a page. Scripts, styles and pictures come from this node alone and nothing is evaluated; the inline
// scripts and styles are named by their hashes. The client may call other nodes, whose names nobody can know here: a listener moves to another
// one when this one fails. The Trusted Types policies create the URLs of two workers. The noise filter needs WebAssembly.
const policy = "default-src 'none'; script-src 'self' 'wasm-unsafe-eval'%s; style-src 'self'%s; img-src 'self' data:; " +
	"media-src 'self' blob: https: http:; manifest-src 'self'; connect-src 'self' https: http: wss: ws:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; " +
	"require-trusted-types-for 'script'; trusted-types service-worker noise-filter"

// gzipMin is the size in bytes from which compressing pays: less fits into one packet anyway.
const gzipMin = 1400

// asset is one file, ready to be written.
type asset struct {
	body      []byte
	gzipped   func() []byte // compresses it the first time; nil, or the answer is, where that would not help
	mediaType string
	etag      func() string // computed on first use, so that a start does not hash the whole bundle
	cache     string        // Cache-Control
	policy    string        // Content-Security-Policy; "" selects the default of guard
	shared    bool          // pages of other origins load it
}

// Handler serves the embedded client: the page at /, /r/{room}, /u/{user} and /transfer, the operator console at /console, and the files it asks for. A room's link that a chat has changed
// leads there too. Everything else is 404, so
// it can be the last resort of the node's mux. Only GET and HEAD are answered.
//
// Tags answers the lines that the head of the page of a room has for those who show a preview of its link, HTML and already
// escaped; "" is the lobby's. query is that of the link. Nil: there are none.
func Handler(b brand.Brand, tags func(room rotunda.RoomID, query url.Values) string) http.Handler {
	if devDir != "" {
		return devHandler(os.DirFS(devDir), b, tags)
	}
	files, err := fs.Sub(web.Bundle, "dist")
	if err != nil {
		panic(err) // the embed directive and this name disagree: our bug
	}
	h, err := newHandler(files, b, tags)
	if err != nil {
		panic(err) // an embedded file cannot fail to be read
	}
	return h
}

type headKey struct{}

// WithHead returns a request for which a Handler adds head, which is escaped HTML, to the page instead of the tags of a room.
func WithHead(r *http.Request, head string) *http.Request {
	return r.WithContext(context.WithValue(r.Context(), headKey{}, head))
}

// devHandler reads the bundle again for every request, so a running node serves each new build.
func devHandler(files fs.FS, b brand.Brand, tags func(rotunda.RoomID, url.Values) string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h, err := newHandler(files, b, tags)
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		h.ServeHTTP(w, r)
	})
}

// loadAssets reads the whole bundle, which is a few hundred kilobytes, and applies the branding.
func loadAssets(files fs.FS, b brand.Brand) (map[string]*asset, error) {
	bodies := map[string][]byte{}
	err := fs.WalkDir(files, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || strings.HasPrefix(path.Base(name), ".") {
			return err
		}
		bodies[name], err = fs.ReadFile(files, name)
		return err
	})
	if err == nil {
		err = applyBrand(bodies, b)
	}
	assets := map[string]*asset{}
	for name, body := range bodies {
		assets["/"+name] = newAsset(name, body)
	}
	if err == nil {
		err = addClientPackage(assets, files)
	}
	return assets, err
}

func newHandler(files fs.FS, b brand.Brand, tags func(rotunda.RoomID, url.Values) string) (http.Handler, error) {
	assets, err := loadAssets(files, b)
	if err != nil {
		return nil, fmt.Errorf("read the bundle: %w", err)
	}
	direct := withInlineStyles(assets)
	mux := http.NewServeMux()
	handleIcons(mux, b)
	page := func(w http.ResponseWriter, r *http.Request, room rotunda.RoomID) {
		a := cmp.Or(assets["/index.html"].viaCDN(r), direct)
		if head, ok := r.Context().Value(headKey{}).(string); ok && a != nil {
			a = a.withHead(head)
		} else if a != nil && tags != nil {
			a = a.withHead(tags(room, r.URL.Query()))
		}
		servePage(w, r, a)
	}
	link := func(w http.ResponseWriter, r *http.Request) {
		id, ok := roomlink.RoomOf(r.URL.Path)
		switch {
		case !ok:
			guard(w)
			http.NotFound(w, r)
		case id == "" || r.URL.Path != "/r/"+string(id):
			guard(w)
			w.Header().Set("Cache-Control", "no-store") // the query may have a token
			to := url.URL{Path: "/r/" + string(id), RawQuery: r.URL.RawQuery}
			if id == "" {
				to.Path = "/"
			}
			http.Redirect(w, r, to.String(), http.StatusFound)
		default:
			page(w, r, id)
		}
	}
	for _, pattern := range []string{"GET /{$}", "GET /u/{user}", "GET /u/{user}/{$}", "GET /transfer"} {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) { page(w, r, "") })
	}
	mux.HandleFunc("GET /console", func(w http.ResponseWriter, r *http.Request) { servePage(w, r, assets["/console.html"]) })
	mux.Handle("GET /console/{$}", http.RedirectHandler("/console", http.StatusFound))
	mux.HandleFunc("GET /r/", link)
	mux.HandleFunc("GET /R/", link)
	mux.HandleFunc("GET /", func(w http.ResponseWriter, r *http.Request) {
		a := assets[r.URL.Path]
		if a == nil || r.URL.Path == "/index.html" || r.URL.Path == "/console.html" {
			guard(w)
			http.NotFound(w, r)
			return
		}
		a.serve(w, r)
	})
	return mux, nil
}

func newAsset(name string, body []byte) *asset {
	a := &asset{body: body, mediaType: mime.TypeByExtension(path.Ext(name)), cache: "no-cache"}
	switch path.Ext(name) { // the few that matter, whatever the machine's own table says
	case ".js":
		a.mediaType = "text/javascript; charset=utf-8"
	case ".css":
		a.mediaType = "text/css; charset=utf-8"
	case ".html":
		a.mediaType = "text/html; charset=utf-8"
		a.policy = policyOf(body)
	case ".svg":
		a.mediaType, a.policy = "image/svg+xml", brand.SVGPolicy
	case ".wasm":
		a.mediaType = "application/wasm"
	case ".png":
		a.mediaType = "image/png"
	case ".ts":
		a.mediaType = "application/typescript; charset=utf-8"
	case ".webmanifest":
		a.mediaType = "application/manifest+json"
	}
	if strings.HasPrefix(name, "assets/") { // named by a hash of their content
		a.cache = "public, max-age=31536000, immutable"
	}
	switch name {
	case workerFile:
		a.policy = workerPolicy
	case "client/v1-noise.js":
		a.policy = "default-src 'none'; script-src 'wasm-unsafe-eval'"
	}
	a.shared = strings.HasPrefix(name, "client/") || name == "rotunda-room.js" || name == "embed.js"
	a.etag = tagOf(body)
	if len(body) >= gzipMin {
		a.gzipped = sync.OnceValue(func() []byte { return compressed(body) })
	}
	return a
}

// compressed is nil where it would be no shorter.
func compressed(body []byte) []byte {
	var b bytes.Buffer
	z, err := gzip.NewWriterLevel(&b, gzip.BestCompression)
	if err != nil {
		panic(err) // there is no such level: our bug
	}
	_, _ = z.Write(body) // a buffer takes everything
	_ = z.Close()
	if b.Len() >= len(body) {
		return nil
	}
	return b.Bytes()
}

// withHead is the page with more lines in its head. It is made for one response, which the route may compress. Like the
// page without them it is asked for again each time, by its tag, because it names the bundle's files, which an upgrade replaces.
func (a *asset) withHead(more string) *asset {
	at := bytes.Index(a.body, []byte(inlineStylesStart)) // some services read only the start of a page for its preview
	if at < 0 {
		at = bytes.Index(a.body, []byte("</head>"))
	}
	if at < 0 {
		return a
	}
	body := slices.Concat(a.body[:at], []byte(more), a.body[at:])
	return &asset{body: body, mediaType: a.mediaType, etag: tagOf(body), cache: a.cache, policy: a.policy}
}

// tagOf returns a function that returns the entity tag of a body.
func tagOf(body []byte) func() string {
	return sync.OnceValue(func() string {
		sum := sha256.Sum256(body)
		return `"` + base64.RawURLEncoding.EncodeToString(sum[:12]) + `"`
	})
}

// inlineScript and inlineStyle match the scripts and styles within a page.
var inlineScript, inlineStyle = regexp.MustCompile(`(?s)<script>(.*?)</script>`), regexp.MustCompile(`(?s)<style[^>]*>(.*?)</style>`)

// policyOf returns the policy for a page, which allows its inline scripts and styles.
func policyOf(page []byte) string {
	hashes := func(inline *regexp.Regexp) string {
		var b strings.Builder
		for _, m := range inline.FindAllSubmatch(page, -1) {
			sum := sha256.Sum256(m[1])
			fmt.Fprintf(&b, " 'sha256-%s'", base64.StdEncoding.EncodeToString(sum[:]))
		}
		return b.String()
	}
	return fmt.Sprintf(policy, hashes(inlineScript), hashes(inlineStyle))
}

func servePage(w http.ResponseWriter, r *http.Request, page *asset) {
	if page == nil {
		guard(w)
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		w.Header().Set("Cache-Control", "no-store")
		w.WriteHeader(http.StatusServiceUnavailable)
		_, _ = w.Write([]byte(unbuilt))
		return
	}
	w.Header().Set("Permissions-Policy", "microphone=(self), camera=(), geolocation=()")
	w.Header().Set("Cross-Origin-Opener-Policy", "same-origin")
	page.serve(w, r)
}

// guard sets what belongs on every answer. A link can carry a token (#token=…, ?token=…): it is never sent on as a referrer.
func guard(w http.ResponseWriter) {
	h := w.Header()
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "no-referrer")
	if h.Get("Content-Security-Policy") == "" {
		h.Set("Content-Security-Policy", "default-src 'none'; frame-ancestors 'none'")
	}
}

func (a *asset) serve(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Content-Security-Policy", a.policy)
	guard(w)
	if a.shared {
		h.Set("Access-Control-Allow-Origin", "*") // modules are loaded with CORS
		h.Set("Cross-Origin-Resource-Policy", "cross-origin")
	}
	h.Set("Cache-Control", a.cache)
	h.Set("Vary", "Accept-Encoding")
	body, tag := a.body, a.etag()
	if a.gzipped != nil && compress.AcceptsGzip(r.Header.Get("Accept-Encoding")) {
		if short := a.gzipped(); short != nil {
			body, tag = short, strings.TrimSuffix(tag, `"`)+`-gz"` // a strong tag names the bytes sent (RFC 9110 §8.8.3.3)
			h.Set("Content-Encoding", "gzip")
		}
	}
	h.Set("ETag", tag)
	if etag.Matches(r.Header.Get("If-None-Match"), tag) {
		h.Del("Content-Encoding")
		w.WriteHeader(http.StatusNotModified)
		return
	}
	h.Set("Content-Type", a.mediaType)
	h.Set("Content-Length", strconv.Itoa(len(body)))
	if r.Method != http.MethodHead {
		_, _ = w.Write(body) // a reader that went away is its own affair
	}
}
