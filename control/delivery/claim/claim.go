// Package claim decides when a node may take over delivery work from another node. It is pure.
package claim

import (
	"time"

	"rotunda"
)

// Timeout is how long a sender on a live node may go without reporting before another node replaces it.
const Timeout = 3 * time.Minute

// Holder is the node that has claimed some work. The zero value means that the work is unclaimed.
type Holder struct {
	Node       rotunda.NodeID
	ReportedAt time.Time // time of the holder's last report, by its own clock
}

// Replaceable reports whether the node self may claim the work. The function up reports whether a node is alive.
func (h Holder) Replaceable(now time.Time, self rotunda.NodeID, up func(rotunda.NodeID) bool) bool {
	return h.Node == "" || h.Node != self && (!up(h.Node) || now.Sub(h.ReportedAt) > Timeout)
}
