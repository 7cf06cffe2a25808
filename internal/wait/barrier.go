package wait

import (
	"context"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

// A Barrier starts barrierBurst reads without delay, and then one every barrierEvery. The rate of reads therefore does not
// depend on the number of callers.
const (
	barrierEvery = 60 * time.Millisecond
	barrierBurst = 10
)

// Barrier lets concurrent callers share reads that bring a replica up to date. Each caller waits for a read that starts
// after its call, so it sees every write that was acknowledged before. The zero value is ready to use.
type Barrier struct {
	mu      sync.Mutex // guards what follows
	limiter *rate.Limiter
	next    *round // the read that has not started yet; nil if no caller is waiting for one
}

// round is one shared read. Its first caller runs it.
type round struct {
	done      chan struct{} // closed when the other fields are set
	err       error
	abandoned bool // the first caller's context ended, so another caller must read
}

// Wait returns the result of a call of read that started after Wait was called, or ctx's error. read runs on the goroutine
// of one of the callers, and calls of it may overlap.
func (b *Barrier) Wait(ctx context.Context, read func(context.Context) error) error {
	for {
		r, delay, first := b.join()
		if first {
			return b.run(ctx, r, delay, read)
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-r.done:
		}
		if !r.abandoned {
			return r.err
		}
	}
}

// join returns the next round. If first is set, the caller must run it after the delay.
func (b *Barrier) join() (r *round, delay time.Duration, first bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.next != nil {
		return b.next, 0, false
	}
	if b.limiter == nil {
		b.limiter = rate.NewLimiter(rate.Every(barrierEvery), barrierBurst)
	}
	b.next = &round{done: make(chan struct{})}
	return b.next, b.limiter.Reserve().Delay(), true
}

func (b *Barrier) run(ctx context.Context, r *round, delay time.Duration, read func(context.Context) error) error {
	defer close(r.done)
	if delay > 0 {
		Sleep(ctx, delay)
	}
	b.mu.Lock()
	b.next = nil
	b.mu.Unlock()
	if r.err = ctx.Err(); r.err == nil {
		r.err = read(ctx)
	}
	r.abandoned = r.err != nil && ctx.Err() != nil
	return r.err
}
