package serve

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"testing/synctest"
	"time"
)

// A node notifies systemd when it starts, becomes ready and stops.
func TestSupervisorNotifications(t *testing.T) {
	at := filepath.Join(t.TempDir(), "notify")
	c, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: at, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	t.Setenv("NOTIFY_SOCKET", at)
	ready, stop, ended := make(chan struct{}), make(chan struct{}), make(chan struct{})
	go func() { reportState(ready, stop); close(ended) }()
	expect := func(want string) {
		t.Helper()
		b := make([]byte, 256)
		if err := c.SetReadDeadline(time.Now().Add(time.Minute)); err != nil {
			t.Fatal(err)
		}
		if n, err := c.Read(b); err != nil || string(b[:n]) != want {
			t.Fatalf("got %q, %v, want %q", b[:n], err, want)
		}
	}
	expect("READY=1\nSTATUS=waiting for the control log")
	close(ready)
	expect("STATUS=serving clients")
	close(stop)
	expect("STOPPING=1")
	<-ended
}

func TestWatchdogKeepalivesStopDuringAStall(t *testing.T) {
	for _, c := range []struct {
		micros, pid, stalled string
		want                 int
	}{
		{"30000000", strconv.Itoa(os.Getpid()), "", 10},
		{"30000000", "", "", 10},
		{"30000000", "", "stalled", 0},
		{"30000000", strconv.Itoa(os.Getpid() + 1), "", 0},
		{"0", "", "", 0},
		{"", "", "", 0},
	} {
		t.Setenv("WATCHDOG_USEC", c.micros)
		t.Setenv("WATCHDOG_PID", c.pid)
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 31*time.Second)
			defer cancel()
			sent := map[string]int{}
			feedWatchdog(ctx, func() string { return c.stalled }, func(state ...string) { sent[state[0]]++ })
			if sent["WATCHDOG=1"] != c.want {
				t.Errorf("%+v: sent %v", c, sent)
			}
		})
	}
}
