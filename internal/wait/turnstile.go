package wait

import (
	"context"
	"runtime"
	"time"
)

// turnstileWidth is how many callers for each core may be on their way through a Turnstile. Their work takes a few milliseconds.
const turnstileWidth = 4

// turnstilePause is how long each caller blocks its place while more important work is late.
const turnstilePause = 20 * time.Millisecond

// A Turnstile lets a crowd of goroutines run a few at a time, in the order of their arrival.
//
// Go's scheduler has no priorities, so a goroutine that mixes or sends audio waits behind every other runnable one. Callers of
// Pass wait without being runnable, and each proceeds only after the goroutines that were runnable before it have had their turn.
// The rate thus follows the CPU time that is available, and on an idle machine Pass returns at once.
type Turnstile struct {
	passing chan struct{} // a semaphore; never closed
	late    func() bool
}

// NewTurnstile returns an empty Turnstile. It slows down while late returns true. late may be nil.
func NewTurnstile(late func() bool) *Turnstile {
	return &Turnstile{make(chan struct{}, turnstileWidth*runtime.GOMAXPROCS(0)), late}
}

// Pass returns true when it is the caller's turn, or false if ctx ends first.
func (t *Turnstile) Pass(ctx context.Context) bool {
	select {
	case t.passing <- struct{}{}:
	case <-ctx.Done():
		return false
	}
	runtime.Gosched()
	if t.late != nil && t.late() {
		Sleep(ctx, turnstilePause)
	}
	<-t.passing
	return true
}
