package watchdog

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyALoopWithoutProgressStalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var w Watchdog
		var idle, first, second Loop
		w.Watch("idle", &idle)
		w.Watch("reader", &first)
		stop := w.Watch("reader", &second)
		go w.Run(t.Context(), slog.New(slog.DiscardHandler))
		after := func(checks time.Duration, want string) {
			t.Helper()
			time.Sleep(checks * CheckEvery)
			synctest.Wait()
			if got := w.Stalled(); got != want {
				t.Fatalf("Stalled = %q, want %q", got, want)
			}
		}
		for range 5 { // overloaded: never idle, and each step is as slow as allowed
			first.Step()
			second.Step()
			after(Checks-1, "")
		}
		after(1, "reader")
		first.Idle()
		after(100, "reader")
		second.Step()
		after(1, "")
		after(Checks, "reader")
		stop()
		after(1, "")
	})
}

// A stopped process runs no checks, so a step that spans the stop is not a stall.
func TestSuspensionIsNoStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var w Watchdog
		var l Loop
		w.Watch("reader", &l)
		l.Step()
		w.Check()
		time.Sleep(time.Hour)
		if got := w.Check(); got != "" {
			t.Errorf("Check = %q after a suspension, want no stall", got)
		}
	})
}

func BenchmarkStep(b *testing.B) {
	var l Loop
	b.ReportAllocs()
	for b.Loop() {
		l.Step()
		l.Idle()
	}
}
