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

func (wr *writer) newPending(ctx context.Context, came time.Time, a room.Actor, cmd room.Command, once string) (w *pendingCommand, err error) {
	w = &pendingCommand{ctx: ctx, arrived: came, actor: a, cmd: cmd, crowd: isCrowdCommand(cmd), id: once, keyed: once != "", result: make(chan commandResult, 1)}
	if !w.keyed {
		w.id, err = wr.c.random.letters(20) // 100 bits
	}
	return w, err
}

// enqueue adds commands to the room's batcher and starts its writing goroutine if needed.
func (wr *writer) enqueue(f *follower, asks ...*pendingCommand) {
	if f.batcher.enqueue(asks...) {
		wr.work(f, func() { wr.serve(f) })
	}
}

// serve forwards or commits the room's queued commands until none is left.
func (wr *writer) serve(f *follower) {
	for asks := f.batcher.take(); len(asks) > 0; asks = f.batcher.take() {
		wr.commitBatch(f, wr.forward(f, asks))
	}
}

// await waits for the result of a queued command. A caller that cancels while it is being committed gets
// ErrUnknownOutcome.
func (wr *writer) await(f *follower, w *pendingCommand) (*room.State, error) {
	most := commandMax
	if w.crowd {
		most = crowdTimeout
	}
	over := time.NewTimer(time.Until(w.arrived.Add(most)))
	defer over.Stop()
	why := context.DeadlineExceeded
	select {
	case got := <-w.result:
		return got.state, got.err
	case <-w.ctx.Done():
		why = w.ctx.Err()
	case <-over.C:
	}
	if f.batcher.remove(w) {
		return nil, w.failure(fmt.Errorf("room %s: %w: %w", f.id, cmp.Or(w.lastErr, ErrUnavailable), why))
	}
	select { // it is being committed, which ends by its deadline
	case got := <-w.result:
		return got.state, got.err
	case <-w.ctx.Done():
		return nil, fmt.Errorf("room %s: %w: %w", f.id, ErrUnknownOutcome, w.ctx.Err())
	}
}

// commitBatch commits as many commands as fit in one append, replies to them and requeues the rest. After a conflict,
// or before a refusal, it refreshes the state and decides again.
func (wr *writer) commitBatch(f *follower, asks []*pendingCommand) {
	ctx, cancel := context.WithDeadline(context.Background(), f.batcher.deadline(asks...))
	defer cancel()
	fresh := false // the state has been read from the log since the asks came
	for try := time.Duration(1); ; try++ {
		asks = slices.DeleteFunc(asks, func(w *pendingCommand) bool { return w.ctx.Err() != nil }) // canceled by the caller
		if len(asks) == 0 {
			return
		}
		if ctx.Err() != nil {
			wr.postpone(f, asks, nil)
			return
		}
		answers, wrote, err := wr.write(ctx, f, asks)
		if err == nil && (wrote || fresh || !slices.ContainsFunc(answers, commandResult.mayChange)) {
			wr.reply(f, asks, answers)
			f.batcher.requeue(asks[len(answers):])
			return
		}
		if err == nil || errors.Is(err, eventlog.ErrConflict) {
			if wrote && asks[0].crowd { // back off, so that priority commands on other nodes win
				time.Sleep(rand.N(min(try, 4) * batchInterval / 2))
			}
			if err = wr.followers.refresh(ctx, f); err == nil {
				fresh = true
				continue
			}
			if wrote && ctx.Err() != nil {
				err = cmp.Or(asks[0].lastErr, errContended)
			}
		} else {
			err = translate(f.id, err)
		}
		if errors.Is(err, ErrUnavailable) || errors.Is(err, ErrUnknownOutcome) {
			wr.postpone(f, asks, err)
			return
		}
		if len(asks) == 1 {
			asks[0].result <- commandResult{err: err}
			return
		}
		f.batcher.requeue(asks[1:]) // one command caused the error, so try the first alone
		asks = asks[:1]
	}
}

// mayChange reports whether a newer state could change the result.
func (g commandResult) mayChange() bool { return !errors.Is(g.err, room.ErrInvalid) }

// reply sends each result to the command with the same index.
func (wr *writer) reply(f *follower, asks []*pendingCommand, answers []commandResult) {
	newest, _ := f.current()
	for i, got := range answers {
		if got.err == nil {
			got.state = newest
		}
		asks[i].result <- got
	}
}

// postpone requeues uncommitted commands that have time left and fails the others. If the log is unavailable, it fails
// all queued commands. A nil err means that there was no new attempt, so the previous error stands.
func (wr *writer) postpone(f *follower, asks []*pendingCommand, err error) {
	for _, w := range asks {
		w.unsure, w.lastErr = w.unsure || errors.Is(err, ErrUnknownOutcome), cmp.Or(err, w.lastErr, ErrUnavailable)
	}
	away := !wr.c.Available()
	f.batcher.requeue(slices.DeleteFunc(slices.Concat(asks, f.batcher.takeAll()), func(w *pendingCommand) bool {
		if !away && time.Now().Before(f.batcher.deadline(w)) {
			return false
		}
		w.result <- commandResult{err: w.failure(cmp.Or(w.lastErr, ErrUnavailable))}
		return true
	}))
	time.Sleep(batchInterval) // avoid a busy loop if the log fails immediately
}

// failure returns err, or ErrUnknownOutcome if an earlier attempt may have committed the command.
func (w *pendingCommand) failure(err error) error {
	if w.unsure && !errors.Is(err, ErrUnknownOutcome) {
		return fmt.Errorf("%w: %v", ErrUnknownOutcome, err)
	}
	return err
}

// write decides a batch and appends its events, if there are any.
func (wr *writer) write(ctx context.Context, f *follower, asks []*pendingCommand) (answers []commandResult, wrote bool, err error) {
	answers, events, next, at := wr.decideBatch(f, asks)
	if len(events) == 0 {
		return answers, false, nil
	}
	if err = wr.append(ctx, f, next, at, events); err == nil {
		f.batcher.noteAppend()
	}
	return answers, true, err
}

// decideBatch decides commands in order until one append is full. It returns their results, their events, the resulting
// state and the position to append after.
func (wr *writer) decideBatch(f *follower, asks []*pendingCommand) (answers []commandResult, events []room.Event, next *room.State, at eventlog.Position) {
	s, at, _ := f.look("")
	next = s
	for _, w := range asks {
		if w.keyed || w.unsure {
			if _, _, done := f.look(w.id); done {
				answers = append(answers, commandResult{})
				continue
			}
		}
		more, err := next.Decide(wr.cfg.Now(), w.actor, w.cmd)
		if len(events) > 0 && len(events)+len(more) > eventlog.BatchMax {
			break
		}
		if err == nil && len(more) > 0 {
			err = wr.assignIDs(w.ctx, more, w.id)
		}
		if err != nil {
			answers = append(answers, commandResult{state: s, err: w.failure(err)})
			continue
		}
		if len(more) > 0 && next == s {
			next = s.Clone()
		}
		for _, e := range more {
			next.Apply(e)
		}
		answers, events = append(answers, commandResult{}), append(events, more...)
	}
	return answers, events, next, at
}
