// Package flood decides how small messages reach every node of the mesh. An Overlay chooses a node's neighbors, and a Core
// records which messages the node has seen, and which neighbors have them. Links and clocks belong to the caller.
//
// A message is new to a node at most once while it is remembered, and crosses a link at most once. No neighbor can exceed
// Rate, and all state is bounded in number, bytes and time. There is no hop limit, because an untrusted node could use it to
// stop a message.
//
// A Core is not safe for concurrent use.
package flood

import (
	"crypto/sha256"
	"slices"
	"time"

	"golang.org/x/time/rate"

	"rotunda"
	"rotunda/cascade/relay"
	"rotunda/cascade/wire"
)

// Limits.
const (
	// SeenMax is how many messages are remembered, so that they are not taken twice.
	SeenMax = 8192
	// RecentMax messages of RecentBytes octets together, none older than RecentFor, are kept whole, for neighbours who were
	// not there when they came by.
	RecentMax   = 128
	RecentBytes = 512 << 10
	RecentFor   = time.Minute
	// Burst messages at once and Rate a second come from one neighbour at most; OwnBurst and OwnRate from this node. What
	// all nodes begin together has to stay below Rate, or the neighbours lose some of it.
	Burst    = 2 * RecentMax
	Rate     = 100
	OwnBurst = 128
	OwnRate  = 25
)

// Drop says why a message goes no further.
type Drop string

// The reasons, which are values of the label reason of rotunda_cascade_dropped_total.
const (
	DropDuplicate Drop = "duplicate"
	DropRate      Drop = "queue_full" // more than the neighbour may send
)

type hash [sha256.Size]byte

// Core holds one node's state for one kind of message.
type Core struct {
	seen   map[hash]struct{}
	order  []hash // of seen, a ring once it is full
	oldest int    // index in order

	recent []kept // oldest first
	bytes  int    // of the payloads in recent

	rates map[relay.Port]*rate.Limiter
	own   *rate.Limiter
}

type kept struct {
	at      time.Time
	hash    hash
	m       wire.Flood
	own     bool             // this node is the origin
	holders []rotunda.NodeID // the peers that it was sent to or received from
}

// New makes an empty table.
func New() *Core {
	return &Core{seen: map[hash]struct{}{}, rates: map[relay.Port]*rate.Limiter{}, own: rate.NewLimiter(OwnRate, OwnBurst)}
}

// Start adds a message of this node. It returns false if the message is a duplicate or exceeds OwnRate.
func (c *Core) Start(now time.Time, m wire.Flood) bool {
	return c.own.AllowN(now, 1) && c.note(now, m, "")
}

// Arrive adds a message that peer sent through the port from. It returns "" if the message is new.
func (c *Core) Arrive(now time.Time, from relay.Port, peer rotunda.NodeID, m wire.Flood) Drop {
	b := c.rates[from]
	if b == nil {
		b = rate.NewLimiter(Rate, Burst)
		c.rates[from] = b
	}
	if !b.AllowN(now, 1) {
		return DropRate
	}
	if !c.note(now, m, peer) {
		return DropDuplicate
	}
	return ""
}

// Gone forgets a port.
func (c *Core) Gone(p relay.Port) { delete(c.rates, p) }

// Reset records that a peer may have lost the recent messages, because its link has failed or is new.
func (c *Core) Reset(peer rotunda.NodeID) {
	for i := range c.recent {
		c.recent[i].holders = slices.DeleteFunc(c.recent[i].holders, func(id rotunda.NodeID) bool { return id == peer })
	}
}

// Active reports whether there are recent messages.
func (c *Core) Active(now time.Time) bool {
	c.expire(now)
	return len(c.recent) > 0
}

// Offer calls send with each recent message that peer lacks, oldest first, until send returns false. If ownOnly is set, it skips the
// messages of other nodes.
func (c *Core) Offer(peer rotunda.NodeID, ownOnly bool, send func(wire.Flood) bool) {
	for i := range c.recent {
		k := &c.recent[i]
		if ownOnly && !k.own || slices.Contains(k.holders, peer) {
			continue
		}
		if !send(k.m) {
			return
		}
		k.holders = append(k.holders, peer)
	}
}

// note remembers m and reports whether it is new. from is empty for this node's own messages.
func (c *Core) note(now time.Time, m wire.Flood, from rotunda.NodeID) bool {
	h := hash(sha256.Sum256(m.Payload))
	if _, ok := c.seen[h]; ok {
		i := slices.IndexFunc(c.recent, func(k kept) bool { return k.hash == h })
		if i >= 0 && !slices.Contains(c.recent[i].holders, from) {
			c.recent[i].holders = append(c.recent[i].holders, from)
		}
		return false
	}
	c.seen[h] = struct{}{}
	if len(c.order) < SeenMax {
		c.order = append(c.order, h)
	} else {
		delete(c.seen, c.order[c.oldest])
		c.order[c.oldest] = h
		c.oldest = (c.oldest + 1) % SeenMax
	}
	c.recent = append(c.recent, kept{now, h, wire.Flood{Kind: m.Kind, Payload: m.Payload}, from == "", []rotunda.NodeID{from}})
	c.bytes += len(m.Payload)
	c.expire(now)
	return true
}

// expire keeps what is kept whole within its bounds.
func (c *Core) expire(now time.Time) {
	n := 0
	for n < len(c.recent) && (len(c.recent)-n > RecentMax || c.bytes > RecentBytes || now.Sub(c.recent[n].at) > RecentFor) {
		c.bytes -= len(c.recent[n].m.Payload)
		n++
	}
	if n > 0 {
		c.recent = append([]kept(nil), c.recent[n:]...)
	}
}
