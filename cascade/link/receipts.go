package link

import (
	"sync/atomic"
	"time"
)

const (
	// receiptAfter is the delay before a receipt acknowledges a control message, unless another message is sent first.
	receiptAfter = 2 * time.Second
	// stallMax is the timeout for any reply to a control message.
	stallMax = 6 * time.Second
)

// receipts detects a control stream that is stuck while heartbeats pass, as on a path that drops only large packets. Like liveness,
// it counts ticks, so that a stalled process does not blame its peer.
type receipts struct {
	active        atomic.Bool // the peer has sent its hello
	owed, awaited stopwatch
}

// sent records a control message other than a hello or a receipt.
func (r *receipts) sent() {
	r.owed.stop()
	r.awaited.start()
}

// received records any control message.
func (r *receipts) received(needsReceipt bool) {
	if r.awaited.stop(); needsReceipt {
		r.owed.start()
	}
}

// tick reports whether a receipt must be sent now, and whether the stream is stuck.
func (r *receipts) tick(elapsed time.Duration) (send, stalled bool) {
	if !r.active.Load() {
		return false, false
	}
	if send = r.owed.advance(elapsed) >= receiptAfter; send {
		r.owed.stop()
	}
	return send, r.awaited.advance(elapsed) >= stallMax
}

// stopwatch adds up the ticks since it was started. The zero value is stopped.
type stopwatch struct{ nanos atomic.Int64 }

func (s *stopwatch) start() { s.nanos.CompareAndSwap(0, 1) }
func (s *stopwatch) stop()  { s.nanos.Store(0) }

func (s *stopwatch) advance(d time.Duration) time.Duration {
	if n := s.nanos.Load(); n > 0 {
		s.nanos.CompareAndSwap(n, n+int64(d))
	}
	return time.Duration(s.nanos.Load())
}
