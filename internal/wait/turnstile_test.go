package wait

import (
	"context"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A goroutine that becomes runnable while a crowd waits runs before most of that crowd.
func TestTurnstileLetsOthersGoFirst(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, func(t *testing.T) {
		const crowd = 5000
		turnstile := NewTurnstile(nil)
		for range turnstileWidth {
			turnstile.passing <- struct{}{}
		}
		var passed atomic.Int64
		var all sync.WaitGroup
		for range crowd {
			all.Go(func() {
				if turnstile.Pass(t.Context()) {
					passed.Add(1)
				}
			})
		}
		synctest.Wait()
		cancelled, cancel := context.WithCancel(t.Context())
		if cancel(); turnstile.Pass(cancelled) {
			t.Error("a caller that has given up passed")
		}
		for range turnstileWidth {
			<-turnstile.passing
		}
		runtime.Gosched()
		before := passed.Load()
		if all.Wait(); before > crowd/10 || passed.Load() != crowd {
			t.Errorf("%d of %d passed during one turn, and %d in the end", before, crowd, passed.Load())
		}
	})
}

func TestTurnstileSlowsDownWhileLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		turnstile, began := NewTurnstile(func() bool { return true }), time.Now()
		var all sync.WaitGroup
		for range 10 * cap(turnstile.passing) {
			all.Go(func() { turnstile.Pass(t.Context()) })
		}
		if all.Wait(); time.Since(began) != 10*turnstilePause {
			t.Errorf("ten rounds took %v, want %v", time.Since(began), 10*turnstilePause)
		}
	})
}
