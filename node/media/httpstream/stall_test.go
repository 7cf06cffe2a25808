package httpstream

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/internal/watchdog"
	"rotunda/metrics"
)

func TestWatchdogSeesAStalledBroadcast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, began := New(metrics.Discard()), time.Now()
		b.Watchdog = new(watchdog.Watchdog)
		go b.Watchdog.Run(t.Context(), slog.New(slog.DiscardHandler))
		b.Now = func() time.Time {
			if time.Since(began) == 20*time.Second {
				time.Sleep(20 * time.Second) // with b.mu held
			}
			return time.Now()
		}
		g, _ := b.join()
		defer b.leave(g)
		for _, want := range []string{"", "HTTP broadcast", ""} {
			time.Sleep(16 * time.Second)
			if got := b.Watchdog.Stalled(); got != want {
				t.Errorf("Stalled = %q after %v, want %q", got, time.Since(began), want)
			}
		}
	})
}
