// Package lease decides when a node may take over work from its holder. It is pure.
//
// Each user stores its lease in the log in a format of its own, and changes it by compare-and-set. A lease does not fence its
// holder, so the work must tolerate two holders for a short time.
package lease

import (
	"time"

	"rotunda"
)

// DeliveryTimeout is the timeout of the senders of webhooks and push notifications.
const DeliveryTimeout = 3 * time.Minute

// Lease is a node's view of a lease. The zero value is free.
type Lease struct {
	Holder  rotunda.NodeID
	Renewed time.Time // the time that the holder has stored, or that Observe has set
	version int64
}

// Observe returns the lease after a read of its row. A new version of the row counts as a renewal, so no clocks are compared.
// After a failed read, start again from the zero Lease, because the holder may have been unable to renew it.
func (l Lease) Observe(now time.Time, holder rotunda.NodeID, version int64) Lease {
	if version == l.version && holder == l.Holder {
		return l
	}
	return Lease{Holder: holder, Renewed: now, version: version}
}

// Free reports whether the lease has no holder, has not been renewed for timeout, or has a holder that is gone. gone may be nil.
func (l Lease) Free(now time.Time, timeout time.Duration, gone func(rotunda.NodeID) bool) bool {
	return l.Holder == "" || now.Sub(l.Renewed) >= timeout || gone != nil && gone(l.Holder)
}
