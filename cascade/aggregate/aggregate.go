// Package aggregate sums the reports of a stream's subscribers at its origin, and distributes the total to them.
//
// The invariant: a total contains each node's report at most once, however the paths change and however late messages arrive.
//
// A stream's subscriptions are not a tree. A node may have several upstream neighbors, they may form cycles, and a former
// parent may hold an old part for a while. The origin therefore numbers rounds, and each round builds its own spanning tree with
// the echo algorithm. A node joins a round below the neighbor that announces it first, and keeps that parent for the whole round.
// It merges only parts of its own round. A node that loses its parent requests a new round. The origin keeps the previous total
// until every node has answered, so a change of paths rarely makes the total dip.
//
// A round lasts for as long as no node loses its parent. A new one costs about two messages per subscription, and no message
// grows with the number of nodes.
//
// A Tree is not safe for concurrent use. Payloads are never modified.
package aggregate

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"time"

	"rotunda/cascade/relay"
	"rotunda/cascade/wire"
)

const (
	// RoundTimeout is how long the origin waits for all nodes to answer a new round. Later answers are added as they arrive.
	RoundTimeout = 1500 * time.Millisecond
	// roundMin is the minimum time between the starts of two rounds.
	roundMin = 300 * time.Millisecond
	// departedKept is how long the part of a departed neighbor still counts. If the neighbor has only changed its path, its
	// request for a new round usually reaches the origin first.
	departedKept = 250 * time.Millisecond
	// stepMax limits how far one request advances the round, so that a faulty node cannot exhaust the numbers.
	stepMax = 1 << 20
)

// Neighbor is the other end of a subscription.
type Neighbor struct {
	Out     relay.Out
	Suspect bool // its link has been silent
}

// Neighbors is a node's current place in a stream's distribution.
type Neighbors struct {
	Origin bool
	Up     []Neighbor // the preferred one first
	Down   []Neighbor
}

// Sender queues a message for a neighbor without blocking, and reports whether it did.
type Sender func(to relay.Out, m wire.Message) bool

type upstream struct {
	Neighbor
	total *wire.Total // the last one received
	sent  wire.Part
}

type downstream struct {
	Neighbor
	part     wire.Part // the last one received
	sent     uint64    // the Tree.version that it has
	departed time.Time // zero while it is subscribed
}

// Tree is one node's state for one stream.
type Tree struct {
	above map[relay.Out]*upstream
	below map[relay.Out]*downstream

	round  uint64    // the newest round that this node has joined
	wanted uint64    // the highest round that this node or one below it has requested
	parent relay.Out // zero: none

	own    []byte
	stale  bool  // own, a part or the round has changed since the last Batch
	merged Batch // the last one passed to Merged, without its parts
	sum    []byte

	total   []byte // empty: none yet
	version uint64 // counts the changes of total and of the announced round

	began   time.Time // when the origin began the round
	settled bool      // the origin takes its total from this round
}

// New returns the state of a node that has no neighbors yet. round is the last round that the node has joined for this
// stream, or 0. A former parent may still hold a part of that round.
func New(round uint64) *Tree {
	return &Tree{above: map[relay.Out]*upstream{}, below: map[relay.Out]*downstream{}, round: round, stale: true}
}

// Round returns the newest round that this node has joined.
func (t *Tree) Round() uint64 { return t.round }

// Total returns the newest total. It is empty before the first one.
func (t *Tree) Total() []byte { return t.total }

// Report replaces this node's own report, and returns the previous one.
func (t *Tree) Report(own []byte) (before []byte) {
	before, t.own = t.own, own
	t.stale = t.stale || !bytes.Equal(before, own)
	return before
}

// ReceivePart stores a part from a downstream neighbor, and returns that neighbor's previous payload. If urgent is set, the
// caller should run Update and Batch without delay, because other nodes wait for the result.
func (t *Tree) ReceivePart(from relay.Out, p wire.Part) (before []byte, urgent bool) {
	d := t.downstream(from)
	t.stale = t.stale || d.part.Round != p.Round || !bytes.Equal(d.part.Payload, p.Payload)
	urgent = d.sent == 0 || p.Wanted > max(t.wanted, t.round)
	before, d.part, t.wanted = d.part.Payload, p, max(t.wanted, p.Wanted)
	return before, urgent || t.Completed()
}

// ReceiveTotal stores a total from an upstream neighbor. Call Update afterwards.
func (t *Tree) ReceiveTotal(from relay.Out, total wire.Total) { t.upstream(from).total = &total }

func (t *Tree) upstream(o relay.Out) *upstream {
	if t.above[o] == nil {
		t.above[o] = &upstream{}
	}
	return t.above[o]
}

func (t *Tree) downstream(o relay.Out) *downstream {
	if t.below[o] == nil {
		t.below[o] = &downstream{}
	}
	return t.below[o]
}

// Completed reports whether the last answer to the round has arrived, and has not been merged yet.
func (t *Tree) Completed() bool {
	return t.round > 0 && !(t.merged.round == t.round && t.merged.complete) && t.answered()
}

// answered reports whether all downstream neighbors that can be expected to answer the round have done so.
func (t *Tree) answered() bool {
	for _, d := range t.below {
		if !d.Suspect && d.departed.IsZero() && (d.part.Round < t.round || d.part.Round == t.round && !d.part.Complete) {
			return false
		}
	}
	return true
}

// A Batch holds the payloads that make up a node's sum. The caller merges them, which may be slow, and passes the result to Merged.
type Batch struct {
	Parts    [][]byte
	round    uint64
	complete bool
}

// Batch returns the payloads to merge. ok is false if the last sum is still current. Call Update first.
func (t *Tree) Batch() (b Batch, ok bool) {
	completed := t.Completed()
	if !t.stale && !completed {
		return Batch{}, false
	}
	t.stale = false
	b = Batch{round: t.round, complete: completed || t.merged.round == t.round && t.merged.complete}
	if len(t.own) > 0 {
		b.Parts = append(b.Parts, t.own)
	}
	for _, o := range slices.SortedFunc(maps.Keys(t.below), compareOuts) {
		if p := t.below[o].part; len(p.Payload) > 0 && p.Round == t.round {
			b.Parts = append(b.Parts, p.Payload)
		}
	}
	return b, true
}

func compareOuts(a, b relay.Out) int {
	return cmp.Or(cmp.Compare(a.Port, b.Port), cmp.Compare(a.Alias, b.Alias))
}

// Merged stores the sum of a batch. Call Update afterwards.
func (t *Tree) Merged(b Batch, sum []byte) {
	b.Parts = nil
	t.merged, t.sum = b, sum
}

// Update adapts to the neighbors, and sends them what they lack. It reports whether the total has changed.
func (t *Tree) Update(now time.Time, n Neighbors, send Sender) (changed bool) {
	t.setNeighbors(now, n)
	round := t.round
	var total []byte
	if n.Origin {
		total = t.lead(now)
	} else {
		total = t.follow(n.Up)
	}
	if changed = len(total) > 0 && !bytes.Equal(total, t.total); changed {
		t.total = total
	}
	t.stale = t.stale || round != t.round
	if changed || round != t.round {
		t.version++
	}
	for _, u := range n.Up {
		t.sendPart(t.above[u.Out], send)
	}
	for _, d := range n.Down {
		t.sendTotal(t.below[d.Out], send)
	}
	return changed
}

func (t *Tree) setNeighbors(now time.Time, n Neighbors) {
	for _, u := range n.Up {
		t.upstream(u.Out).Neighbor = u
	}
	for _, d := range n.Down {
		t.downstream(d.Out).Neighbor = d
	}
	if len(t.above) > len(n.Up) {
		maps.DeleteFunc(t.above, func(_ relay.Out, u *upstream) bool { return !slices.Contains(n.Up, u.Neighbor) })
	}
	if len(t.below) == len(n.Down) {
		return
	}
	for o, d := range t.below {
		if d.departed.IsZero() && !slices.Contains(n.Down, d.Neighbor) {
			d.departed = now
		}
		if !d.departed.IsZero() && (d.part.Round == 0 || now.Sub(d.departed) >= departedKept) {
			delete(t.below, o)
			t.stale = true
		}
	}
}

// lead begins the rounds at the origin. It returns the current total, or nil while a new round is incomplete.
func (t *Tree) lead(now time.Time) (total []byte) {
	if t.merged.round == t.round && !t.began.IsZero() {
		if t.settled = t.settled || t.merged.complete || now.Sub(t.began) >= RoundTimeout; t.settled {
			total = t.sum
		}
	}
	if t.began.IsZero() || t.settled && t.wanted > t.round && now.Sub(t.began) >= roundMin {
		t.round, t.began, t.settled = min(max(t.wanted, t.round+1), t.round+stepMax), now, false
	}
	return total
}

// follow chooses the parent, and returns its total.
func (t *Tree) follow(up []Neighbor) (total []byte) {
	alternative := false
	for _, n := range up {
		if u := t.above[n.Out]; u.total != nil && u.total.Round > 0 {
			alternative = alternative || !n.Suspect
			if u.total.Round > t.round {
				t.round, t.parent = u.total.Round, n.Out
			}
		}
	}
	if p := t.above[t.parent]; p != nil && p.total.Round == t.round {
		if p.Suspect && alternative {
			t.wanted = max(t.wanted, t.round+1)
		}
		return p.total.Payload
	}
	t.parent, t.wanted = relay.Out{}, max(t.wanted, t.round+1)
	return nil
}

// sendPart sends the sum to the parent. Other upstream neighbors receive an empty part, so that they do not wait for this node.
func (t *Tree) sendPart(u *upstream, send Sender) {
	p := wire.Part{Alias: u.Out.Alias, Round: t.round, Complete: true}
	switch {
	case u.Out != t.parent:
	case t.merged.round == t.round:
		p.Complete, p.Payload = t.merged.complete, t.sum
	case t.wanted <= t.round:
		return // the parent waits for this node anyway, and the sum of the new round follows
	default:
		p.Complete = false
	}
	if t.wanted > t.round {
		p.Wanted = t.wanted
	}
	same := bytes.Equal(p.Payload, u.sent.Payload) && p.Round == u.sent.Round && p.Wanted == u.sent.Wanted && p.Complete == u.sent.Complete
	if !same && send(u.Out, p) {
		u.sent = p
	}
}

func (t *Tree) sendTotal(d *downstream, send Sender) {
	if d.sent != t.version && send(d.Out, wire.Total{Alias: d.Out.Alias, Round: t.round, Payload: t.total}) {
		d.sent = t.version
	}
}
