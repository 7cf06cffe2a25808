package webserver

import (
	"net/http"

	"rotunda/node/internal/httpserver"
)

// withReadiness adds health checks to the public port's handler. /readyz reports readiness without details. The start
// page has the status 503 while the node is not ready, for DNS health checks on "/". It keeps its body, so that a browser
// can still load it and move to another node.
func (s *server) withReadiness(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/" && r.URL.Path != "/readyz" || r.Method != http.MethodGet && r.Method != http.MethodHead {
			next.ServeHTTP(w, r)
			return
		}
		switch cause := s.NotReady(); {
		case r.URL.Path == "/" && cause == "":
			next.ServeHTTP(w, r)
		case r.URL.Path == "/":
			next.ServeHTTP(&unavailableWriter{ResponseWriter: w}, r)
		case cause == "":
			httpserver.JSON(w, http.StatusOK, map[string]any{"ready": true})
		default:
			httpserver.JSON(w, http.StatusServiceUnavailable, map[string]any{"ready": false, "reason": cause})
		}
	})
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
