package wait_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/internal/wait"
)

// A caller arrives every millisecond, just after a write. Each sees that write, although they share few reads.
func TestBarrierSharesReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const roundTrip = 200 * time.Millisecond
		var b wait.Barrier
		var written, replica, reads atomic.Int64
		read := func(context.Context) error {
			reads.Add(1)
			seen := written.Load()
			time.Sleep(roundTrip)
			replica.Store(seen)
			return nil
		}
		var callers sync.WaitGroup
		for range 2000 {
			time.Sleep(time.Millisecond)
			want, began := written.Add(1), time.Now()
			callers.Go(func() {
				err := b.Wait(t.Context(), read)
				if got, took := replica.Load(), time.Since(began); err != nil || got < want || took > roundTrip+60*time.Millisecond {
					t.Errorf("Wait = %v after %v with write %d, want write %d within a round trip and 60 ms", err, took, got, want)
				}
			})
		}
		callers.Wait()
		if n := reads.Load(); n > 45 {
			t.Errorf("2,000 callers in 2 s caused %d reads, want at most 45", n)
		}
	})
}

// A caller that gives up does not fail the others, but an error of the read does.
func TestBarrierErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var b wait.Barrier
		errRead := errors.New("read failed")
		read := func(ctx context.Context) error {
			if !wait.Sleep(ctx, time.Second) {
				return ctx.Err()
			}
			return errRead
		}
		for range 10 { // use up the burst, so that the next callers share a read
			_ = b.Wait(t.Context(), func(context.Context) error { return nil })
		}
		impatient, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		first := make(chan error)
		go func() { first <- b.Wait(impatient, read) }()
		synctest.Wait()
		if err := b.Wait(t.Context(), read); !errors.Is(err, errRead) {
			t.Errorf("the second caller got %v, want the read's error", err)
		}
		if err := <-first; !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("the first caller got %v, want its deadline", err)
		}
	})
}
