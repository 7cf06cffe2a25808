package wait_test

import (
	"testing"
	"testing/synctest"
	"time"

	"rotunda/internal/wait"
)

func TestLoopsTickTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		wait.Tick(t.Context(), time.Second)
		first := time.Now()
		for _, late := range []time.Duration{0, time.Nanosecond, 333 * time.Millisecond, 2999 * time.Millisecond} {
			for _, period := range []time.Duration{200 * time.Millisecond, time.Second, 5 * time.Second} {
				time.Sleep(late)
				began := time.Now()
				wait.Tick(t.Context(), period)
				if took := time.Since(began); took <= 0 || took > period || time.Since(first)%min(period, time.Second) != 0 {
					t.Errorf("Tick(%v) took %v and ended %v after the first tick, want at most a period and the same grid", period, took, time.Since(first))
				}
			}
		}
	})
}
