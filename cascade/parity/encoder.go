package parity

import (
	"time"

	"github.com/klauspost/reedsolomon"
)

const (
	// Span is the longest time from a group's first packet until the group is complete.
	Span = 20 * time.Millisecond
	// groupsMax limits the complete groups that wait for their parity. When there are more, the oldest gets none.
	groupsMax = 32
)

// Group is a run of source packets.
type Group struct {
	first    uint32
	n        int
	from, to time.Time // of the first packet, and of its completion
	shards   [GroupMax]shard
}

// Len returns the number of packets in g.
func (g *Group) Len() int { return g.n }

// Duration returns the time in which g was filled.
func (g *Group) Duration() time.Duration { return min(g.to.Sub(g.from), Span) }

// Encoder numbers packets and collects them in groups.
type Encoder struct {
	Token Token

	serial   uint32
	open     *Group
	complete []*Group // oldest first
	free     []*Group
}

// Add adds a packet of 1 to PacketMax bytes to the current group, and appends its source packet to b.
func (e *Encoder) Add(now time.Time, b, packet []byte) []byte {
	if e.open == nil {
		if n := len(e.free); n > 0 {
			e.open, e.free = e.free[n-1], e.free[:n-1]
		} else {
			e.open = new(Group)
		}
		e.open.first, e.open.n, e.open.from = e.serial, 0, now
	}
	b = append(appendHeader(b, typeSource, e.Token, e.serial), packet...)
	e.serial++
	e.open.shards[e.open.n].set(packet)
	if e.open.n++; e.open.n == GroupMax {
		e.finish(now)
	}
	return b
}

func (e *Encoder) finish(now time.Time) {
	if len(e.complete) == groupsMax {
		e.Release(e.pop())
	}
	e.open.to = now
	e.complete, e.open = append(e.complete, e.open), nil
}

func (e *Encoder) pop() *Group {
	g := e.complete[0]
	e.complete = e.complete[:copy(e.complete, e.complete[1:])]
	return g
}

// Next returns the oldest group that has been complete for at least delay, or nil. The caller passes it to Release after use.
func (e *Encoder) Next(now time.Time, delay time.Duration) *Group {
	if e.open != nil && now.Sub(e.open.from) >= Span {
		e.finish(now)
	}
	if len(e.complete) == 0 || now.Sub(e.complete[0].to) < delay {
		return nil
	}
	return e.pop()
}

// Release lets the encoder reuse a group's memory.
func (e *Encoder) Release(g *Group) { e.free = append(e.free, g) }

// Reset discards all groups and frees their memory. The serial numbers continue.
func (e *Encoder) Reset() { *e = Encoder{Token: e.Token, serial: e.serial} }

// Coder computes parity packets. It is separate from Encoder, so that the computation need not hold the encoder's lock.
type Coder struct {
	Token Token

	codes   [GroupMax + 1]reedsolomon.Encoder // by number of rows
	buffers [GroupMax][]byte
	shards  [2 * GroupMax][]byte
}

// Parity returns m parity packets for g, where m is from 1 to GroupMax. They are valid until the next call.
func (c *Coder) Parity(g *Group, m int) [][]byte {
	size := 0
	for i := range g.n {
		size = max(size, g.shards[i].size())
	}
	for i := range GroupMax {
		if c.shards[i] = zero[:size]; i < g.n {
			c.shards[i] = g.shards[i][:size]
		}
	}
	for row := range m {
		if c.buffers[row] == nil {
			c.buffers[row] = make([]byte, 0, parityHeaderSize+shardMax)
		}
		b := append(appendHeader(c.buffers[row][:0], typeParity, c.Token, g.first), byte(g.n), byte(row))
		c.buffers[row] = b[:parityHeaderSize+size]
		c.shards[GroupMax+row] = c.buffers[row][parityHeaderSize:]
	}
	if c.codes[m] == nil {
		c.codes[m] = newCode(m)
	}
	if err := c.codes[m].Encode(c.shards[:GroupMax+m]); err != nil {
		panic(err) // all shards have the same size
	}
	return c.buffers[:m]
}
