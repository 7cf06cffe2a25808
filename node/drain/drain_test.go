package drain

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"
)

func TestPaceMoves(t *testing.T) {
	for _, c := range []struct {
		n            int
		within, want time.Duration
	}{{0, time.Second, 0}, {3, time.Minute, 2 * moveEach}, {1000, time.Second, 999 * time.Millisecond}, {10, -time.Second, 0}} {
		synctest.Test(t, func(t *testing.T) {
			start, moved := time.Now(), 0
			paceMoves(t.Context(), c.n, c.within, func(int) { moved++ })
			if took := time.Since(start); moved != c.n || took != c.want {
				t.Errorf("moved %d of %d sockets in %v, want %v", moved, c.n, took, c.want)
			}
		})
	}
}

// At its deadline, a node that holds the only copy of a recording stops only if the drain was forced.
func TestSoleRecordingPreventsAStop(t *testing.T) {
	for _, c := range []struct {
		pending, stuck int
		force, want    bool
		awaited        int
	}{
		{want: true}, {pending: 1, awaited: 1}, {stuck: 1, awaited: 1}, {stuck: 1, force: true, want: true}, {pending: 1, force: true, want: true, awaited: 1},
	} {
		d := New(Config{Logger: slog.New(slog.DiscardHandler)})
		d.set(Order{Until: time.Now(), Force: c.force})
		d.setRecordings(c.pending, c.stuck)
		if _, awaited, _ := d.recordings(); d.mayStop() != c.want || awaited != c.awaited {
			t.Errorf("%+v: mayStop = %t and %d recordings are awaited", c, d.mayStop(), awaited)
		}
	}
}
