package edge

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"rotunda"
	"rotunda/cascade/link"
	"rotunda/internal/backoff"
)

const (
	// The pause between failed attempts grows from retryMin up to retryPerMember for each member, and at most to twice reconsiderEvery.
	retryMin, retryPerMember = 100 * time.Millisecond, 50 * time.Millisecond
	// A core node that has failed is the last choice for avoidFor.
	avoidFor = 30 * time.Second
	// reconsiderEvery is how often an edge looks for a better core node.
	reconsiderEvery = 2 * time.Second
)

// patience is how long a core node may be silent during successive attempts.
var patience = backoff.Policy{Min: 2 * time.Second, Max: link.PatienceMax / 2}

var (
	errOverdue   = errors.New("the core node has stopped responding")
	errReplaced  = errors.New("another connection is better")
	errNotMember = errors.New("the core node is no longer a member")
)

// failover is the state of Run. It closes a connection only when another one works, so a core node that is merely slow keeps its edges.
type failover struct {
	*Uplink
	to        Receivers
	active    *connection // its feed is applied; it is also current unless it is overdue. May be nil
	candidate *connection // is being established; may be nil
	failures  int         // since a connection last proved stable
	next      *time.Timer // schedules the next call of step
	release   func()      // closes switched
	warned    map[rotunda.NodeID]bool
}

// Run keeps the uplink connected until ctx ends.
func (u *Uplink) Run(ctx context.Context, to Receivers) error {
	u.visits.setConnected(to.Connected)
	defer u.tasks.Wait()
	defer u.current.Store(nil)
	u.tasks.Go(func() { u.renewTickets(ctx) })
	f := &failover{Uplink: u, to: to, next: time.NewTimer(0), release: func() {}, warned: map[rotunda.NodeID]bool{}}
	defer f.next.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-f.next.C:
			f.step(ctx)
		case e := <-u.events:
			if ctx.Err() == nil && (e.from == f.active || e.from == f.candidate) {
				f.handle(e)
			}
		}
	}
}

// step dials the best core node if none responds, and a better one if there is one.
func (f *failover) step(ctx context.Context) {
	if f.next.Reset(reconsiderEvery); f.candidate != nil {
		return
	}
	members, c := f.mesh.Members(), f.current.Load()
	if c == nil {
		if core, ok := f.best(members); ok {
			f.candidate = f.dial(ctx, core, patience.Step(f.failures+1))
		} else {
			f.failures = 0
			f.next.Reset(retryMin)
		}
		return
	}
	f.failures = 0
	f.visits.prune()
	i := slices.IndexFunc(members, func(m rotunda.Member) bool { return m.ID == c.core.ID })
	if i < 0 {
		c.stop(errNotMember)
		return
	}
	c.latest.Store(new(members[i]))
	if core, ok := f.better(members, members[i], c.link.RoundTrip(), f.proxying.Load() == 0 && !f.log.hasRooms()); ok {
		f.candidate = f.dial(ctx, core, patience.Min)
	}
}

// handle processes an event of the active connection or the candidate.
func (f *failover) handle(e event) {
	switch c := e.from; {
	case e.err != nil:
		if f.recordFailure(c, e.err); c == f.candidate {
			f.candidate = nil
		} else {
			f.suspend()
			f.active = nil
		}
		f.failures++
		retry := backoff.Policy{Min: retryMin, Max: min(time.Duration(len(f.mesh.Members()))*retryPerMember, 2*reconsiderEvery)}
		if f.current.Load() == nil {
			f.next.Reset(retry.Delay(f.failures, rand.Float64()))
		}
	case c == f.candidate:
		f.promote(*e.update)
	case e.update != nil:
		f.apply(*e.update, false, f.to)
	case e.overdue:
		f.failed[c.core.ID] = time.Now()
		f.suspend()
		f.next.Reset(rand.N(retryMin))
	default:
		if delete(f.failed, c.core.ID); f.candidate != nil {
			f.candidate.stop(errReplaced)
			f.candidate = nil
		}
		f.current.Store(c)
		f.release()
	}
}

// suspend makes requests wait for a core node that responds.
func (f *failover) suspend() {
	if f.current.Load() == nil {
		return
	}
	switched := make(chan struct{})
	f.release = sync.OnceFunc(func() { close(switched) })
	time.AfterFunc(switchWait, f.release)
	f.switched.Store(&switched)
	f.current.Store(nil)
}

// promote makes the candidate the active connection.
func (f *failover) promote(first update) {
	if old := f.active; f.current.Load() != nil {
		time.AfterFunc(callTimeout, func() { old.stop(errReplaced) }) // its requests have time to finish
	} else if old != nil {
		f.recordFailure(old, errOverdue)
		old.stop(errOverdue)
	}
	c := f.candidate
	f.active, f.candidate = c, nil
	f.current.Store(c)
	f.apply(first, true, f.to)
	f.release()
	f.next.Reset(reconsiderEvery)
	delete(f.warned, c.core.ID)
	f.logger.Info("connected to a core node", "peer", c.core.ID, "region", c.core.Region)
}

// recordFailure makes a core node the last choice for a while.
func (f *failover) recordFailure(c *connection, err error) {
	id := c.core.ID
	switch {
	case errors.Is(err, link.ErrBusy), errors.Is(err, errStarting):
		if time.Since(f.failed[id]) > avoidFor {
			f.logger.Info("a core node accepts no edge at the moment", "peer", id, "reason", err)
		}
	case !f.warned[id]:
		f.warned[id] = true
		f.logger.Warn("cannot use a core node", "peer", id, "error", err)
	}
	f.failed[id] = time.Now()
}
