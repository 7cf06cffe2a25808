package delivery

import (
	"slices"
	"time"

	"rotunda"
)

// settleTime is the grace period after startup during which nodes that have not been discovered yet are assumed to be
// alive.
const settleTime = 10 * time.Second

// Peers is a node's view of the other senders.
type Peers struct {
	Self    rotunda.NodeID
	Members func() []rotunda.Member // nil for a standalone node
	Now     func() time.Time
	Started time.Time // when this node started
}

// Settled reports whether this node has run long enough to have discovered the other nodes.
func (p Peers) Settled() bool { return p.Members == nil || p.Now().Sub(p.Started) >= settleTime }

// Up reports whether this node considers the given node alive.
func (p Peers) Up(node rotunda.NodeID) bool {
	if node == p.Self || p.Members == nil {
		return true // a standalone node takes over only after the sender stops reporting
	}
	members := p.Members()
	i := slices.IndexFunc(members, func(m rotunda.Member) bool { return m.ID == node })
	if i < 0 {
		return !p.Settled()
	}
	return members[i].State.Up() && members[i].State != rotunda.Suspect // treating a healthy node as down only causes duplicate messages
}
