package media

import (
	"testing"
	"time"
)

// overflowing is a socket that reports n datagrams dropped by the kernel.
type overflowing struct {
	socket
	n uint32
}

func (s *overflowing) dropped() uint32 { return s.n }

// After the kernel drops datagrams, silent clients get more time, because their consent checks may have been dropped.
func TestKernelDropsExtendTheSilenceLimit(t *testing.T) {
	s, now := &overflowing{}, time.Now()
	server := &Server{socket: s}
	after := func(d time.Duration, dropped uint32, want time.Duration) {
		t.Helper()
		now = now.Add(d)
		s.n += dropped
		if server.checkDrops(now); server.silenceLimit() != want {
			t.Errorf("silence limit = %v, want %v", server.silenceLimit(), want)
		}
	}
	after(0, 0, pausedAfter)
	after(time.Second, 3, goneAfter)
	after(dropGrace-time.Second, 0, goneAfter)
	after(time.Second, 0, pausedAfter)
}
