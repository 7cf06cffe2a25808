package wan

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// recorder is a socket that records what it sends, and when.
type recorder struct {
	net.PacketConn
	began time.Time
	mu    sync.Mutex
	sent  []string
}

func (r *recorder) WriteTo(b []byte, _ net.Addr) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sent = append(r.sent, fmt.Sprintf("%s %v", b, time.Since(r.began)))
	return len(b), nil
}

func (r *recorder) Close() error { return nil }

// delayed returns a socket whose delay in milliseconds is the port of the destination, and a function that sends through it.
func delayed() (*recorder, net.PacketConn, func(text string, port int)) {
	r := &recorder{began: time.Now()}
	c := Network{Delay: func(to netip.AddrPort) time.Duration { return time.Duration(to.Port()) * time.Millisecond }}.Wrap(r)
	var buffer []byte // senders reuse their buffers
	return r, c, func(text string, port int) {
		buffer = append(buffer[:0], text...)
		_, _ = c.WriteTo(buffer, &net.UDPAddr{IP: net.IPv4(192, 0, 2, 1), Port: port})
	}
}

func TestPacketsLeaveAfterTheirDelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, c, send := delayed()
		send("far", 80)
		send("near1", 30)
		send("near2", 30)
		send("local", 0)
		time.Sleep(time.Second)
		send("later", 30)
		send("goodbye", 80)
		time.Sleep(50 * time.Millisecond)
		if err := c.Close(); err != nil {
			t.Fatal(err)
		}
		if want := []string{"local 0s", "near1 30ms", "near2 30ms", "far 80ms", "later 1.03s", "goodbye 1.05s"}; !slices.Equal(r.sent, want) {
			t.Errorf("sent %q, want %q", r.sent, want)
		}
	})
}

func TestFullQueueDrops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, c, send := delayed()
		for range queueMax + 1 {
			send("packet", 30)
		}
		if err := c.Close(); err != nil || len(r.sent) != queueMax {
			t.Errorf("Close = %v after %d packets, want %d", err, len(r.sent), queueMax)
		}
	})
}
