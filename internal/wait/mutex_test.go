package wait_test

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/internal/wait"
)

func TestMutexLetsVirtualTimeAdvance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu wait.Mutex
		var holders sync.WaitGroup
		start := time.Now()
		for range 3 {
			holders.Go(func() {
				mu.Lock()
				defer mu.Unlock()
				time.Sleep(time.Second)
			})
		}
		holders.Wait()
		if got := time.Since(start); got != 3*time.Second {
			t.Errorf("three holders took %v, want one second each", got)
		}
	})
}
