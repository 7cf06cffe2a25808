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
		for range 40 * writeBatch {
			g.readers[&reader{}] = struct{}{}
		}
		for _, c := range []struct {
			late        bool
			write, want time.Duration // the time for one reader, and for all pauses
		}{
			{false, 10 * time.Microsecond, 0},
			{true, 0, 0}, // most readers receive nothing when a hand is raised
			{true, 10 * time.Microsecond, latePause * (40*writeBatch - 1) * 10 * time.Microsecond},
			{true, time.Millisecond, 40 * latePauseMax},
		} {
			late = c.late
			began := time.Now()
			for range g.each {
				time.Sleep(c.write)
			}
			if paused := time.Since(began) - time.Duration(len(g.readers))*c.write; paused != c.want {
				t.Errorf("late audio: %v; with %v for each reader, the broadcast paused for %v, want %v", c.late, c.write, paused, c.want)
			}
		}
	})
}
