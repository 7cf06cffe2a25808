package control

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"rotunda"
	"rotunda/control/room"
)

// Nodes forward crowd commands to the room's home. If each node appended its own, most appends would conflict and need
// a retry.

const (
	// forwardVersion differs from loanVersion. Nodes of the first release return no answer, and the sender then writes
	// the commands itself.
	forwardVersion = 2
	// forwardMinCommands is the smallest batch worth a call to the home, and forwardMaxCommands the largest sent.
	forwardMinCommands, forwardMaxCommands = 8, 800
	// forwardBytes limits the request size: cascade.QuestionMax minus space for the room ID.
	forwardBytes = 127 << 10
	// forwardTimeout limits a call to the home. forwardBackoff is how long forwarding pauses after a failed call.
	forwardTimeout, forwardBackoff = 3 * time.Second, 10 * time.Second
)

// forwardRequest asks a room's home to commit crowd commands (raising or lowering a hand).
type forwardRequest struct {
	Version  int               `json:"v"`
	Room     rotunda.RoomID    `json:"room"`
	Commands []json.RawMessage `json:"commands"` // each is a forwardedCommand
}

// forwardedCommand is one command of a forwardRequest.
type forwardedCommand struct {
	Actor    room.Actor     `json:"actor"`
	Request  *room.Request  `json:"request,omitempty"`  // either this
	Withdraw *room.Withdraw `json:"withdraw,omitempty"` // or this
	Once     string         `json:"once"`               // prefix of its event IDs
	Of       string         `json:"of,omitempty"`       // request ID
}

func newForwardedCommand(w *pendingCommand) forwardedCommand {
	c := forwardedCommand{Actor: w.actor, Once: w.id, Of: Request(w.ctx)}
	switch cmd := w.cmd.(type) {
	case room.Request:
		c.Request = &cmd
	case room.Withdraw:
		c.Withdraw = &cmd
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
	}
	return nil
}

// forwardResponse reports which commands succeeded, and a sequence number that includes them.
type forwardResponse struct {
	Version int    `json:"v"`
	Seq     uint64 `json:"seq"`
	Kept    []bool `json:"kept"`
}

// forward sends the crowd commands to the room's home if that is another node and there are enough of them. It returns
// the commands to write locally. Commands that the home refuses are requeued and decided locally, which yields the
// error.
func (wr *writer) forward(f *follower, asks []*pendingCommand) (own []*pendingCommand) {
	first := slices.IndexFunc(asks, func(w *pendingCommand) bool { return w.crowd && !w.local })
	home := f.home()
	if wr.cfg.Neighbours == nil || home == wr.cfg.Node || home == "" || first < 0 || len(asks)-first < forwardMinCommands || !f.batcher.beginForward() {
		return asks
	}
	wr.work(f, func() {
		rest, answered := wr.sendToHome(f, home, asks[first:])
		if f.batcher.endForward(rest, answered) {
			wr.serve(f)
		}
	})
	return asks[:first:first]
}

// beginForward marks a forwarded request as in flight. It returns false during the backoff after a failed one.
func (d *batcher) beginForward() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.forwarding = time.Now().After(d.noForwardUntil)
	return d.forwarding
}

// endForward requeues the commands that the home did not commit. If start is true, the caller must start the writing
// goroutine.
func (d *batcher) endForward(asks []*pendingCommand, answered bool) (start bool) {
	d.requeue(asks)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.forwarding, d.lastAppend = false, time.Now() // time spent waiting for the home does not count against the deadline
	if !answered {
		d.noForwardUntil = time.Now().Add(forwardBackoff)
	}
	return d.start()
}

// sendToHome forwards commands, replies to those that the home committed, and returns the rest.
func (wr *writer) sendToHome(f *follower, home rotunda.NodeID, asks []*pendingCommand) (rest []*pendingCommand, answered bool) {
	e, bytes := forwardRequest{Version: forwardVersion, Room: f.id}, 0
	for i, w := range asks {
		b, err := json.Marshal(newForwardedCommand(w))
		if bytes += len(b) + 1; err != nil || bytes > forwardBytes {
			asks, rest = asks[:i], asks[i:]
			break
		}
		e.Commands = append(e.Commands, b)
	}
	for _, w := range asks {
		w.local = true // forward each command at most once
	}
	question, err := json.Marshal(e)
	if err != nil {
		return slices.Concat(asks, rest), false
	}
	ctx, cancel := context.WithTimeout(context.Background(), forwardTimeout)
	defer cancel()
	answer, err := wr.cfg.Neighbours.Ask(ctx, home, question)
	var d forwardResponse
	if err != nil || json.Unmarshal(answer, &d) != nil || d.Version != forwardVersion || len(d.Kept) != len(asks) {
		for _, w := range asks { // the home may still have committed them
			w.unsure = true
		}
		return slices.Concat(asks, rest), false
	}
	s := f.waitForSeq(ctx, d.Seq)
	var refused []*pendingCommand
	for i, w := range asks {
		if d.Kept[i] {
			w.result <- commandResult{state: s}
		} else {
			refused = append(refused, w)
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
		select {
		case <-changed.Done():
		case <-ctx.Done():
			return s
		}
	}
}

// Answer handles a request that a peer sent with Neighbours.Ask. It returns nil if it has no answer. The request is
// untrusted input.
func (c *Control) Answer(ctx context.Context, question []byte) []byte {
	var e forwardRequest
	if json.Unmarshal(question, &e) != nil || e.Version != forwardVersion {
		return c.followers.serveState(question)
	}
	if len(e.Commands) > forwardMaxCommands || e.Room.Valid() != nil {
		return nil
	}
	d, err := c.writer.commitForwarded(ctx, e)
	if err != nil {
		return nil
	}
	b, err := json.Marshal(d)
	if err != nil {
		return nil
	}
	return b
}

// commitForwarded queues a peer's commands in order and waits for their results.
func (wr *writer) commitForwarded(ctx context.Context, e forwardRequest) (d forwardResponse, err error) {
	f, err := wr.followers.acquire(ctx, e.Room)
	if err != nil {
		return d, err
	}
	defer wr.followers.release(f)
	if f.home() != wr.cfg.Node { // the home has moved; do not forward them again
		return d, ErrUnavailable
	}
	d = forwardResponse{Version: forwardVersion, Kept: make([]bool, len(e.Commands))}
	ctx, cancel := context.WithTimeout(ctx, forwardTimeout)
	defer cancel()
	asks := make([]*pendingCommand, 0, len(e.Commands))
	for _, b := range e.Commands {
		var one forwardedCommand
		if err := json.Unmarshal(b, &one); err != nil {
			return d, err
		}
		cmd := one.command()
		if cmd == nil {
			return d, room.ErrInvalid
		}
		w, err := wr.newPending(WithRequest(ctx, one.Of), time.Now(), one.Actor, cmd, one.Once)
		if err != nil {
			return d, err
		}
		asks = append(asks, w)
	}
	wr.enqueue(f, asks...)
	var all sync.WaitGroup
	for i, w := range asks {
		all.Go(func() { // ends when ctx does, if not before
			_, err := wr.await(f, w)
			d.Kept[i] = err == nil
		})
	}
	all.Wait()
	s, _ := f.current()
	d.Seq = s.Seq
	return d, nil
}
