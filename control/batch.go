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

func (wr *writer) newAsk(ctx context.Context, came time.Time, a room.Actor, cmd room.Command, once string) (w *ask, err error) {
	w = &ask{ctx: ctx, came: came, actor: a, cmd: cmd, crowd: ofCrowd(cmd), once: once, keyed: once != "", answer: make(chan granted, 1)}
	if !w.keyed {
		w.once, err = wr.c.random.letters(20) // 100 bits
	}
	return w, err
}

// join puts asks in line at the room's desk.
func (wr *writer) join(f *follower, asks ...*ask) {
	if f.desk.join(asks...) {
		wr.work(f, func() { wr.serve(f) })
	}
}

// serve writes what waits at the room's desk, until nobody does.
func (wr *writer) serve(f *follower) {
	for asks := f.desk.take(); len(asks) > 0; asks = f.desk.take() {
		wr.portion(f, wr.forward(f, asks))
	}
}

// await returns what became of an ask that is in line. Whoever leaves before that may be told that nobody knows.
func (wr *writer) await(f *follower, w *ask) (*room.State, error) {
	most := commandMax
	if w.crowd {
		most = crowdMax
	}
	over := time.NewTimer(time.Until(w.came.Add(most)))
	defer over.Stop()
	why := context.DeadlineExceeded
	select {
	case got := <-w.answer:
		return got.state, got.err
	case <-w.ctx.Done():
		why = w.ctx.Err()
	case <-over.C:
	}
	if f.desk.leave(w) {
		return nil, w.failed(fmt.Errorf("room %s: %w: %w", f.id, cmp.Or(w.why, ErrUnavailable), why))
	}
	select { // it is being kept, which takes no longer than until
	case got := <-w.answer:
		return got.state, got.err
	case <-w.ctx.Done():
		return nil, fmt.Errorf("room %s: %w: %w", f.id, ErrUnknownOutcome, w.ctx.Err())
	}
}

// portion keeps the asks that came first in one append, and answers them. The others go back in line.
func (wr *writer) portion(f *follower, asks []*ask) {
	ctx, cancel := context.WithDeadline(context.Background(), f.desk.until(asks...))
	defer cancel()
	fresh := false // the state has been read from the log since the asks came
	for try := time.Duration(1); ; try++ {
		asks = slices.DeleteFunc(asks, func(w *ask) bool { return w.ctx.Err() != nil }) // they have left
		if len(asks) == 0 {
			return
		}
		if ctx.Err() != nil {
			wr.postpone(f, asks, nil)
			return
		}
		answers, wrote, err := wr.write(ctx, f, asks)
		if err == nil && (wrote || fresh || !slices.ContainsFunc(answers, granted.mayChange)) {
			wr.answer(f, asks, answers)
			f.desk.back(asks[len(answers):])
			return
		}
		if err == nil || errors.Is(err, eventlog.ErrConflict) {
			if wrote && asks[0].crowd { // let what hosts decide elsewhere go first
				time.Sleep(rand.N(min(try, 4) * portionEvery / 2))
			}
			if err = wr.followers.refresh(ctx, f); err == nil {
				fresh = true
				continue
			}
			if wrote && ctx.Err() != nil {
				err = cmp.Or(asks[0].why, errContended)
			}
		} else {
			err = translate(f.id, err)
		}
		if errors.Is(err, ErrUnavailable) || errors.Is(err, ErrUnknownOutcome) {
			wr.postpone(f, asks, err)
			return
		}
		if len(asks) == 1 {
			asks[0].answer <- granted{err: err}
			return
		}
		f.desk.back(asks[1:]) // one of them is the cause: each is tried by itself
		asks = asks[:1]
	}
}

// mayChange reports whether an answer can be another one where the room has changed.
func (g granted) mayChange() bool { return !errors.Is(g.err, room.ErrInvalid) }

// answer tells the first of asks what became of them.
func (wr *writer) answer(f *follower, asks []*ask, answers []granted) {
	newest, _ := f.current()
	for i, got := range answers {
		if got.err == nil {
			got.state = newest
		}
		asks[i].answer <- got
	}
}

// postpone puts asks that the log did not keep back in line, as far as they have time left: it may keep them soon. Where it is away
// all who wait are told. Where err is nil they have not been tried again, and what kept them last time stands.
func (wr *writer) postpone(f *follower, asks []*ask, err error) {
	for _, w := range asks {
		w.unsure, w.why = w.unsure || errors.Is(err, ErrUnknownOutcome), cmp.Or(err, w.why, ErrUnavailable)
	}
	away := !wr.c.Available()
	f.desk.back(slices.DeleteFunc(slices.Concat(asks, f.desk.all()), func(w *ask) bool {
		if !away && time.Now().Before(f.desk.until(w)) {
			return false
		}
		w.answer <- granted{err: w.failed(cmp.Or(w.why, ErrUnavailable))}
		return true
	}))
	time.Sleep(portionEvery) // a log that refuses at once is not asked without a pause
}

// failed is why an ask was not kept, err, or that nobody knows whether it was.
func (w *ask) failed(err error) error {
	if w.unsure && !errors.Is(err, ErrUnknownOutcome) {
		return fmt.Errorf("%w: %v", ErrUnknownOutcome, err)
	}
	return err
}

// write decides asks and appends what follows, if anything does.
func (wr *writer) write(ctx context.Context, f *follower, asks []*ask) (answers []granted, wrote bool, err error) {
	answers, events, next, at := wr.weigh(f, asks)
	if len(events) == 0 {
		return answers, false, nil
	}
	if err = wr.append(ctx, f, next, at, events); err == nil {
		f.desk.wrote()
	}
	return answers, true, err
}

// weigh decides asks one after another, as many as fit in one append: what is answered to each, the events behind at,
// and the state that they lead to.
func (wr *writer) weigh(f *follower, asks []*ask) (answers []granted, events []room.Event, next *room.State, at eventlog.Position) {
	s, at, _ := f.look("")
	next = s
	for _, w := range asks {
		if w.keyed || w.unsure {
			if _, _, done := f.look(w.once); done {
				answers = append(answers, granted{})
				continue
			}
		}
		more, err := next.Decide(wr.cfg.Now(), w.actor, w.cmd)
		if len(events) > 0 && len(events)+len(more) > eventlog.BatchMax {
			break
		}
		if err == nil && len(more) > 0 {
			err = wr.name(w.ctx, more, w.once)
		}
		if err != nil {
			answers = append(answers, granted{state: s, err: w.failed(err)})
			continue
		}
		if len(more) > 0 && next == s {
			next = s.Clone()
		}
		for _, e := range more {
			next.Apply(e)
		}
		answers, events = append(answers, granted{}), append(events, more...)
	}
	return answers, events, next, at
}
