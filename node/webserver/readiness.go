package webserver

import (
	"net/http"

	"rotunda/node/internal/httpserver"
)

// serveReadiness serves /readyz, which reports readiness without details.
func (s *server) serveReadiness(w http.ResponseWriter, _ *http.Request) {
	if cause := s.NotReady(); cause != "" {
		httpserver.JSON(w, http.StatusServiceUnavailable, map[string]any{"ready": false, "reason": cause})
		return
	}
	httpserver.JSON(w, http.StatusOK, map[string]any{"ready": true})
}

// withReadiness gives the start page the status 503 while the node is not ready, for DNS health checks. The page keeps its
// body, so that a browser can still load it and move to another node.
func (s *server) withReadiness(page http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if s.NotReady() != "" {
			w = &unavailableWriter{ResponseWriter: w}
		}
		page.ServeHTTP(w, r)
	}
}

// unavailableWriter replaces the status 200 with 503.
type unavailableWriter struct {
	http.ResponseWriter
	wroteHeader bool
}

func (w *unavailableWriter) WriteHeader(status int) {
	if w.wroteHeader = true; status == http.StatusOK {
		w.Header().Set("Cache-Control", "no-store")
		status = http.StatusServiceUnavailable
	}
	w.ResponseWriter.WriteHeader(status)
}

func (w *unavailableWriter) Write(b []byte) (int, error) {
	if !w.wroteHeader {
		w.WriteHeader(http.StatusOK)
	}
	return w.ResponseWriter.Write(b)
}
