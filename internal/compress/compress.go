// Package compress makes large text responses cheap to transfer: it compresses them, and gives them an ETag if they have none.
package compress

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"

	lru "github.com/hashicorp/golang-lru/v2"

	"rotunda/internal/etag"
)

const (
	// sizeMin is the smallest body that is compressed. Smaller ones fit into TCP's first flight with much to spare.
	sizeMin = 4 << 10
	// sizeMax is the largest one. It bounds the memory of a response.
	sizeMax = 8 << 20
	// The compressed forms of cachedMax bodies from cachedFrom bytes on are kept, so that a popular one is compressed once.
	cachedFrom, cachedMax = 32 << 10, 32
	// level is the fastest one at which the web client's page fits into TCP's first flight with room for its tags.
	level = 5
)

// textTypes lists the media types that are compressed. Event streams are not among them, because they must not be buffered.
var textTypes = []string{
	"application/json", "application/rss+xml", "application/vnd.oai.openapi+json", "text/calendar", "text/csv", "text/html", "text/plain", "text/vtt",
}

// Compressor compresses responses. It is safe for concurrent use.
type Compressor struct {
	recent  *lru.Cache[[sha256.Size]byte, []byte]
	writers sync.Pool
}

// New returns a Compressor.
func New() *Compressor {
	c := &Compressor{writers: sync.Pool{New: func() any {
		z, _ := gzip.NewWriterLevel(nil, level) // the level is valid
		return z
	}}}
	c.recent, _ = lru.New[[sha256.Size]byte, []byte](cachedMax) // the size is positive
	return c
}

// Serve calls a handler. If that responds to GET with a large text, Serve compresses it or responds with 304. The handler's own ETag
// stays as it is, because clients may read it.
func (c *Compressor) Serve(w http.ResponseWriter, r *http.Request, handler http.HandlerFunc) {
	if r.Method != http.MethodGet {
		handler(w, r)
		return
	}
	held := &heldWriter{ResponseWriter: w}
	if handler(held, r); !held.holding || len(held.body) < sizeMin {
		_ = held.release() // the client may have left
		return
	}
	h, body, sum := w.Header(), held.body, sha256.Sum256(held.body)
	h.Add("Vary", "Accept-Encoding")
	if h.Get("ETag") == "" {
		h.Set("ETag", fmt.Sprintf(`W/"%x"`, sum[:16]))
		if etag.Matches(r.Header.Get("If-None-Match"), h.Get("ETag")) {
			w.WriteHeader(http.StatusNotModified)
			return
		}
	}
	if AcceptsGzip(r.Header.Get("Accept-Encoding")) {
		body = c.gzip(sum, body)
		h.Set("Content-Encoding", "gzip")
		h.Del("Accept-Ranges") // ranges refer to the original
	}
	h.Set("Content-Length", strconv.Itoa(len(body)))
	_, _ = w.Write(body) // the client may have left
}

func (c *Compressor) gzip(sum [sha256.Size]byte, body []byte) []byte {
	if known, ok := c.recent.Get(sum); ok {
		return known
	}
	var out bytes.Buffer
	z := c.writers.Get().(*gzip.Writer)
	defer c.writers.Put(z)
	z.Reset(&out)
	_, _ = z.Write(body) // a Buffer does not fail
	_ = z.Close()
	if len(body) >= cachedFrom {
		c.recent.Add(sum, out.Bytes())
	}
	return out.Bytes()
}

// AcceptsGzip reports whether the value of Accept-Encoding names gzip, and not with q=0 (RFC 9110 §12.5.3).
func AcceptsGzip(header string) bool {
	for field := range strings.SplitSeq(header, ",") {
		coding, weight, _ := strings.Cut(field, ";")
		if strings.EqualFold(strings.TrimSpace(coding), "gzip") {
			q, found := strings.CutPrefix(strings.TrimSpace(weight), "q=")
			v, err := strconv.ParseFloat(q, 64)
			return !found || err != nil || v > 0
		}
	}
	return false
}

// heldWriter holds back a text response with the status 200, until it is flushed or exceeds sizeMax. It passes all others on.
type heldWriter struct {
	http.ResponseWriter
	started, holding bool
	body             []byte
}

func (w *heldWriter) WriteHeader(status int) {
	if w.started {
		return
	}
	mediaType, _, _ := strings.Cut(w.Header().Get("Content-Type"), ";")
	w.started = true
	w.holding = status == http.StatusOK && slices.Contains(textTypes, mediaType) && w.Header().Get("Content-Encoding") == ""
	if !w.holding {
		w.ResponseWriter.WriteHeader(status)
	}
}

func (w *heldWriter) Write(b []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	if w.holding && len(w.body)+len(b) <= sizeMax {
		w.body = append(w.body, b...)
		return len(b), nil
	}
	if err := w.release(); err != nil {
		return 0, err
	}
	return w.ResponseWriter.Write(b)
}

// release writes what was held back.
func (w *heldWriter) release() error {
	if !w.holding {
		return nil
	}
	body := w.body
	w.holding, w.body = false, nil
	_, err := w.ResponseWriter.Write(body)
	return err
}

// FlushError is for http.ResponseController.
func (w *heldWriter) FlushError() error {
	w.WriteHeader(http.StatusOK)
	if err := w.release(); err != nil {
		return err
	}
	return http.NewResponseController(w.ResponseWriter).Flush()
}

// Unwrap is for http.ResponseController.
func (w *heldWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
