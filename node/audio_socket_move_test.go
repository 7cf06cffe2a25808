package node

import (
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
