// Package wait provides a cancellable sleep, shared ticks, a signal that wakes a loop, exponential backoff for retry loops, a mutex for slow
// operations, and a barrier that shares reads among callers.
package wait

import (
	"context"
	"math/rand/v2"
	"time"

	"rotunda/internal/backoff"
)

// Sleep pauses for d, or until ctx ends. It returns false if ctx has ended.
func Sleep(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-timer.C:
	}
	return ctx.Err() == nil
}

// Notify wakes the loop that receives from c, which has a capacity of 1. It does not block: signals that arrive while one is pending merge with it.
func Notify(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Backoff yields the delays of a backoff.Policy. It is not safe for concurrent use.
type Backoff struct {
	Min, Max time.Duration

	failures int
}

// Next returns the next delay.
func (b *Backoff) Next() time.Duration {
	b.failures++
	return backoff.Policy{Min: b.Min, Max: b.Max}.Delay(b.failures, rand.Float64())
}

// Sleep pauses for the next delay, or until ctx ends. It returns false if ctx has ended.
func (b *Backoff) Sleep(ctx context.Context) bool { return Sleep(ctx, b.Next()) }

// Reset starts the sequence again.
func (b *Backoff) Reset() { b.failures = 0 }
