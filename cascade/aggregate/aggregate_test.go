package aggregate_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"rotunda/cascade/aggregate"
	"rotunda/cascade/relay"
	"rotunda/cascade/wire"
)

const period = 300 * time.Millisecond

// subscription connects a child to an upstream neighbor. Like a link, it keeps only the newest message in each direction.
type subscription struct {
	out           relay.Out
	child, parent int
	up, down      wire.Message
	dropped       bool // the child has left, and the parent does not know yet
}

// world is a set of nodes whose origin is node 0. Each node reports its own number, and a sum is the sorted list of its
// reports, so a report that is counted twice is visible.
type world struct {
	now      time.Time
	trees    []*aggregate.Tree
	subs     []*subscription
	stalled  map[int]bool
	messages int
	onTotal  func(node int, total []byte)
}

func newWorld(nodes int) *world {
	w := &world{now: time.Unix(1e9, 0), stalled: map[int]bool{}, onTotal: func(int, []byte) {}}
	for i := range nodes {
		w.trees = append(w.trees, aggregate.New(0))
		w.trees[i].Report([]byte{byte(i)})
	}
	return w
}

func (w *world) subscribe(child, parent int) *subscription {
	s := &subscription{out: relay.Out{Port: relay.Port(len(w.subs) + 1), Alias: 1}, child: child, parent: parent}
	w.subs = append(w.subs, s)
	return s
}

// forget ends a subscription at both ends.
func (s *subscription) forget() { s.child, s.parent, s.dropped = -1, -1, true }

func (w *world) update(node int) {
	n := aggregate.Neighbors{Origin: node == 0}
	for _, s := range w.subs {
		if s.child == node && !s.dropped {
			n.Up = append(n.Up, aggregate.Neighbor{Out: s.out, Suspect: w.stalled[s.parent]})
		} else if s.parent == node {
			n.Down = append(n.Down, aggregate.Neighbor{Out: s.out})
		}
	}
	changed := w.trees[node].Update(w.now, n, func(to relay.Out, m wire.Message) bool {
		if s := w.subs[to.Port-1]; s.child == node {
			s.up = m
		} else {
			s.down = m
		}
		w.messages++
		return true
	})
	if changed {
		w.onTotal(node, w.trees[node].Total())
	}
}

// step delivers a node's messages, and merges its parts.
func (w *world) step(node int) {
	if w.stalled[node] {
		return
	}
	t := w.trees[node]
	for _, s := range w.subs {
		var m wire.Message
		if s.parent == node {
			m, s.up = s.up, nil
		} else if s.child == node && !s.dropped {
			m, s.down = s.down, nil
		}
		switch m := m.(type) {
		case wire.Part:
			t.ReceivePart(s.out, m)
		case wire.Total:
			t.ReceiveTotal(s.out, m)
		}
	}
	w.update(node)
	if b, ok := t.Batch(); ok {
		t.Merged(b, slices.Sorted(slices.Values(slices.Concat(b.Parts...))))
		w.update(node)
	}
}

// run steps all nodes several times per period.
func (w *world) run(d time.Duration) {
	for end := w.now.Add(d); w.now.Before(end); w.now = w.now.Add(period / 6) {
		for node := range w.trees {
			w.step(node)
		}
	}
}

// wantTotal checks that the given nodes, or all, have a total that contains exactly those nodes.
func (w *world) wantTotal(t *testing.T, nodes ...byte) {
	t.Helper()
	if nodes == nil {
		for i := range w.trees {
			nodes = append(nodes, byte(i))
		}
	}
	for _, node := range nodes {
		if got := w.trees[node].Total(); !bytes.Equal(got, nodes) {
			t.Fatalf("node %d has the total %v, want %v", node, got, nodes)
		}
	}
}

// Subscriptions come and go at random, also in cycles, while nodes stall and former parents keep old parts. No total ever
// contains a node twice, and all totals are complete once every node has a path again.
func TestNoNodeCountsTwice(t *testing.T) {
	for seed := range uint64(150) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			nodes := 3 + r.IntN(6)
			w := newWorld(nodes)
			w.onTotal = func(node int, total []byte) {
				if len(slices.Compact(slices.Clone(total))) != len(total) {
					t.Fatalf("node %d has the total %v", node, total)
				}
			}
			for range 1500 {
				w.now = w.now.Add(20 * time.Millisecond)
				switch a, b, event := r.IntN(nodes), r.IntN(nodes), r.IntN(60); {
				case event < 2 && a != 0 && a != b:
					w.subscribe(a, b)
				case event < 6 && len(w.subs) > 0:
					if s := w.subs[len(w.subs)-1-r.IntN(min(len(w.subs), 3*nodes))]; s.dropped {
						s.forget()
					} else {
						s.dropped = true
					}
				case event == 6:
					w.stalled[a], w.stalled[b] = true, false
				case event == 7 && r.IntN(10) == 0:
					restart(w, a)
				default:
					w.step(a)
				}
			}
			clear(w.stalled)
			for _, s := range w.subs {
				if s.dropped {
					s.forget()
				}
			}
			for node := 1; node < nodes; node++ {
				w.subscribe(node, r.IntN(node))
			}
			w.run(2 * aggregate.RoundTimeout)
			w.wantTotal(t)
		})
	}
}

// restart makes a node leave the stream and join it again. Its former parents keep its parts.
func restart(w *world, node int) {
	for _, s := range w.subs {
		if s.parent == node {
			s.forget()
		}
		s.dropped = s.dropped || s.child == node
	}
	w.trees[node] = aggregate.New(w.trees[node].Round())
	w.trees[node].Report([]byte{byte(node)})
}

func TestMoveKeepsTheTotalSteady(t *testing.T) {
	w := newWorld(250)
	for node := 1; node < len(w.trees); node++ {
		w.subscribe(node, node/16)
	}
	w.run(time.Second)
	w.wantTotal(t)
	w.messages = 0
	if w.run(time.Second); w.messages > 0 {
		t.Errorf("%d messages without any change, want none", w.messages)
	}
	w.onTotal = func(node int, total []byte) { t.Fatalf("the total of node %d changed to %d reports", node, len(total)) }
	w.subs[0].forget() // node 1 and its subtree
	w.subscribe(1, 2)
	w.run(time.Second)
	if limit := 3 * len(w.trees); w.messages > limit {
		t.Errorf("the move took %d messages, want at most %d", w.messages, limit)
	}
}

func TestStalledParentIsBypassed(t *testing.T) {
	w := newWorld(4)
	w.subscribe(1, 0)
	w.subscribe(2, 1)
	w.subscribe(3, 2)
	w.run(time.Second)
	w.stalled[1] = true
	w.subscribe(2, 0)
	w.run(aggregate.RoundTimeout + period)
	w.wantTotal(t, 0, 2, 3)
	w.stalled[1] = false
	w.run(period)
	w.wantTotal(t)
}
