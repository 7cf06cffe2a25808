package control

import (
	"context"
	"slices"
	"sync"
	"time"

	"rotunda/control/eventlog"
	"rotunda/control/room"
	"rotunda/internal/wait"
)

const (
	// batchInterval is the minimum time between two appends that contain only crowd commands (raising or lowering a hand).
	batchInterval = 25 * time.Millisecond
	// crowdTimeout is how long a crowd command may wait in the queue while other commands are being committed. Thousands
	// of commands may be ahead of it.
	crowdTimeout = 10 * time.Second
	// replyMargin is how long before a command's timeout the writer cancels the command's append. The margin leaves
	// time to return the log's error to the caller, who would otherwise time out with an unknown outcome.
	replyMargin = 50 * time.Millisecond
)

// isCrowdCommand reports whether hundreds of listeners may send cmd at once: raising or lowering a hand, or entering with a link.
func isCrowdCommand(cmd room.Command) bool {
	switch cmd.(type) {
	case room.Request, room.Withdraw, room.Enter:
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
	id      string             // prefix of the IDs of the command's events
	keyed   bool               // has an idempotency key (see WithKey), so it may already be in the log
	result  chan commandResult // capacity 1

	// The goroutine that took the command from the batcher owns the remaining fields.
	local          bool  // forwarding was already tried, so this node commits the command
	outcomeUnknown bool  // the command was part of an append whose outcome is unknown
	lastErr        error // error of the last attempt
}

// commandResult is the outcome of a pendingCommand.
type commandResult struct {
	state *room.State
	err   error
}

// batcher queues a room's commands on this node. A single goroutine writes them, many per append, because concurrent
// appends to one room conflict. Crowd commands (see isCrowdCommand) have low priority: they wait for batchInterval, or
// are added to the next batch of priority commands.
type batcher struct {
	priorityAdded chan struct{} // capacity 1; signals a new priority command; never closed

	mu             sync.Mutex // guards the fields below
	priority       []*pendingCommand
	crowd          []*pendingCommand
	busy           bool      // the writing goroutine is running
	next           time.Time // earliest time of the next crowd-only append
	lastAppend     time.Time // time of the last append
	forwarding     bool      // a forwarded request is in flight; later crowd commands wait for it
	noForwardUntil time.Time // nothing is forwarded before this time
}

// enqueue adds commands to the queues. If start is true, the caller must start the writing goroutine.
func (b *batcher) enqueue(cmds ...*pendingCommand) (start bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, p := range cmds {
		if p.crowd {
			b.crowd = append(b.crowd, p)
		} else {
			b.priority = append(b.priority, p)
			wait.Notify(b.priorityAdded)
		}
	}
	return b.start()
}

// start reports whether the caller must start the writing goroutine, which is the case if commands are ready and the
// goroutine is not running. If so, start marks the batcher as busy. The caller holds b.mu.
func (b *batcher) start() bool {
	if b.busy || b.idle() {
		return false
	}
	b.busy = true
	return true
}

// idle reports whether there is nothing to write. The caller holds b.mu.
func (b *batcher) idle() bool { return len(b.priority) == 0 && (b.forwarding || len(b.crowd) == 0) }

// take waits until an append is due and returns its commands, priority commands first. If there is nothing to write it
// returns nil, and the writing goroutine must exit.
func (b *batcher) take() []*pendingCommand {
	for {
		b.mu.Lock()
		if b.idle() {
			b.busy = false
			b.mu.Unlock()
			return nil
		}
		wait := time.Until(b.next)
		if len(b.priority) > 0 || wait <= 0 || len(b.crowd) >= eventlog.BatchMax {
			break
		}
		b.mu.Unlock()
		select {
		case <-time.After(wait):
		case <-b.priorityAdded:
		}
	}
	defer b.mu.Unlock()
	cmds := b.priority
	b.priority = nil
	if !b.forwarding {
		n := min(len(b.crowd), forwardMaxCommands)
		cmds = append(cmds, b.crowd[:n]...)
		b.crowd = b.crowd[n:]
	}
	return cmds
}

// remove removes p from its queue and reports whether it was still queued.
func (b *batcher) remove(p *pendingCommand) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	queue := &b.priority
	if p.crowd {
		queue = &b.crowd
	}
	i := slices.Index(*queue, p)
	if i < 0 {
		return false
	}
	*queue = append((*queue)[:i:i], (*queue)[i+1:]...)
	return true
}

// requeue puts commands that did not fit or were not committed back at the front of their queues.
func (b *batcher) requeue(cmds []*pendingCommand) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.next = time.Now().Add(batchInterval)
	var priority, crowd []*pendingCommand
	for _, p := range cmds {
		if p.crowd {
			crowd = append(crowd, p)
		} else {
			priority = append(priority, p)
		}
	}
	b.priority, b.crowd = append(priority, b.priority...), append(crowd, b.crowd...)
}

// takeAll empties both queues and returns their commands.
func (b *batcher) takeAll() []*pendingCommand {
	b.mu.Lock()
	defer b.mu.Unlock()
	all := append(b.priority, b.crowd...)
	b.priority, b.crowd = nil, nil
	return all
}

// noteAppend records a successful append.
func (b *batcher) noteAppend() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.lastAppend = time.Now()
}

// deadline returns the earliest deadline among the commands. Each successful append to the room extends the deadline of
// crowd commands.
func (b *batcher) deadline(timeout time.Duration, cmds ...*pendingCommand) (first time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, p := range cmds {
		at := p.arrived
		if p.crowd && b.lastAppend.After(at) {
			at = b.lastAppend
		}
		if at = at.Add(timeout - replyMargin); first.IsZero() || at.Before(first) {
			first = at
		}
	}
	return first
}
