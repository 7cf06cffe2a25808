package media

import (
	"sync/atomic"
	"time"
)

// backlog tells whether the socket's reader keeps up. The reader passes on the voices of small rooms itself, so their packets wait in the socket,
// where no shard sees them. A backlog is safe for concurrent use.
type backlog struct {
	full    atomic.Int32 // full batches since the last judgement
	emptied atomic.Bool  // a batch emptied the socket since then
	busy    atomic.Int64 // time that the reader did not wait since then, ns
	behind  atomic.Bool  // the last judgement
	judged  time.Time    // judge's caller alone uses it
}

// backlogLeast is the fewest full batches that make a backlog. A burst at an idle node can fill a few by chance.
const backlogLeast = 64

// read records a batch of n datagrams, and the time that it took.
func (b *backlog) read(n int, took time.Duration) {
	b.busy.Add(int64(took))
	switch {
	case b.emptied.Load():
	case n < receiveLen:
		b.emptied.Store(true)
	default:
		b.full.Add(1)
	}
}

// judge marks the reader as behind if it has not emptied the socket since the last call, about a second ago. It returns the share of that time
// that the reader was busy. It has one caller.
func (b *backlog) judge(now time.Time) (busy float64) {
	full, emptied := b.full.Swap(0), b.emptied.Swap(false)
	b.behind.Store(full >= backlogLeast && !emptied)
	past := now.Sub(b.judged)
	b.judged = now
	return min(1, float64(b.busy.Swap(0))/float64(max(past, 1)))
}
