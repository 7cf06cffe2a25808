package wait

import (
	"context"
	"math/rand/v2"
	"time"
)

// phase offsets the ticks of this process, so that nodes with the same clock do not all work at the same instant.
var phase = rand.N(time.Minute)

// UntilTick returns the time until the next tick of a period, which is at most the period. All loops of a process tick on one grid.
// Waking an idle process costs more than most periodic work, so it should wake once for all of them.
func UntilTick(period time.Duration) time.Duration {
	now := time.Now().Add(phase)
	return period - now.Sub(now.Truncate(period))
}

// Tick pauses until the next tick of a period, or until ctx ends. It returns false if ctx has ended.
func Tick(ctx context.Context, period time.Duration) bool { return Sleep(ctx, UntilTick(period)) }
