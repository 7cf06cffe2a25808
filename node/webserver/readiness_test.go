package webserver

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// A node that is not ready says so to health checks, and still serves its page.
func TestStartingNodeServesThePageAsUnavailable(t *testing.T) {
	s := &server{NotReady: func() string { return "starting" }}
	h := s.withReadiness(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "<html>") }))
	for path, want := range map[string]string{"/readyz": `{"ready":false,"reason":"starting"}`, "/": "<html>"} {
		w := httptest.NewRecorder()
		map[string]http.HandlerFunc{"/": h, "/readyz": s.serveReadiness}[path](w, httptest.NewRequest("GET", path, nil))
		if w.Code != http.StatusServiceUnavailable || strings.TrimSpace(w.Body.String()) != want {
			t.Errorf("%s: %d %s, want 503 %s", path, w.Code, w.Body, want)
		}
	}
}
