package main

import (
	"net"
	"path/filepath"
	"testing"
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
		if err := c.SetReadDeadline(time.Now().Add(patience)); err != nil {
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
