// Package wait provides a cancellable sleep, exponential backoff for retry loops, a mutex for slow operations, and a
// barrier that shares reads among callers.
package wait

import (
	"context"
	"time"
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

// Backoff yields delays that double from Min up to Max. It is not safe for concurrent use.
type Backoff struct {
	Min, Max time.Duration

	last time.Duration // zero before the first delay
}

// Next returns the next delay.
func (b *Backoff) Next() time.Duration {
	b.last = min(max(2*b.last, b.Min), b.Max)
	return b.last
}

// Sleep pauses for the next delay, or until ctx ends. It returns false if ctx has ended.
func (b *Backoff) Sleep(ctx context.Context) bool { return Sleep(ctx, b.Next()) }

// Reset makes the next delay Min again.
func (b *Backoff) Reset() { b.last = 0 }
