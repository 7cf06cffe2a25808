package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestInvalidSettingIsAUsageError(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if body, _ := io.ReadAll(r.Body); strings.Contains(string(body), "recording.keep") {
			w.WriteHeader(http.StatusBadRequest)
			_, _ = io.WriteString(w, `{"error": "recording.keep: has no unit"}`)
			return
		}
		_, _ = io.WriteString(w, "{}")
	}))
	defer node.Close()
	for _, setting := range []string{"recording.keep=30", "recording.allowed=maybe", "branding.logo=" + t.TempDir() + "/none.svg"} {
		key, _, _ := strings.Cut(setting, "=")
		status, _, stderr := call(t, "config", "set", setting, "--admin", node.Listener.Addr().String())
		if status != exitUsage || !strings.HasPrefix(stderr, "rotunda: "+key+": ") {
			t.Errorf("%s: status %d and %q, want %d and the key after the prefix", setting, status, stderr, exitUsage)
		}
	}
}
