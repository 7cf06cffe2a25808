package httpserver

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"

	"rotunda/node/config"
)

// A balancer in front may keep connections for longer than the minute that many servers do.
func TestIdleConnectionsStay(t *testing.T) {
	for configured, want := range map[time.Duration]time.Duration{0: 5 * time.Minute, 20 * time.Minute: 20 * time.Minute} {
		cfg := config.Config{HTTP: config.HTTP{IdleTimeout: configured}}.WithDefaults()
		if got := New(nil, cfg.HTTP.IdleTimeout, nil).IdleTimeout; got != want {
			t.Errorf("http.idle_timeout %v: idle connections are closed after %v, want %v", configured, got, want)
		}
	}
}

// A stranger's broken handshake is no line in the log, and a panic is one.
func TestComplaints(t *testing.T) {
	var out bytes.Buffer
	l := New(nil, 0, slog.New(slog.NewJSONHandler(&out, nil))).ErrorLog
	l.Printf("http: TLS handshake error from %s: EOF", "192.0.2.1:1")
	if out.Len() > 0 {
		t.Errorf("a handshake that failed is logged: %s", &out)
	}
	l.Printf("http: panic serving %s: oh\ngoroutine 1", "192.0.2.1:1")
	if !strings.Contains(out.String(), `"level":"ERROR","msg":"http: panic serving 192.0.2.1:1: oh\ngoroutine 1"`) {
		t.Errorf("a panic is logged as %q", &out)
	}
}
