package compress

import (
	"compress/gzip"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

var large = strings.Repeat("Good evening. ", 10_000)

func get(c *Compressor, handler http.HandlerFunc, header ...string) *httptest.ResponseRecorder {
	w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/", nil)
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	c.Serve(w, r, handler)
	return w
}

func respond(status int, mediaType, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", mediaType)
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body[:len(body)/2])
		_, _ = io.WriteString(w, body[len(body)/2:])
	}
}

func TestLargeTextIsCompressedAndRevalidated(t *testing.T) {
	c := New()
	var tags []string
	for _, body := range []string{large, large, large + "!"} {
		w := get(c, respond(http.StatusOK, "text/vtt; charset=utf-8", body), "Accept-Encoding", "br, GZIP")
		size := w.Body.Len()
		z, err := gzip.NewReader(w.Body)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(z); string(got) != body || err != nil || size > len(body)/10 || w.Header().Get("Content-Encoding") != "gzip" {
			t.Errorf("got %d bytes from %d (%v) with %v, want %d", len(got), size, err, w.Header(), len(body))
		}
		tags = append(tags, w.Header().Get("ETag"))
	}
	for tag, want := range map[string]int{tags[1]: http.StatusNotModified, tags[2]: http.StatusOK} {
		w := get(c, respond(http.StatusOK, "text/vtt", large), "If-None-Match", tag, "Accept-Encoding", "gzip;q=0")
		if w.Code != want || (w.Body.String() == large) != (want == http.StatusOK) {
			t.Errorf("with %s: got %d and %d bytes, want %d", tag, w.Code, w.Body.Len(), want)
		}
	}
}

func TestOtherResponsesAreUnchanged(t *testing.T) {
	for name, c := range map[string]struct {
		status          int
		mediaType, body string
	}{
		"small":     {http.StatusOK, "application/json", "{}"},
		"too large": {http.StatusOK, "text/plain", strings.Repeat("a", sizeMax+2)},
		"audio":     {http.StatusOK, "audio/ogg", large},
		"a range":   {http.StatusPartialContent, "text/plain", large},
	} {
		w := get(New(), respond(c.status, c.mediaType, c.body), "Accept-Encoding", "gzip")
		if w.Code != c.status || w.Body.String() != c.body || len(w.Header()) != 1 {
			t.Errorf("%s: got %d, %v and %d bytes", name, w.Code, w.Header(), w.Body.Len())
		}
	}
}

func TestFlushSendsAtOnce(t *testing.T) {
	out := httptest.NewRecorder()
	New().Serve(out, httptest.NewRequest(http.MethodGet, "/", nil), func(w http.ResponseWriter, r *http.Request) {
		respond(http.StatusOK, "text/plain", large)(w, r)
		if err := http.NewResponseController(w).Flush(); err != nil || out.Body.String() != large {
			t.Errorf("%d bytes have been sent (%v), want %d", out.Body.Len(), err, len(large))
		}
	})
}
