package control

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda"
	"rotunda/control/room"
)

const (
	// dueEvery is how often a node looks whether something is due in the rooms that it follows.
	dueEvery = 200 * time.Millisecond
	// dueLate and dueSpread are how much later than the room's home the other nodes act, so that usually one does: dueLate and
	// a part of dueSpread that differs from node to node.
	dueLate   = 500 * time.Millisecond
	dueSpread = 5 * time.Second
	// dueAgain is how long after a try a node tries again.
	dueAgain = time.Second
	// dueMax is how many rooms a node does this for at the same time.
	dueMax = 16
	// visitEvery is how often a node looks at a room that it does not follow, since perhaps nobody does, whether something is
	// due; earlier where it knows when something will be. visitsMax is how many it looks at every visitPause.
	visitEvery = 5 * time.Minute
	visitsMax  = 8
	visitPause = 10 * time.Second
)

// runDeadlines says Tick in the rooms that this node follows when something is due there, until ctx ends. The log lets one node
// be first; the others find nothing to do.
func (m *maintenance) runDeadlines(ctx context.Context, g *errgroup.Group) error {
	tick := time.NewTicker(dueEvery)
	defer tick.Stop()
	places := make(chan struct{}, dueMax)
	for {
		var look <-chan time.Time // never, as long as no room is followed
		if m.followers.follows() {
			look = tick.C
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-m.followers.followed:
			continue
		case <-look:
		}
		for _, id := range m.followers.due() {
			select {
			case places <- struct{}{}:
			default:
				continue // looked at again in a moment
			}
			g.Go(func() error {
				defer func() { <-places }()
				if _, err := m.c.Do(ctx, id, room.Actor{System: true}, room.Tick{}); err != nil && ctx.Err() == nil {
					m.cfg.Logger.Warn("what is due in a room is not done", "room", id, "error", err)
				}
				return nil
			})
		}
	}
}

func (fs *followers) follows() bool {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	return len(fs.rooms) > 0
}

// due lists the followed rooms in which it is this node's turn to say Tick, and remembers that it was.
func (fs *followers) due() []rotunda.RoomID {
	now := fs.cfg.Now()
	fs.mu.Lock()
	defer fs.mu.Unlock()
	if !fs.available {
		return nil
	}
	var out []rotunda.RoomID
	for id, f := range fs.rooms {
		at := f.deadline()
		if at.IsZero() || f.ticked.After(now.Add(-dueAgain)) {
			continue
		}
		if f.home() != fs.cfg.Node {
			at = at.Add(dueLate + fs.c.share(id, dueSpread))
		}
		if !now.Before(at) {
			f.ticked = now
			out = append(out, id)
		}
	}
	slices.Sort(out)
	return out
}

// deadline returns that of the newest state, or zero if there is none yet. It works each state's out once. The caller holds followers.mu.
func (f *follower) deadline() time.Time {
	if s, _ := f.current(); s != nil && s != f.dueIn {
		f.dueIn, f.dueAt = s, s.Deadline()
	}
	return f.dueAt
}

// home is that of the newest state; empty where there is none yet.
func (f *follower) home() rotunda.NodeID {
	if s, _ := f.current(); s != nil {
		return s.Home
	}
	return ""
}

// visit looks now and then at rooms that are not over and that this node does not follow, until ctx ends: whoever followed
// them may be dead, and a room must not stay without a host because nobody is left to notice.
func (m *maintenance) visit(ctx context.Context) error {
	next := map[rotunda.RoomID]time.Time{}
	return every(ctx, visitPause, func() {
		for _, id := range m.toVisit(next) {
			now := m.cfg.Now()
			next[id] = now.Add(visitEvery)
			s, err := m.c.Get(ctx, id) // and it is followed for a while, in which runDeadlines sees to it
			if err != nil {
				continue
			}
			if due := s.Deadline(); due.After(now) && due.Before(next[id]) {
				next[id] = due
			}
		}
	})
}

// toVisit chooses the rooms whose time has come longest ago. It forgets those that are over.
func (m *maintenance) toVisit(next map[rotunda.RoomID]time.Time) []rotunda.RoomID {
	now := m.cfg.Now()
	open := map[rotunda.RoomID]bool{}
	for _, s := range m.c.Rooms() {
		if s.State == room.Ended {
			continue
		}
		open[s.ID] = true
		if _, known := next[s.ID]; !known {
			next[s.ID] = now.Add(m.c.share(s.ID, visitEvery)) // the nodes begin at different rooms
		}
	}
	maps.DeleteFunc(next, func(id rotunda.RoomID, _ time.Time) bool { return !open[id] })
	var out []rotunda.RoomID
	m.followers.mu.Lock()
	for id, at := range next {
		if m.followers.rooms[id] == nil && !now.Before(at) && m.followers.available {
			out = append(out, id)
		}
	}
	m.followers.mu.Unlock()
	slices.SortFunc(out, func(a, b rotunda.RoomID) int { return cmp.Or(next[a].Compare(next[b]), cmp.Compare(a, b)) })
	return out[:min(len(out), visitsMax)]
}
