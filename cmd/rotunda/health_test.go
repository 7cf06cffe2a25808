package main

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// What restarts a node asks whether it lives, what sends people whether it is ready; a node that is drained lives and is not ready.
func TestHealth(t *testing.T) {
	ready := `{"ready":true}`
	status, stalled := http.StatusOK, false
	mux := http.NewServeMux()
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) {
		if stalled {
			http.Error(w, `{"ok":false,"reason":"the media path is stalled (fan-out)"}`, http.StatusServiceUnavailable)
			return
		}
		w.Write([]byte(`{"ok":true,"dependencies":[{"kind":"bucket","name":"b","lastSuccess":"2026-01-02T03:04:05Z"}]}`))
	})
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status); w.Write([]byte(ready)) })
	node := httptest.NewServer(mux)
	defer node.Close()
	admin := strings.TrimPrefix(node.URL, "http://")
	expect := func(want int, says string, args ...string) {
		t.Helper()
		if got, stdout, stderr := call(t, append(append([]string{"health"}, args...), "--admin", admin)...); got != want || !strings.Contains(stdout+stderr, says) {
			t.Errorf("health %v = %d %q %q, want %d %q", args, got, stdout, stderr, want, says)
		}
	}
	expect(exitDone, "good")
	expect(exitDone, "good\nbucket b: last success 2026-01-02T03:04:05Z\n", "--dependencies")
	expect(exitDone, "good", "--ready")
	ready = `{"ready":true,"degraded":"no new decisions, because the control log is not available"}`
	expect(exitDone, "good, but no new decisions, because the control log is not available", "--ready")
	ready, status = `{"ready":false,"reason":"draining"}`, http.StatusServiceUnavailable
	expect(exitDone, "good")
	expect(exitFailed, "is not ready: draining", "--ready")
	stalled = true
	expect(exitFailed, "needs a restart: the media path is stalled (fan-out)")
}
