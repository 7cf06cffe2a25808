package media

import (
	"sync/atomic"
	"time"
)

// backlog detects whether the goroutine that reads the media socket keeps up. That reader forwards the audio of small
// rooms itself, so under overload their packets queue in the socket, where no shard can measure the delay. A backlog is
// safe for concurrent use.
type backlog struct {
	full        atomic.Int32 // full batches since the last evaluation
	emptied     atomic.Bool  // a batch has emptied the socket since the last evaluation
	busy        atomic.Int64 // the reader's working time since the last evaluation, in ns
	behind      atomic.Bool  // result of the last evaluation
	evaluatedAt time.Time    // used only by the caller of evaluate
}

// backlogMin is how many full batches the reader must receive between evaluations to count as behind. A burst at an
// idle node can fill a few by chance.
const backlogMin = 64

// record adds a batch of n datagrams and the time spent processing it.
func (b *backlog) record(n int, took time.Duration) {
	b.busy.Add(int64(took))
	switch {
	case b.emptied.Load():
	case n < receiveLen:
		b.emptied.Store(true)
	default:
		b.full.Add(1)
	}
}

// evaluate marks the reader as behind if it has not emptied the socket since the last call, about a second ago. It
// returns the fraction of that time during which the reader was busy. It must not be called concurrently.
func (b *backlog) evaluate(now time.Time) (busy float64) {
	full, emptied := b.full.Swap(0), b.emptied.Swap(false)
	b.behind.Store(full >= backlogMin && !emptied)
	elapsed := now.Sub(b.evaluatedAt)
	b.evaluatedAt = now
	return min(1, float64(b.busy.Swap(0))/float64(max(elapsed, 1)))
}
