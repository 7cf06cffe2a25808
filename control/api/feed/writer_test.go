package feed

import (
	"bytes"
	"errors"
	"io"
	"net"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// deadlines is a ResponseWriter that remembers the write deadlines set.
type deadlines struct {
	*httptest.ResponseRecorder
	set []time.Time
}

func (d *deadlines) SetWriteDeadline(t time.Time) error { d.set = append(d.set, t); return nil }

// A deadline that stays ends a silent HTTP/2 stream.
func TestNoDeadlineBetweenWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &deadlines{ResponseRecorder: httptest.NewRecorder()}
		o := newResponseWriter(d, func() {})
		defer o.close()
		if err := o.send([]byte("x")); err != nil {
			t.Fatal(err)
		}
		if len(d.set) != 2 || !d.set[0].Equal(time.Now().Add(writeMax)) || !d.set[1].IsZero() || !d.Flushed {
			t.Errorf("deadlines %v, flushed %v", d.set, d.Flushed)
		}
		o.close()
		time.Sleep(2 * keepaliveEvery) // virtual: whatever the timer would do it has done
		if got := d.Body.String(); got != "x" {
			t.Errorf("written after close: %q", got)
		}
	})
}

// write does not wait for a slow client, send and close do, and all keep the order of events.
func TestWriterKeepsOrder(t *testing.T) {
	for _, resumable := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			client, server := net.Pipe()
			w := newWriter(connPipe{server}, resumable, func() { t.Error("the client was disconnected") })
			began, got := time.Now(), make(chan string)
			go func() {
				time.Sleep(time.Second)
				b, _ := io.ReadAll(client)
				got <- string(b)
			}()
			err := errors.Join(w.write([]byte("a")), w.write([]byte("b")))
			if took := time.Since(began); took > directWriteTimeout {
				t.Errorf("write blocked for %v", took)
			}
			err = errors.Join(err, w.send(bytes.Repeat([]byte("c"), 2*backlogMax)), w.write([]byte("d")))
			w.close()
			server.Close()
			if all := <-got; err != nil || all != "ab"+strings.Repeat("c", 2*backlogMax)+"d" {
				t.Errorf("the client received %d bytes, starting with %.5q: %v", len(all), all, err)
			}
		})
	}
}

func TestWriterDisconnectsSlowClient(t *testing.T) {
	for size, want := range map[int]time.Duration{1: directWriteTimeout + writeMax, backlogMax + 1: directWriteTimeout} {
		synctest.Test(t, func(t *testing.T) {
			_, server := net.Pipe()
			began, left := time.Now(), make(chan time.Time, 1)
			w := newWriter(connPipe{server}, true, func() { left <- time.Now() })
			_ = w.write(make([]byte, size))
			if took := (<-left).Sub(began); took != want || w.send([]byte("x")) == nil {
				t.Errorf("with %d bytes pending, the client was disconnected after %v, want permanently after %v", size, took, want)
			}
			w.close()
		})
	}
}
