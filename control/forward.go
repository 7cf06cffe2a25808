package control

import (
	"context"
	"encoding/json"
	"slices"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/control/budget"
	"rotunda/control/room"
	"rotunda/internal/peercall"
	"rotunda/internal/wait"
)

// Nodes forward crowd commands (see isCrowdCommand) to the room's home. If each node appended these commands
// itself, most appends would conflict and need a retry.

const (
	// forwardMinCommands is the smallest batch that is forwarded to the home. forwardMaxCommands is the largest.
	forwardMinCommands, forwardMaxCommands = 8, 800
	// forwardBytes is the maximum size of a forwarded request. It leaves space for the room ID.
	forwardBytes = peercall.RequestMax - 1<<10
	// forwardTimeout limits a call to the home. forwardBackoff is how long forwarding pauses after a failed call.
	forwardTimeout, forwardBackoff = 3 * time.Second, 10 * time.Second
)

var forwardCall = peercall.Method[forwardRequest, forwardResponse]{Protocol: peercall.Forward}

// forwardRequest asks a room's home to commit crowd commands (see isCrowdCommand).
type forwardRequest struct {
	Room     rotunda.RoomID    `json:"room"`
	Commands []json.RawMessage `json:"commands"` // each is a forwardedCommand
}

// forwardedCommand is one command of a forwardRequest.
type forwardedCommand struct {
	Actor     room.Actor     `json:"actor"`
	Request   *room.Request  `json:"request,omitempty"` // exactly one of Request, Withdraw and Enter is set
	Withdraw  *room.Withdraw `json:"withdraw,omitempty"`
	Enter     *room.Enter    `json:"enter,omitempty"`
	IDPrefix  string         `json:"once"`         // prefix of the IDs of the command's events
	RequestID string         `json:"of,omitempty"` // ID of the API request that sent the command
}

func newForwardedCommand(p *pendingCommand) forwardedCommand {
	c := forwardedCommand{Actor: p.actor, IDPrefix: p.id, RequestID: Request(p.ctx)}
	switch cmd := p.cmd.(type) {
	case room.Request:
		c.Request = &cmd
	case room.Withdraw:
		c.Withdraw = &cmd
	case room.Enter:
		c.Enter = &cmd
	}
	return c
}

// command returns the command, or nil if none is set.
func (c forwardedCommand) command() room.Command {
	switch {
	case c.Request != nil:
		return *c.Request
	case c.Withdraw != nil:
		return *c.Withdraw
	case c.Enter != nil:
		return *c.Enter
	}
	return nil
}

// forwardResponse reports which commands were committed. The room's state at sequence number Seq includes all of them.
type forwardResponse struct {
	Version   int     `json:"v"` // 0.9.0 requires it
	Seq       uint64  `json:"seq"`
	Committed []bool  `json:"kept"`
	Stored    []int64 `json:"stored,omitempty"` // bytes for each command
}

// forward sends the crowd commands to the room's home, if the home is another node and there are at least
// forwardMinCommands. It returns the commands to commit locally. Commands that the home rejects are requeued and
// evaluated locally, which produces the error for the caller.
func (wr *writer) forward(f *follower, cmds []*pendingCommand) (own []*pendingCommand) {
	first := slices.IndexFunc(cmds, func(p *pendingCommand) bool { return p.crowd && !p.local })
	home := f.home()
	if wr.cfg.Neighbours == nil || home == wr.cfg.Node || home == "" || f.homeIsEdge() || first < 0 || len(cmds)-first < forwardMinCommands || !f.batcher.beginForward() {
		return cmds
	}
	wr.spawn(f, func() {
		rest, answered := wr.sendToHome(f, home, cmds[first:])
		if f.batcher.endForward(rest, answered) {
			wr.serve(f)
		}
	})
	return cmds[:first:first]
}

// beginForward marks a forwarded request as in flight. It returns false during the backoff after a failed one.
func (b *batcher) beginForward() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.forwarding = time.Now().After(b.noForwardUntil)
	return b.forwarding
}

// endForward requeues the commands that the home did not commit. If start is true, the caller must start the writing
// goroutine.
func (b *batcher) endForward(cmds []*pendingCommand, answered bool) (start bool) {
	b.requeue(cmds)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.forwarding, b.lastAppend = false, time.Now() // time spent waiting for the home does not count against the deadline
	if !answered {
		b.noForwardUntil = time.Now().Add(forwardBackoff)
	}
	return b.start()
}

// sendToHome forwards commands, replies to those that the home committed, and returns the rest.
func (wr *writer) sendToHome(f *follower, home rotunda.NodeID, cmds []*pendingCommand) (rest []*pendingCommand, answered bool) {
	e := forwardRequest{Room: f.id}
	bytes := 0
	for i, p := range cmds {
		b, err := json.Marshal(newForwardedCommand(p))
		bytes += len(b) + 1
		if err != nil || bytes > forwardBytes {
			cmds, rest = cmds[:i], cmds[i:]
			break
		}
		e.Commands = append(e.Commands, b)
	}
	for _, p := range cmds {
		p.local = true // forward each command at most once
	}
	ctx, cancel := context.WithTimeout(context.Background(), wr.c.Timeout(forwardTimeout))
	defer cancel()
	d, err := forwardCall.Call(ctx, wr.cfg.Neighbours.Call, home, e)
	if err != nil || len(d.Committed) != len(cmds) || len(d.Stored) != len(cmds) {
		for _, p := range cmds { // the home may have committed the commands despite the failure
			p.outcomeUnknown = true
		}
		return slices.Concat(cmds, rest), false
	}
	s := f.waitForSeq(ctx, d.Seq)
	var refused []*pendingCommand
	for i, p := range cmds {
		budget.Stored(p.ctx, d.Stored[i])
		if d.Committed[i] {
			p.result <- commandResult{state: s}
		} else {
			refused = append(refused, p)
		}
	}
	return slices.Concat(refused, rest), true
}

// waitForSeq waits until the follower reaches seq or ctx ends, and returns its state.
func (f *follower) waitForSeq(ctx context.Context, seq uint64) *room.State {
	for {
		f.mu.Lock()
		s, changed := f.state, f.changed
		f.mu.Unlock()
		if s.Seq >= seq {
			return s
		}
		if !wait.Receive(ctx, changed.Done()) {
			return s
		}
	}
}

// commitForwarded queues a peer's commands in order and waits for their results.
func (wr *writer) commitForwarded(ctx context.Context, e forwardRequest) (d forwardResponse, err error) {
	if len(e.Commands) > forwardMaxCommands || e.Room.Valid() != nil {
		return d, room.ErrInvalid
	}
	f, err := wr.followers.acquire(ctx, e.Room)
	if err != nil {
		return d, err
	}
	defer wr.followers.release(f)
	if f.home() != wr.cfg.Node { // the home has moved; do not forward the commands a second time
		return d, ErrUnavailable
	}
	d = forwardResponse{Version: peercall.Forward.Version, Committed: make([]bool, len(e.Commands))}
	ctx, cancel := context.WithTimeout(ctx, wr.c.Timeout(forwardTimeout))
	defer cancel()
	cmds := make([]*pendingCommand, 0, len(e.Commands))
	stored := make([]atomic.Int64, len(e.Commands))
	for i, b := range e.Commands {
		var one forwardedCommand
		if err := json.Unmarshal(b, &one); err != nil {
			return d, err
		}
		cmd := one.command()
		if cmd == nil {
			return d, room.ErrInvalid
		}
		metered := budget.WithMeter(ctx, func(bytes int64) { stored[i].Add(bytes) })
		p, err := wr.newPending(WithRequest(metered, one.RequestID), time.Now(), one.Actor, cmd, one.IDPrefix)
		if err != nil {
			return d, err
		}
		cmds = append(cmds, p)
	}
	wr.enqueue(f, cmds...)
	for i, p := range cmds {
		_, err := wr.await(f, p) // returns at the latest when ctx ends
		d.Committed[i], d.Stored = err == nil, append(d.Stored, stored[i].Load())
	}
	s, _ := f.current()
	d.Seq = s.Seq
	return d, nil
}

// homeIsEdge reports whether the room's home is an edge, which cannot commit commands.
func (f *follower) homeIsEdge() bool {
	s, _ := f.current()
	return s.Edges.Has(s.Home)
}
