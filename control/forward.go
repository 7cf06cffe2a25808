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

// A room's home keeps the crowd's commands of all nodes. Where each node writes for itself, of several that write at once one succeeds, and the
// others read the log again and try again.

const (
	// forwardVersion is another one than that of a wish for a loan: nodes of the first release answer nothing, and the asking node writes itself.
	forwardVersion = 2
	// forwardMinCommands is from how many commands on that is worth a handshake with the home, and forwardMaxCommands how many go at once.
	forwardMinCommands, forwardMaxCommands = 8, 800
	// forwardBytes is how long the question may be: cascade.QuestionMax, less the room's id.
	forwardBytes = 127 << 10
	// forwardTimeout is how long the home may take, and forwardBackoff how long it is not asked after it did not answer.
	forwardTimeout, forwardBackoff = 3 * time.Second, 10 * time.Second
)

// forwardRequest is the question to a room's home: keep these commands of the crowd.
type forwardRequest struct {
	Version  int               `json:"v"`
	Room     rotunda.RoomID    `json:"room"`
	Commands []json.RawMessage `json:"commands"` // carried
}

// forwardedCommand is one command of the crowd on its way to the room's home.
type forwardedCommand struct {
	Actor    room.Actor     `json:"actor"`
	Request  *room.Request  `json:"request,omitempty"`  // or
	Withdraw *room.Withdraw `json:"withdraw,omitempty"` // this
	Once     string         `json:"once"`               // the id of its events
	Of       string         `json:"of,omitempty"`       // the request that it belongs to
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

// command is nil where there is none.
func (c forwardedCommand) command() room.Command {
	switch {
	case c.Request != nil:
		return *c.Request
	case c.Withdraw != nil:
		return *c.Withdraw
	}
	return nil
}

// forwardResponse is the answer: which of the commands took effect, and how far the room's log goes with them.
type forwardResponse struct {
	Version int    `json:"v"`
	Seq     uint64 `json:"seq"`
	Kept    []bool `json:"kept"`
}

// forward sends the crowd's part of asks to the room's home, where that is another node and it is worth it, and returns what this node writes.
// What the home refuses comes back in line, and this node refuses it in its own words.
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

// beginForward notes that the room's home is asked, unless it did not answer a moment ago.
func (d *batcher) beginForward() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.forwarding = time.Now().After(d.noForwardUntil)
	return d.forwarding
}

// endForward puts back in line what the room's home has not kept. Where start is true the caller starts the goroutine that writes.
func (d *batcher) endForward(asks []*pendingCommand, answered bool) (start bool) {
	d.requeue(asks)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.forwarding, d.lastAppend = false, time.Now() // they have waited for the home, not for the log
	if !answered {
		d.noForwardUntil = time.Now().Add(forwardBackoff)
	}
	return d.start()
}

// sendToHome has the room's home keep asks, and answers those that it kept. It returns the others.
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
		w.local = true // unless the home keeps it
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
		for _, w := range asks { // it may have kept them all the same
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

// waitForSeq waits until the follower knows the log as far as seq, or ctx ends, and returns what it knows.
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

// Answer answers what another node asks by Neighbours.Ask, nil where there is nothing to say. What comes from outside may be anything.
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

// commitForwarded has the commands of another node kept with those of this one, in their order.
func (wr *writer) commitForwarded(ctx context.Context, e forwardRequest) (d forwardResponse, err error) {
	f, err := wr.followers.acquire(ctx, e.Room)
	if err != nil {
		return d, err
	}
	defer wr.followers.release(f)
	if f.home() != wr.cfg.Node { // it has moved, and would send them on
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
