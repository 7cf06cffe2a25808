package feed

import (
	"net/http/httptest"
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
		o := newOutlet(d, func() {})
		defer o.close()
		if err := o.write([]byte("x")); err != nil {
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
