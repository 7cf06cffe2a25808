package cascade

import (
	"bytes"
	"context"
	"slices"
	"time"

	"rotunda"
	"rotunda/cascade/aggregate"
	"rotunda/cascade/relay"
	"rotunda/cascade/wire"
	"rotunda/internal/wait"
)

// NoteMax is the maximum size of a report and of a sum, in bytes.
const NoteMax = wire.NoteMax

const (
	// sumEvery is how often a node merges its parts and forwards the sum. A change takes at most this long per hop to reach the
	// origin. The total is distributed without delay.
	sumEvery = 300 * time.Millisecond
	// roundKept is the time for which a node keeps the round of a stream that it has left. By then, the links of any stalled node that
	// holds its last part have timed out.
	roundKept = 30 * time.Second
)

// tree is this node's state for the aggregate of one stream. It is guarded by Mesh.mu.
type tree struct {
	*aggregate.Tree
	reporter *Subscription // made the current report
	left     time.Time     // when this node stopped carrying the stream; zero while it does
}

// Report replaces this node's part of the stream's aggregate with at most NoteMax bytes. An empty part withdraws it. The
// subscription that reported last represents the node. The caller must not modify the part afterwards.
func (s *Subscription) Report(part []byte) {
	if len(part) > NoteMax {
		part = nil
	}
	s.m.mu.Lock()
	defer s.m.mu.Unlock()
	if w := s.m.wants[s.key]; w != nil && slices.Contains(w.subs, s) {
		t := s.m.tree(s.key)
		if t.reporter = s; s.m.isUrgent(t.Report(part), part) {
			s.m.expedite(s.key)
		}
	}
}

func (m *Mesh) isUrgent(before, after []byte) bool {
	return m.cfg.Urgent != nil && !bytes.Equal(before, after) && m.cfg.Urgent(before, after)
}

// expedite makes sumUp process a stream without waiting for its next period. The caller holds m.mu.
func (m *Mesh) expedite(k relay.Key) {
	m.expedited[k] = m.trees[k]
	wait.Notify(m.urgent)
}

// OnSum has f called with the sum over the whole tree of the stream, a few times a second while it changes, as long as the
// subscription lives. f must not block, nor change the sum, nor close the subscription.
func (s *Subscription) OnSum(f func(sum []byte)) {
	s.mu.Lock()
	s.onSum = f
	s.mu.Unlock()
	s.m.mu.Lock()
	t := s.m.trees[s.key]
	var sum []byte
	if t != nil {
		sum = t.Total()
	}
	s.m.mu.Unlock()
	if sum != nil {
		s.summed(sum)
	}
}

func (s *Subscription) summed(sum []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.closed && s.onSum != nil {
		s.onSum(sum)
	}
}

// Silence says which microphones of a room this node carries no more, from whomever and to whomever: until it is called
// again for the room. An empty list lets go of the room.
func (m *Mesh) Silence(room rotunda.RoomID, users []rotunda.UserID) {
	var tracks []rotunda.Track
	for _, u := range users {
		tracks = append(tracks, rotunda.Mic(u))
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.core.Silence(room, tracks)
}

// tree returns the state of a stream that this node carries, and creates it if needed. The caller holds m.mu.
func (m *Mesh) tree(k relay.Key) *tree {
	t := m.trees[k]
	if t == nil {
		t = &tree{Tree: aggregate.New(0)}
		m.trees[k] = t
		wait.Notify(m.planted)
	}
	t.left = time.Time{}
	return t
}

func (m *Mesh) receivePart(port relay.Port, msg wire.Part) {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.core.Below(port, msg.Alias)
	if s == nil || m.cfg.Sum == nil {
		return // crossed with an unsubscribe
	}
	before, urgent := m.tree(s.Key).ReceivePart(relay.Out{Port: port, Alias: msg.Alias}, msg)
	if urgent || m.isUrgent(before, msg.Payload) {
		m.expedite(s.Key)
	}
}

func (m *Mesh) receiveTotal(port relay.Port, msg wire.Total) {
	var changed totals
	m.mu.Lock()
	if s := m.core.Above(port, msg.Alias); s != nil {
		t := m.tree(s.Key)
		t.ReceiveTotal(relay.Out{Port: port, Alias: msg.Alias}, msg)
		if m.updateTree(t, s, &changed); t.Completed() {
			m.expedite(s.Key)
		}
	}
	m.mu.Unlock()
	changed.deliver()
}

// totals collects new totals under Mesh.mu, for delivery after it has been released.
type totals []total

type total struct {
	sum  []byte
	subs []*Subscription
}

func (all totals) deliver() {
	for _, t := range all {
		for _, sub := range t.subs {
			sub.summed(t.sum)
		}
	}
}

// updateTree sends a stream's neighbors what they lack, and adds the total to changed if it is new. The caller holds m.mu.
func (m *Mesh) updateTree(t *tree, s *relay.Stream, changed *totals) {
	if !t.Update(time.Now(), m.neighborsOf(s), m.sendAggregate) {
		return
	}
	if w := m.takers[s]; w != nil {
		*changed = append(*changed, total{t.Total(), w.subs})
	}
}

// neighborsOf returns the neighbors of a stream that have sent their hello. The result is valid until the next call. The caller holds m.mu.
func (m *Mesh) neighborsOf(s *relay.Stream) aggregate.Neighbors {
	add := func(to []aggregate.Neighbor, o relay.Out) []aggregate.Neighbor {
		if l := m.ports[o.Port]; l != nil && l.Greeted() {
			return append(to, aggregate.Neighbor{Out: o, Suspect: m.core.IsSuspect(o.Port)})
		}
		return to
	}
	n := aggregate.Neighbors{Origin: s.Key.Origin == m.cfg.Self.ID, Up: m.neighbors.Up[:0], Down: m.neighbors.Down[:0]}
	preferred, _ := s.Up()
	n.Up = add(n.Up, preferred)
	for o := range s.Ups() {
		if o != preferred {
			n.Up = add(n.Up, o)
		}
	}
	for _, o := range s.Outs() {
		n.Down = add(n.Down, o)
	}
	m.neighbors = n
	return n
}

// sendAggregate implements aggregate.Sender for the result of neighborsOf. The caller holds m.mu.
func (m *Mesh) sendAggregate(to relay.Out, msg wire.Message) bool {
	switch l := m.ports[to.Port]; msg := msg.(type) {
	case wire.Part:
		return l.Part(msg)
	case wire.Total:
		return l.Total(msg)
	default:
		panic("cascade: message is not part of an aggregate")
	}
}

// sumUp merges and forwards the parts of all streams periodically, and those of expedited streams at once.
func (m *Mesh) sumUp(ctx context.Context) error {
	if m.cfg.Sum == nil {
		return nil
	}
	tick := time.NewTicker(sumEvery)
	defer tick.Stop()
	for {
		var due <-chan time.Time // never, as long as there are no trees
		if m.hasTrees() {
			due = tick.C
		}
		select {
		case <-ctx.Done():
			return nil
		case <-m.planted:
		case <-m.urgent:
			m.sumTrees(m.expedited)
		case <-due:
			m.sumTrees(m.trees)
		}
	}
}

func (m *Mesh) hasTrees() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.trees) > 0
}

// sumTrees brings some trees up to date. It reads the map under m.mu, and merges the parts without it.
func (m *Mesh) sumTrees(trees map[relay.Key]*tree) {
	var changed totals
	batches := map[relay.Key]aggregate.Batch{}
	m.mu.Lock()
	for k, t := range trees {
		s := m.core.Find(k)
		if s == nil {
			m.retireTree(k, t)
			continue
		}
		t.left = time.Time{}
		m.updateTree(t, s, &changed)
		if b, ok := t.Batch(); ok {
			batches[k] = b
		}
	}
	clear(m.expedited)
	m.mu.Unlock()
	for k, b := range batches {
		sum := m.cfg.Sum(b.Parts)
		if len(sum) > NoteMax {
			sum = nil
		}
		m.mu.Lock()
		t := m.trees[k] // only this goroutine deletes trees
		t.Merged(b, sum)
		if s := m.core.Find(k); s != nil {
			m.updateTree(t, s, &changed)
		}
		m.mu.Unlock()
	}
	changed.deliver()
}

// retireTree keeps only the round of a stream that this node no longer carries, and deletes that after roundKept. The caller holds m.mu.
func (m *Mesh) retireTree(k relay.Key, t *tree) {
	if t.left.IsZero() {
		*t = tree{Tree: aggregate.New(t.Round()), left: time.Now()}
	} else if time.Since(t.left) > roundKept {
		delete(m.trees, k)
	}
}
