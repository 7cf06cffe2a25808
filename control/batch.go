package control

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"rotunda/control/eventlog"
	"rotunda/control/room"
)

func (wr *writer) newPending(ctx context.Context, arrived time.Time, a room.Actor, cmd room.Command, commandID string) (p *pendingCommand, err error) {
	p = &pendingCommand{ctx: ctx, arrived: arrived, actor: a, cmd: cmd, crowd: isCrowdCommand(cmd), id: commandID, keyed: commandID != "", result: make(chan commandResult, 1)}
	if !p.keyed {
		p.id, err = wr.c.random.letters(20) // 100 bits
	}
	return p, err
}

// enqueue adds commands to the room's batcher and starts its writing goroutine if needed.
func (wr *writer) enqueue(f *follower, cmds ...*pendingCommand) {
	if f.batcher.enqueue(cmds...) {
		wr.spawn(f, func() { wr.serve(f) })
	}
}

// serve commits the room's queued commands, or forwards them to the room's home, until the queue is empty.
func (wr *writer) serve(f *follower) {
	for cmds := f.batcher.take(); len(cmds) > 0; cmds = f.batcher.take() {
		wr.commitBatch(f, wr.forward(f, cmds))
	}
}

// await waits for the result of a queued command. If the caller cancels while the command is being committed, await
// returns ErrUnknownOutcome.
func (wr *writer) await(f *follower, p *pendingCommand) (*room.State, error) {
	timeout := wr.c.Timeout(commandMax)
	if p.crowd {
		timeout = crowdTimeout
	}
	timer := time.NewTimer(time.Until(p.arrived.Add(timeout)))
	defer timer.Stop()
	cause := context.DeadlineExceeded
	select {
	case got := <-p.result:
		return got.state, got.err
	case <-p.ctx.Done():
		cause = p.ctx.Err()
	case <-timer.C:
	}
	if f.batcher.remove(p) {
		return nil, p.failure(fmt.Errorf("room %s: %w: %w", f.id, cmp.Or(p.lastErr, ErrUnavailable), cause))
	}
	select { // the command is being committed; the commit ends by the command's deadline
	case got := <-p.result:
		return got.state, got.err
	case <-p.ctx.Done():
		return nil, fmt.Errorf("room %s: %w: %w", f.id, ErrUnknownOutcome, p.ctx.Err())
	}
}

// commitBatch commits as many commands as fit in one append, replies to them and requeues the rest. After a write
// conflict, and before it rejects a command, it reloads the room's state from the log and evaluates the commands again.
func (wr *writer) commitBatch(f *follower, cmds []*pendingCommand) {
	ctx, cancel := context.WithDeadline(context.Background(), f.batcher.deadline(wr.c.Timeout(commandMax), cmds...))
	defer cancel()
	fresh := false // the state has been read from the log since the commands arrived
	for try := time.Duration(1); ; try++ {
		cmds = slices.DeleteFunc(cmds, func(p *pendingCommand) bool { return p.ctx.Err() != nil }) // canceled by the caller
		if len(cmds) == 0 {
			return
		}
		if ctx.Err() != nil {
			wr.postpone(f, cmds, nil)
			return
		}
		results, wrote, err := wr.write(ctx, f, cmds)
		if err == nil && (wrote || fresh || !slices.ContainsFunc(results, commandResult.mayChange)) {
			wr.reply(f, cmds, results)
			f.batcher.requeue(cmds[len(results):])
			return
		}
		if err == nil || errors.Is(err, eventlog.ErrConflict) {
			if wrote && cmds[0].crowd { // back off, so that priority commands on other nodes can commit first
				time.Sleep(rand.N(min(try, 4) * batchInterval / 2))
			}
			if err = wr.followers.refresh(ctx, f); err == nil {
				fresh = true
				continue
			}
			if wrote && ctx.Err() != nil {
				err = cmp.Or(cmds[0].lastErr, errContended)
			}
		} else {
			err = translate(f.id, err)
		}
		if errors.Is(err, ErrUnavailable) || errors.Is(err, ErrUnknownOutcome) {
			wr.postpone(f, cmds, err)
			return
		}
		if len(cmds) == 1 {
			cmds[0].result <- commandResult{err: err}
			return
		}
		f.batcher.requeue(cmds[1:]) // one of the commands caused the error; retry the first alone to isolate it
		cmds = cmds[:1]
	}
}

// mayChange reports whether the command could have a different result if it were evaluated against a newer state of the
// room. Only an invalid command fails in every state.
func (r commandResult) mayChange() bool { return !errors.Is(r.err, room.ErrInvalid) }

// reply sends each result to the command with the same index.
func (wr *writer) reply(f *follower, cmds []*pendingCommand, results []commandResult) {
	newest, _ := f.current()
	for i, got := range results {
		if got.err == nil {
			got.state = newest
		}
		cmds[i].result <- got
	}
}

// postpone handles commands that could not be committed. It requeues those whose deadline has not passed, and fails the
// others. If the log is unavailable, it fails all queued commands. err is the error of the last attempt. If err is nil,
// no new attempt was made, and each command keeps its previous error.
func (wr *writer) postpone(f *follower, cmds []*pendingCommand, err error) {
	for _, p := range cmds {
		p.outcomeUnknown, p.lastErr = p.outcomeUnknown || errors.Is(err, ErrUnknownOutcome), cmp.Or(err, p.lastErr, ErrUnavailable)
	}
	unavailable := !wr.c.Available()
	f.batcher.requeue(slices.DeleteFunc(slices.Concat(cmds, f.batcher.takeAll()), func(p *pendingCommand) bool {
		if !unavailable && time.Now().Before(f.batcher.deadline(wr.c.Timeout(commandMax), p)) {
			return false
		}
		p.result <- commandResult{err: p.failure(cmp.Or(p.lastErr, ErrUnavailable))}
		return true
	}))
	time.Sleep(batchInterval) // avoid a busy loop if the log fails immediately
}

// failure returns err, or ErrUnknownOutcome if an earlier attempt may have committed the command.
func (p *pendingCommand) failure(err error) error {
	if p.outcomeUnknown && !errors.Is(err, ErrUnknownOutcome) {
		return fmt.Errorf("%w: %v", ErrUnknownOutcome, err)
	}
	return err
}

// write evaluates a batch of commands and appends the resulting events, if there are any.
func (wr *writer) write(ctx context.Context, f *follower, cmds []*pendingCommand) (results []commandResult, wrote bool, err error) {
	results, events, next, at := wr.decideBatch(f, cmds)
	if len(events) == 0 {
		return results, false, nil
	}
	if err = wr.append(ctx, f, next, at, events, cmds[:len(results)]...); err == nil {
		f.batcher.noteAppend()
	}
	return results, true, err
}

// decideBatch evaluates commands in order until their events fill one append. It returns the commands' results, their
// events, the resulting state and the log position to append after.
func (wr *writer) decideBatch(f *follower, cmds []*pendingCommand) (results []commandResult, events []room.Event, next *room.State, at eventlog.Position) {
	s, at, _ := f.currentFor("")
	next = s
	for _, p := range cmds {
		if p.keyed || p.outcomeUnknown {
			if _, _, done := f.currentFor(p.id); done {
				results = append(results, commandResult{})
				continue
			}
		}
		more, err := wr.decideCommand(next, p.actor, p.cmd)
		if len(events) > 0 && len(events)+len(more) > eventlog.BatchMax {
			break
		}
		if err == nil && len(more) > 0 {
			err = wr.assignIDs(p.ctx, more, p.id)
		}
		if err != nil {
			results = append(results, commandResult{state: s, err: p.failure(err)})
			continue
		}
		if len(more) > 0 && next == s {
			next = s.Clone()
		}
		for _, e := range more {
			next.Apply(e)
		}
		results, events = append(results, commandResult{}), append(events, more...)
	}
	return results, events, next, at
}

// decideCommand decides a command by this node's clock and settings.
func (wr *writer) decideCommand(s *room.State, a room.Actor, cmd room.Command) ([]room.Event, error) {
	a.RecordingKeep = wr.cfg.Retention.Replays.Period
	now := wr.cfg.Now()
	if _, edits := cmd.(room.EditRecording); edits && wr.cfg.Expiry != nil { // unpublishing starts a retention period
		now = wr.cfg.Expiry.Stamp(now)
	}
	return s.Decide(now, a, cmd)
}
