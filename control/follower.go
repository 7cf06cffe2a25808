package control

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/room"
)

// retryWait is how long to wait before asking a log again that did not answer.
const retryWait = 100 * time.Millisecond

// follower keeps one room up to date for everybody on this node who has to do with it.
type follower struct {
	id     rotunda.RoomID
	loaded chan struct{} // closed by Control.follow: state is there, or err says why not
	gone   bell          // rung when the room is followed no longer

	// guarded by Control.mu
	users     int
	idleSince time.Time
	reads     bool        // Control.follow runs, or is about to
	missed    bool        // the log may have more than it has read
	read      time.Time   // when it was done last
	ticked    time.Time   // when this node last did what was due
	dueIn     *room.State // the state whose deadline is dueAt
	dueAt     time.Time
	audited   time.Time          // when this node last compared the log with its copy
	ctx       context.Context    // of what is done for it; nil before Run has begun with it
	cancel    context.CancelFunc // of ctx

	control *Control
	desk    desk
	logs    int // witness.met when it was loaded

	mu      sync.Mutex // guards the rest
	opened             // as the room is now; zero before it is loaded
	err     error      // final, where loading failed
	held    time.Time  // until then the log is not folded
	recent  []Change   // the latest changes, the last one leads to state
	changed bell       // rung and replaced with every change
}

// bell rings once. Whoever waits for that has a channel, or is called: context.AfterFunc needs no goroutine until then.
type bell struct {
	context.Context
	ring context.CancelFunc
}

func newBell() bell {
	ctx, ring := context.WithCancel(context.Background())
	return bell{ctx, ring}
}

// current is the newest state and its position in the log.
func (f *follower) current() (*room.State, eventlog.Position) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.state, f.tail.At
}

// adopt takes entries that may be known already. It ends at the first that does not continue what is known.
func (f *follower) adopt(entries []eventlog.Entry) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	changed := false
	defer func() {
		if changed {
			f.tell()
		}
	}()
	for _, e := range entries {
		if e.Seq <= f.tail.At.Seq {
			continue
		}
		event, err := f.take(f.control, e)
		if err != nil {
			return err
		}
		change := step(f.state, event)
		f.state, f.lender, changed = change.State, "", true
		f.recent = append(f.recent[f.old():], change) // readers hold slices, and never look behind their end
		if event.Type == room.EventErased {           // nobody is told what was before
			f.recent = []Change{{State: change.State}}
		}
	}
	return nil
}

// old is how many of the recent changes are kept no longer. The caller holds f.mu.
func (f *follower) old() (n int) {
	soon := f.control.cfg.Now().Add(-recentFor)
	for n < len(f.recent) && len(f.recent)-n >= recentMax && (len(f.recent)-n >= recentMost || f.recent[n].Event.At.Before(soon)) {
		n++
	}
	return n
}

// tell says that there is something new. The caller holds f.mu.
func (f *follower) tell() {
	if f.lender == "" { // this node vouches for what it has from the log
		f.control.witness.note(f.id, f.tail.At)
	}
	f.changed.ring()
	f.changed = newBell()
}

// jump goes to what was read anew, where that is ahead. Whoever follows gets a snapshot.
func (f *follower) jump(o opened) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if o.tail.At.Seq <= f.tail.At.Seq && f.state != nil {
		return
	}
	f.opened, f.recent = o, nil
	f.tell()
}

// step is the change that e makes of s.
func step(s *room.State, e room.Event) Change {
	next := s.Clone()
	next.Apply(e)
	return Change{State: next, Event: e, Before: s}
}

// since returns the changes after seq that are known; gap says that older ones than those kept are missing. more rings with
// the next change.
func (f *follower) since(seq uint64) (changes []Change, gap bool, more bell) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if seq >= f.state.Seq {
		return nil, false, f.changed
	}
	missing := f.state.Seq - seq
	if missing > uint64(len(f.recent)) {
		return nil, true, f.changed
	}
	return f.recent[uint64(len(f.recent))-missing:], false, f.changed
}

// acquire returns the follower of a room, loaded. The caller releases it.
func (c *Control) acquire(ctx context.Context, id rotunda.RoomID) (*follower, error) {
	if err := id.Valid(); err != nil {
		return nil, fmt.Errorf("%w: %v", ErrUnknownRoom, err)
	}
	c.mu.Lock()
	f := c.rooms[id]
	if f == nil {
		f = &follower{id: id, control: c, loaded: make(chan struct{}), gone: newBell(), changed: newBell()}
		f.desk.came = make(chan struct{}, 1)
		c.rooms[id] = f
		nudge(c.followed)
		c.readOn(f)
	}
	f.users++
	c.mu.Unlock()

	select {
	case <-f.loaded:
	case <-ctx.Done():
		c.release(f)
		return nil, fmt.Errorf("room %s: %w: %w", id, ErrUnavailable, ctx.Err())
	}
	f.mu.Lock()
	err := f.err
	f.mu.Unlock()
	if err != nil {
		c.release(f)
		return nil, err
	}
	return f, nil
}

// work runs fn beside the caller, who uses the follower. Run ends after it.
func (c *Control) work(f *follower, fn func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ended {
		return
	}
	f.users++
	c.working.Go(func() {
		defer c.release(f)
		fn()
	})
}

// release gives a follower back.
func (c *Control) release(f *follower) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if f.users--; f.users > 0 {
		return
	}
	f.idleSince = time.Now()
	select {
	case <-f.loaded:
	default:
		c.drop(f) // nobody waits for it any more
	}
}

// readOn has Run read what the log has of a room. The caller holds c.mu.
func (c *Control) readOn(f *follower) {
	f.missed = true
	if !f.reads {
		f.reads = true
		c.pending = append(c.pending, f)
		nudge(c.wake)
	}
}

// drop ends a follower. The caller holds c.mu.
func (c *Control) drop(f *follower) {
	f.gone.ring()
	if c.rooms[f.id] == f {
		delete(c.rooms, f.id)
	}
	if f.cancel != nil {
		f.cancel()
	}
	c.pending = slices.DeleteFunc(c.pending, func(p *follower) bool { return p == f })
}

// supervise has the log read for the followers that want it, and ends those that nobody has used for a while.
func (c *Control) supervise(ctx context.Context, g *errgroup.Group) error {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			c.mu.Lock()
			defer c.mu.Unlock()
			for _, f := range c.rooms {
				c.drop(f)
			}
			return ctx.Err()
		case <-tick.C:
			c.sweep(time.Now())
			c.check(time.Now())
			if f := c.toAudit(time.Now()); f != nil {
				g.Go(func() error {
					c.audit(ctx, f)
					return nil
				})
			}
		case <-c.wake:
			for _, f := range c.takePending(ctx) {
				g.Go(func() error {
					c.follow(f.ctx, f)
					return nil
				})
			}
		}
	}
}

func (c *Control) takePending(ctx context.Context) []*follower {
	c.mu.Lock()
	defer c.mu.Unlock()
	out := c.pending
	for _, f := range out {
		if f.ctx == nil {
			f.ctx, f.cancel = context.WithCancel(ctx)
		}
	}
	c.pending = nil
	return out
}

// check has rooms read that were not for a while, see eventlog.CheckEvery: of many a part each second.
func (c *Control) check(now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.available {
		return
	}
	most := len(c.rooms)/int(eventlog.CheckEvery/time.Second) + 1
	for _, f := range c.rooms {
		if most > 0 && !f.reads && now.Sub(f.read) >= eventlog.CheckEvery {
			c.readOn(f)
			most--
		}
	}
}

// sweep ends idle followers. While the log is away it keeps them: their state is the last there is.
func (c *Control) sweep(now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.available {
		return
	}
	idle := 0
	for _, f := range c.rooms {
		if f.users > 0 {
			continue
		}
		if idle++; idle > idleRoomsMax || now.Sub(f.idleSince) > idleMax {
			c.drop(f)
		}
	}
}

// forget takes a follower that ends out of the table.
func (c *Control) forget(f *follower) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.drop(f)
}
