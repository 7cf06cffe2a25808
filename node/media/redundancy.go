package media

import "sync/atomic"

// redundancyBudget limits how many more of a shard's listeners may switch from merged packets to single frames. Single
// frames with redundancy help a listener with packet loss, but cost up to three times as many packets. An overloaded
// shard causes loss for all of its listeners; giving each of them redundancy would triple its work, and it would never
// recover.
//
// One second's budget cannot take a shard from below budgetBusyMax to overload, and an overloaded shard grants no
// redundancy. A shard starts with a full budget. A redundancyBudget is safe for concurrent use.
type redundancyBudget struct {
	left    atomic.Int32  // remaining grants; budgetWithdrawn also revokes the existing ones
	refused atomic.Bool   // a listener was refused since the last renewal
	changes atomic.Uint32 // counts changes that may move sessions to another rendition
}

const (
	budgetWithdrawn = -1
	// Each second, budgetMin sessions or 1/budgetShare of all sessions, whichever is more, may switch to single frames.
	// Each of them needs three times as many packets, so the load grows by an eighth.
	budgetMin, budgetShare = 16, 16
	// budgetBusyMax is the utilization at which a shard stops granting redundancy to more listeners.
	budgetBusyMax = 0.7
)

// take reports whether a listener may receive redundancy, and deducts the grant from the budget. The argument has is
// true if the listener already receives single frames, in which case nothing is deducted.
func (r *redundancyBudget) take(has bool) bool {
	for {
		left := r.left.Load()
		switch {
		case left != budgetWithdrawn && has:
			return true
		case left <= 0:
			r.refused.Store(true)
			return false
		case r.left.CompareAndSwap(left, left-1):
			return true
		}
	}
}

// renew sets the budget for the next second. busy is the shard's utilization in the last second, and full reports that
// it is overloaded.
func (r *redundancyBudget) renew(sessions int, busy float64, full bool) {
	next := int32(0)
	switch {
	case full:
		next = budgetWithdrawn
	case busy < budgetBusyMax:
		next = int32(max(budgetMin, sessions/budgetShare))
	}
	was := r.left.Swap(next)
	if next == budgetWithdrawn && was != budgetWithdrawn || next > 0 && r.refused.Swap(false) {
		r.changes.Add(1)
	}
}
