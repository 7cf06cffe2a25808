package etcd

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/internal/wait"
)

// A hung server delays a read by hedgeAfter, regardless of the number of servers. If the first responds in time, no
// other is queried.
func TestHedge(t *testing.T) {
	hangs := func(ctx context.Context) (int, error) {
		<-ctx.Done()
		return 0, ctx.Err()
	}
	fails := func(context.Context) (int, error) { return 0, errors.New("no leader") }
	answers := func(context.Context) (int, error) { return 7, nil }
	slow := func(context.Context) (int, error) { time.Sleep(hedgeAfter / 2); return 7, nil }
	distant := func(ctx context.Context) (int, error) {
		if !wait.Sleep(ctx, 1500*time.Millisecond) {
			return 0, ctx.Err()
		}
		return 7, nil
	}
	for name, c := range map[string]struct {
		servers []func(context.Context) (int, error)
		took    time.Duration
		asked   int32
		fails   bool
	}{
		"in time":             {[]func(context.Context) (int, error){slow, hangs, hangs}, hedgeAfter / 2, 1, false},
		"the first hangs":     {[]func(context.Context) (int, error){hangs, answers, hangs}, hedgeAfter, 2, false},
		"two hang":            {[]func(context.Context) (int, error){hangs, hangs, answers}, 2 * hedgeAfter, 3, false},
		"the first fails":     {[]func(context.Context) (int, error){fails, answers, answers}, 0, 1, true}, // the caller retries
		"one hangs, one no":   {[]func(context.Context) (int, error){hangs, fails, answers}, 2 * hedgeAfter, 3, false},
		"all are distant":     {[]func(context.Context) (int, error){distant, distant, distant}, 1500 * time.Millisecond, 3, false},
		"alone, there is one": {[]func(context.Context) (int, error){hangs}, readTimeout, 1, true},
		"all hang":            {[]func(context.Context) (int, error){hangs, hangs, hangs}, readTimeout, 3, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), readTimeout)
				defer cancel()
				var asked atomic.Int32
				began := time.Now()
				got, err := hedge(ctx, len(c.servers), func(ctx context.Context) (int, error) { return c.servers[asked.Add(1)-1](ctx) })
				if took := time.Since(began); took != c.took || asked.Load() != c.asked || (err != nil) != c.fails || err == nil && got != 7 {
					t.Errorf("%d, %v after %v, %d asked; want %v and %d", got, err, took, asked.Load(), c.took, c.asked)
				}
			})
		})
	}
}

// During an election, the working servers refuse reads. They are asked again while the call to a hung server is still open.
func TestHedgeRepeatsRefusedCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), readTimeout)
		defer cancel()
		var asked atomic.Int32
		began := time.Now()
		_, err := hedge(ctx, 3, func(ctx context.Context) (int, error) {
			switch asked.Add(1) {
			case 1:
				<-ctx.Done()
				return 0, ctx.Err()
			case 2, 3:
				return 0, errors.New("no leader")
			}
			return 7, nil
		})
		if took := time.Since(began); err != nil || took != 3*hedgeAfter {
			t.Errorf("hedge returned %v after %v, want success after %v", err, took, 3*hedgeAfter)
		}
	})
}
