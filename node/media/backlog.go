package media

import "sync/atomic"

// backlog tells whether the socket's reader keeps up. The reader passes on the voices of small rooms itself, so their packets wait in the socket,
// where no shard sees them. A backlog is safe for concurrent use.
type backlog struct {
	full    atomic.Int32 // full batches since the last judgement
	emptied atomic.Bool  // a batch emptied the socket since then
	behind  atomic.Bool  // the last judgement
}

// backlogLeast is the fewest full batches that make a backlog. A burst at an idle node can fill a few by chance.
const backlogLeast = 64

// read records a batch of n datagrams.
func (b *backlog) read(n int) {
	switch {
	case b.emptied.Load():
	case n < receiveLen:
		b.emptied.Store(true)
	default:
		b.full.Add(1)
	}
}

// judge marks the reader as behind if it has not emptied the socket since the last call, about a second ago.
func (b *backlog) judge() {
	full, emptied := b.full.Swap(0), b.emptied.Swap(false)
	b.behind.Store(full >= backlogLeast && !emptied)
}
