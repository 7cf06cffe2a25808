package control

import (
	"context"
	"slices"
	"sync"
	"time"

	"rotunda/control/eventlog"
	"rotunda/control/room"
)

const (
	// batchInterval is the minimum time between two appends that contain only crowd commands (raising or lowering a hand).
	batchInterval = 25 * time.Millisecond
	// crowdTimeout is how long a crowd command may wait while the log commits others. Thousands may be ahead of it.
	crowdTimeout = 10 * time.Second
	// replyMargin ends an append this long before the command's timeout, so that the caller gets the log's answer
	// instead of an unknown outcome.
	replyMargin = 50 * time.Millisecond
)

// isCrowdCommand reports whether hundreds of listeners may send cmd at once: raising or lowering a hand.
func isCrowdCommand(cmd room.Command) bool {
	switch cmd.(type) {
	case room.Request, room.Withdraw:
		return true
	}
	return false
}

// pendingCommand is a command waiting to be committed.
type pendingCommand struct {
	ctx     context.Context // the caller's context; cancels the command and carries the request ID
	arrived time.Time
	actor   room.Actor
	cmd     room.Command
	crowd   bool               // see isCrowdCommand
	id      string             // prefix of its event IDs
	keyed   bool               // has an idempotency key (see WithKey), so it may already be in the log
	result  chan commandResult // capacity 1

	// The goroutine that took the command from the batcher owns the remaining fields.
	local   bool  // forwarding was tried, so this node writes it
	unsure  bool  // it was in an append of unknown outcome
	lastErr error // error of the last attempt
}

// commandResult is the outcome of a pendingCommand.
type commandResult struct {
	state *room.State
	err   error
}

// batcher queues a room's commands on this node. One goroutine writes them, many per append, because concurrent appends
// to one room conflict. All other commands have priority over crowd commands, which join their batch.
type batcher struct {
	priorityAdded chan struct{} // capacity 1; signals a new priority command; never closed

	mu             sync.Mutex // guards the rest
	priority       []*pendingCommand
	crowd          []*pendingCommand
	busy           bool      // the writing goroutine is running
	next           time.Time // earliest time of the next crowd-only append
	lastAppend     time.Time // time of the last append
	forwarding     bool      // a forwarded request is in flight; later crowd commands wait for it
	noForwardUntil time.Time // nothing is forwarded before this time
}

// enqueue adds commands to the queues. If start is true, the caller must start the writing goroutine.
func (d *batcher) enqueue(asks ...*pendingCommand) (start bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, w := range asks {
		if w.crowd {
			d.crowd = append(d.crowd, w)
		} else {
			d.priority = append(d.priority, w)
			nudge(d.priorityAdded)
		}
	}
	return d.start()
}

// start marks the batcher busy and returns true if it has work and no writing goroutine. The caller holds d.mu and must
// then start the goroutine.
func (d *batcher) start() bool {
	if d.busy || d.idle() {
		return false
	}
	d.busy = true
	return true
}

// idle reports whether there is nothing to write. The caller holds d.mu.
func (d *batcher) idle() bool { return len(d.priority) == 0 && (d.forwarding || len(d.crowd) == 0) }

// take waits until an append is due and returns its commands, priority commands first. If there is nothing to write it
// returns nil, and the writing goroutine must exit.
func (d *batcher) take() []*pendingCommand {
	for {
		d.mu.Lock()
		if d.idle() {
			d.busy = false
			d.mu.Unlock()
			return nil
		}
		wait := time.Until(d.next)
		if len(d.priority) > 0 || wait <= 0 || len(d.crowd) >= eventlog.BatchMax {
			break
		}
		d.mu.Unlock()
		select {
		case <-time.After(wait):
		case <-d.priorityAdded:
		}
	}
	defer d.mu.Unlock()
	asks := d.priority
	d.priority = nil
	if !d.forwarding {
		n := min(len(d.crowd), forwardMaxCommands)
		asks = append(asks, d.crowd[:n]...)
		d.crowd = d.crowd[n:]
	}
	return asks
}

// remove removes w from its queue and reports whether it was still queued.
func (d *batcher) remove(w *pendingCommand) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	line := &d.priority
	if w.crowd {
		line = &d.crowd
	}
	i := slices.Index(*line, w)
	if i < 0 {
		return false
	}
	*line = append((*line)[:i:i], (*line)[i+1:]...)
	return true
}

// requeue puts commands that did not fit or were not committed back at the front of their queues.
func (d *batcher) requeue(asks []*pendingCommand) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.next = time.Now().Add(batchInterval)
	var deciding, crowd []*pendingCommand
	for _, w := range asks {
		if w.crowd {
			crowd = append(crowd, w)
		} else {
			deciding = append(deciding, w)
		}
	}
	d.priority, d.crowd = append(deciding, d.priority...), append(crowd, d.crowd...)
}

// takeAll empties both queues and returns their commands.
func (d *batcher) takeAll() []*pendingCommand {
	d.mu.Lock()
	defer d.mu.Unlock()
	all := append(d.priority, d.crowd...)
	d.priority, d.crowd = nil, nil
	return all
}

// noteAppend records a successful append.
func (d *batcher) noteAppend() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.lastAppend = time.Now()
}

// deadline returns the earliest deadline of the commands. Each successful append extends that of crowd commands.
func (d *batcher) deadline(asks ...*pendingCommand) (first time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, w := range asks {
		at := w.arrived
		if w.crowd && d.lastAppend.After(at) {
			at = d.lastAppend
		}
		if at = at.Add(commandMax - replyMargin); first.IsZero() || at.Before(first) {
			first = at
		}
	}
	return first
}
