package audience

import (
	"bytes"
	"context"
	"slices"
	"sync"
	"time"

	"rotunda"
	"rotunda/cascade"
	"rotunda/control/room"
	"rotunda/internal/rendezvous"
	"rotunda/node/rooms/presence"
)

// rootCheckEvery is how often a node checks that the root of a scheduled room's presence tree is still the right one.
const rootCheckEvery = 2 * time.Second

// tree is this node's place in the distribution tree of the track rotunda.Presence, along which nodes exchange aggregates and
// queries. That is the same tree as the program's, but it carries no frames and does not make the home start mixing.
type tree struct {
	nextCheck time.Time // when to next check the root of a scheduled room; owned by Tick

	mu         sync.Mutex // guards what follows
	origin     rotunda.NodeID
	sub        *cascade.Subscription
	pub        *cascade.Publication
	lastReport []byte // the last summary sent through sub
	closed     bool
}

// UpdateRoot joins, moves or leaves the tree, as the room's state requires. Call it after SetState.
func (a *Room) UpdateRoot() {
	t := &a.tree
	t.mu.Lock()
	defer t.mu.Unlock()
	origin := a.root(a.state.Load())
	if t.closed || origin == t.origin {
		return
	}
	t.leave()
	if t.origin = origin; origin == "" {
		return
	}
	stream := rotunda.StreamID{Room: a.id, Track: rotunda.Presence}
	var err error
	if origin == a.cfg.Node {
		if t.pub, err = a.cfg.Mesh.Publish(stream); err != nil {
			a.cfg.Logger.Error("cannot publish the room's presence stream", "room", a.id, "error", err)
		}
	}
	if t.sub, err = a.cfg.Mesh.Subscribe(stream, origin, func(*rotunda.Frame) {}); err != nil {
		a.cfg.Logger.Error("cannot subscribe to the room's presence stream", "room", a.id, "error", err)
		return
	}
	a.dirty.Store(true)
	t.sub.OnSum(a.receive)
	t.sub.OnAsk(a.answer)
}

// Close leaves the tree permanently. A concurrent or later Tick or UpdateRoot does not join it again.
func (a *Room) Close() {
	a.tree.mu.Lock()
	defer a.tree.mu.Unlock()
	a.tree.closed = true
	a.tree.leave()
}

// leave closes the subscription and the publication. The caller holds t.mu.
func (t *tree) leave() {
	if t.sub != nil {
		t.sub.Close()
	}
	if t.pub != nil {
		t.pub.Close()
	}
	t.origin, t.sub, t.pub, t.lastReport = "", nil, nil, nil
}

// report sends this node's part of the aggregate, unless it is unchanged.
func (t *tree) report(part []byte) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.sub != nil && !bytes.Equal(part, t.lastReport) {
		t.lastReport = part
		t.sub.Report(part)
	}
}

// current returns the root and the subscription, which are zero outside the tree.
func (t *tree) current() (rotunda.NodeID, *cascade.Subscription) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.origin, t.sub
}

// root returns the node that sums the room's presence, or "" if there is none. That is the room's home. The log
// does not replace the dead home of a scheduled room, so all nodes then choose the same core node instead. The root
// does not have to serve the room.
func (a *Room) root(state *room.State) rotunda.NodeID {
	switch state.Phase {
	case room.Live:
		return state.Home
	case room.Ended:
		return ""
	}
	var up []rotunda.NodeID
	for _, m := range state.Fence.Within(a.cfg.Mesh.Cores()) {
		if m.State.Up() {
			up = append(up, m.ID)
		}
	}
	if len(up) == 0 || slices.Contains(up, state.Home) {
		return state.Home
	}
	rendezvous.Sort(a.id, up)
	return up[0]
}

// reviewRoot moves a scheduled room's presence tree after its root has failed or returned.
func (a *Room) reviewRoot(now time.Time) {
	if now.Before(a.tree.nextCheck) {
		return
	}
	a.tree.nextCheck = now.Add(rootCheckEvery)
	if a.state.Load().Phase == room.Scheduled {
		a.UpdateRoot()
	}
}

// Query sends a query to all nodes that serve the room. complete is false if some did not answer.
func (a *Room) Query(ctx context.Context, question []byte) (answer []byte, complete bool) {
	_, sub := a.tree.current()
	if sub == nil || a.state.Load().Phase != room.Live {
		return nil, false // the tree of a scheduled room only counts the users who wait
	}
	return sub.Ask(ctx, question)
}

// MergeAggregates merges a room's presence aggregates as they travel up the tree.
func MergeAggregates(parts [][]byte) []byte {
	var sums []presence.Summary
	for _, p := range parts {
		// A malformed part is skipped, so the total lacks only the counts from that part.
		if s, err := presence.Decode(p); err == nil {
			sums = append(sums, s)
		}
	}
	return presence.Merge(sums...).Encode()
}

// JoinAnswers merges several answers to a query of this package.
func JoinAnswers(question []byte, parts [][]byte) (answer []byte, ok bool) {
	if len(question) > 0 && question[0] == presence.TallyKind {
		return presence.JoinTallies(parts)
	}
	if len(question) > 0 && question[0] == presence.WaitsKind {
		return presence.JoinWaits(parts)
	}
	return presence.Join(question, parts)
}
