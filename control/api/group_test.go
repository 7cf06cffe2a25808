package api

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestBroadcastPausesOnlyWhileAudioIsLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		late := false
		g := &group{api: &API{Router: &Router{cfg: Config{AudioLate: func() bool { return late }}}}, readers: map[*reader]struct{}{}}
		for range 10_000 {
			g.readers[&reader{}] = struct{}{}
		}
		for _, want := range []time.Duration{0, 10_000 / writeBatch * latePause} {
			began, n := time.Now(), 0
			for range g.each {
				n++
			}
			if took := time.Since(began); n != len(g.readers) || took != want {
				t.Errorf("late audio: %v; reached %d readers in %v, want all in %v", late, n, took, want)
			}
			late = true
		}
	})
}
