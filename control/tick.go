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
	"rotunda/internal/wait"
)

const (
	// dueEvery is how often the deadlines of followed rooms are checked.
	dueEvery = 200 * time.Millisecond
	// Nodes other than the home wait dueLate plus a jitter of up to dueSpread, so that usually only one node acts.
	dueLate   = 500 * time.Millisecond
	dueSpread = 5 * time.Second
	// dueAgain is how long after a try a node tries again.
	dueAgain = time.Second
	// stepMin is the least difference between a room's clock and the mesh's that the delay of an event does not explain.
	stepMin = 3 * time.Second
	// For stepWait after a step, only a node that saw a live room's deadline being set acts on it.
	stepWait = time.Minute
	// dueMax limits concurrent Tick commands.
	dueMax = 16
	// visitEvery is how often a node checks the deadline of a room that it does not follow, or sooner if it knows the
	// deadline. It checks up to visitsMax rooms every visitPause.
	visitEvery = 5 * time.Minute
	visitsMax  = 8
	visitPause = 10 * time.Second
)

// runDeadlines sends Tick to followed rooms whose deadline has passed, until ctx ends. If several nodes do, only the
// first has an effect.
func (m *maintenance) runDeadlines(ctx context.Context, g *errgroup.Group) error {
	tick := time.NewTicker(dueEvery)
	defer tick.Stop()
	places := make(chan struct{}, dueMax)
	m.followers.mu.Lock()
	m.followers.noteStep(m.cfg.Now())
	m.followers.mu.Unlock()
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
		for _, due := range m.followers.due() {
			if !wait.TrySend(places, struct{}{}) {
				continue // looked at again in a moment
			}
			g.Go(func() error {
				defer func() { <-places }()
				if _, err := m.c.Do(ctx, due.room, room.Actor{System: true}, due.tick); err != nil && ctx.Err() == nil {
					m.cfg.Logger.Warn("failed to process room deadline", "room", due.room, "error", err)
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

// clockAnchor ties a time of day to this node's monotonic clock.
type clockAnchor struct{ logged, applied time.Time }

// read returns the time by the anchored clock, and whether the mesh's time, now, has stepped away from it.
func (a clockAnchor) read(now time.Time) (at time.Time, stepped bool) {
	if at = a.logged.Round(0).Add(time.Since(a.applied)); now.Sub(at).Abs() < stepMin {
		return now, false
	}
	return at, true
}

// noteStep notices a step of the mesh's time. The caller holds fs.mu.
func (fs *followers) noteStep(now time.Time) {
	if _, stepped := fs.clock.read(now); stepped && !fs.clock.applied.IsZero() {
		fs.stepped = time.Now()
	}
	fs.clock = clockAnchor{now, time.Now()}
}

// timeOfDeadline returns the time by the clock that set the deadline of a live room, and whether the mesh's time has stepped since.
// It returns the zero time if a recent step makes that unknown. The caller holds fs.mu.
func (fs *followers) timeOfDeadline(f *follower, now time.Time) (at time.Time, stepped bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case f.state.Phase != room.Live:
	case !f.anchor.applied.IsZero():
		return f.anchor.read(now)
	case !fs.stepped.IsZero() && time.Since(fs.stepped) < stepWait:
		return time.Time{}, true
	}
	return now, false
}

type dueRoom struct {
	room rotunda.RoomID
	tick room.Tick
}

// due returns the followed rooms that this node should tick now, and records the attempt.
func (fs *followers) due() []dueRoom {
	if fs.cfg.ClockKnown != nil && !fs.cfg.ClockKnown() {
		return nil
	}
	now, leap := fs.cfg.Now(), time.Duration(0)
	if fs.cfg.Expiry != nil {
		leap = fs.cfg.Expiry.Leap()
	}
	fs.mu.Lock()
	defer fs.mu.Unlock()
	if fs.noteStep(now); !fs.available {
		return nil
	}
	var out []dueRoom
	for id, f := range fs.rooms {
		at := f.deadline()
		if at.IsZero() || time.Since(f.ticked) < dueAgain {
			continue
		}
		if f.dueIn.Missed(now) && !f.dueIn.Missed(now.Add(-leap)) { // a leap of the clock must not cancel scheduled rooms
			continue
		}
		if f.home() != fs.cfg.Node {
			if fs.c.onEdge() {
				continue
			}
			at = at.Add(dueLate + fs.c.share(id, dueSpread))
		}
		if now, stepped := fs.timeOfDeadline(f, now); !now.Before(at) {
			due := dueRoom{room: id}
			if stepped {
				due.tick.Due = f.dueAt
			}
			f.ticked, out = time.Now(), append(out, due)
		}
	}
	slices.SortFunc(out, func(a, b dueRoom) int { return cmp.Compare(a.room, b.room) })
	return out
}

// deadline returns the current state's deadline, computed once per state, or zero before loading. The caller holds
// followers.mu.
func (f *follower) deadline() time.Time {
	if s, _ := f.current(); s != nil && s != f.dueIn {
		f.dueIn, f.dueAt = s, s.Deadline()
	}
	return f.dueAt
}

// home returns the room's home, or "" before loading.
func (f *follower) home() rotunda.NodeID {
	if s, _ := f.current(); s != nil {
		return s.Home
	}
	return ""
}

// visit periodically loads open rooms that this node does not follow, until ctx ends. Their deadlines, such as host
// succession, must run even if every node that followed them has failed.
func (m *maintenance) visit(ctx context.Context) error {
	next := map[rotunda.RoomID]time.Time{}
	return wait.Every(ctx, visitPause, func() {
		for _, id := range m.toVisit(next) {
			now := m.cfg.Now()
			next[id] = now.Add(visitEvery)
			s, err := m.c.Get(ctx, id) // it stays followed for a while, so runDeadlines handles it
			if err != nil {
				continue
			}
			if due := s.Deadline(); due.After(now) && due.Before(next[id]) {
				next[id] = due
			}
		}
	})
}

// toVisit returns the most overdue rooms, and removes ended rooms from next.
func (m *maintenance) toVisit(next map[rotunda.RoomID]time.Time) []rotunda.RoomID {
	now := m.cfg.Now()
	open := map[rotunda.RoomID]bool{}
	for _, s := range m.c.Directory.Rooms() {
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
