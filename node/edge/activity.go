package edge

import (
	"context"
	"sync"
	"time"

	"rotunda/internal/wait"
)

const (
	// idleAfter is the time after its last request at which an edge without rooms is idle.
	idleAfter = 30 * time.Second
	// After an idle uplink has failed, requests look for a new connection every failoverPoll, for at most failoverWait.
	failoverPoll, failoverWait = 20 * time.Millisecond, 1500 * time.Millisecond
)

// activity records whether a connection is monitored. One that is not may have failed unnoticed, and is checked before it is used.
type activity struct {
	wake chan struct{} // capacity 1; makes Uplink.monitor begin

	mu        sync.Mutex // guards the rest
	monitored bool
	check     chan struct{} // closed when the check in progress ends; nil if there is none
}

// start begins the monitoring, with a check if check is set. It returns the channel of the check in progress, or nil.
func (a *activity) start(check bool) <-chan struct{} {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.monitored {
		if a.monitored = true; check {
			a.check = make(chan struct{})
		}
		a.wake <- struct{}{} // the monitor took the previous signal before it called rest
	}
	return a.check
}

func (a *activity) checking() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.check != nil
}

// close releases the waiting requests, and prevents further checks.
func (a *activity) close() {
	a.start(false)
	a.endCheck()
}

// endCheck releases the requests that wait for a check.
func (a *activity) endCheck() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.check != nil {
		close(a.check)
		a.check = nil
	}
}

// rest ends the monitoring unless busy reports true. A concurrent request either makes busy true or starts the monitoring again.
func (a *activity) rest(busy func() bool) (resting bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.monitored = busy()
	return !a.monitored
}

// requested reports whether a request is in progress or has recently used the uplink.
func (u *Uplink) requested() bool {
	last := u.usedAt.Load()
	return u.proxying.Load() > 0 || last != nil && time.Since(*last) < idleAfter
}

// busy reports whether the edge depends on its core node, and so must detect a failure quickly.
func (u *Uplink) busy() bool { return u.requested() || u.log.hasRooms() }

// acquire makes the edge busy, and returns the connection for a request, or nil. If the edge was idle, acquire first checks the
// connection, and waits for another one if the check fails.
func (u *Uplink) acquire(ctx context.Context) *connection {
	u.usedAt.Store(new(time.Now()))
	if c := u.current.Load(); c != nil {
		if check := c.activity.start(true); check != nil {
			select {
			case <-check:
			case <-ctx.Done():
			}
		}
	}
	for u.failingOver() && wait.Sleep(ctx, failoverPoll) {
	}
	return u.current.Load()
}

func (u *Uplink) failingOver() bool {
	failed := u.idleFailedAt.Load()
	return failed != nil && time.Since(*failed) < failoverWait
}
