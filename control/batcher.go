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
	// batchInterval is the least time between two appends that hold nothing but the crowd's commands.
	batchInterval = 25 * time.Millisecond
	// crowdTimeout is how long a command of the crowd waits in line while the log keeps others: thousands may have come before it.
	crowdTimeout = 10 * time.Second
	// replyMargin is how long before the end of its time a command gets the log's answer, so that the caller hears that and not "unknown".
	replyMargin = 50 * time.Millisecond
)

// isCrowdCommand reports whether a command is one that hundreds of people give at once, when somebody says "any questions?".
func isCrowdCommand(cmd room.Command) bool {
	switch cmd.(type) {
	case room.Request, room.Withdraw:
		return true
	}
	return false
}

// pendingCommand is a command that waits to be kept.
type pendingCommand struct {
	ctx     context.Context // of the caller: who has left is not waited for, and it has the id of the request
	arrived time.Time
	actor   room.Actor
	cmd     room.Command
	crowd   bool               // see isCrowdCommand
	id      string             // the id of its events
	keyed   bool               // it came with a key (see WithKey), and may be in the log already
	result  chan commandResult // capacity 1

	// Whoever has taken it from the desk owns the rest.
	local   bool  // the room's home has not kept it, and this node writes it
	unsure  bool  // it was in an append of unknown outcome
	lastErr error // what kept it from being kept last time
}

// commandResult is what became of one.
type commandResult struct {
	state *room.State
	err   error
}

// batcher collects the commands for a room at this node. One goroutine writes them to the log, many in one append: of two that write at once one
// would find that the log has moved on, and of twenty nearly all. What hosts and operators decide goes first, and takes the crowd's along.
type batcher struct {
	priorityAdded chan struct{} // capacity 1, a token when a decision has come; never closed

	mu             sync.Mutex // guards the rest
	priority       []*pendingCommand
	crowd          []*pendingCommand
	busy           bool      // the goroutine runs
	next           time.Time // of the next append for the crowd alone, at the earliest
	lastAppend     time.Time // of the last append
	forwarding     bool      // the room's home has commands of the crowd; those who came later wait for its answer
	noForwardUntil time.Time // until then the room's home is not asked
}

// enqueue puts asks in line. Where start is true the caller starts the goroutine that writes.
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

// start reports whether somebody waits for whom nobody writes. The caller holds d.mu, and starts the goroutine.
func (d *batcher) start() bool {
	if d.busy || d.idle() {
		return false
	}
	d.busy = true
	return true
}

// idle reports whether there is nothing to write. The caller holds d.mu.
func (d *batcher) idle() bool { return len(d.priority) == 0 && (d.forwarding || len(d.crowd) == 0) }

// take waits until an append is due, and returns the asks for it, decisions first. It returns none when nobody waits; then the caller's
// goroutine ends.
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

// remove takes back what nobody has begun to keep, and reports whether it could.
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

// requeue returns asks to the head of their lines: there was no room for them, or the log did not keep them.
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

// takeAll takes everybody out of the lines.
func (d *batcher) takeAll() []*pendingCommand {
	d.mu.Lock()
	defer d.mu.Unlock()
	all := append(d.priority, d.crowd...)
	d.priority, d.crowd = nil, nil
	return all
}

// noteAppend notes that the log keeps what it is given.
func (d *batcher) noteAppend() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.lastAppend = time.Now()
}

// deadline is when the first of asks has to have its answer. The crowd waits on as long as the log keeps what others want.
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
