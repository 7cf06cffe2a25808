package control

import (
	"context"
	"errors"
	"fmt"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/room"
)

func (c *Control) create(ctx context.Context, a room.Actor, cmd room.Create) (*room.State, error) {
	ctx, cancel := context.WithTimeout(ctx, commandMax)
	defer cancel()
	if cmd.Node == "" {
		cmd.Node = c.cfg.Node
	}
	for try := range attemptsMax {
		once := onceID(ctx, "", a, cmd, try)
		id, err := c.random.letters(12)
		if err != nil {
			return nil, err
		}
		if once != "" {
			id = once[:12] // so that the same room is found again
		}
		if v := cmd.Admission.Visibility; v != nil && *v == room.Private {
			id = string(rotunda.PrivateID(id))
		}
		s := room.New(rotunda.RoomID(id))
		if len(cmd.Fence) > 0 {
			s.ID = rotunda.FencedID(id)
			if err := c.locks.make(ctx, c.cfg.Fence, s.ID, cmd.Fence, c.cfg.Region); err != nil {
				return nil, translate(s.ID, err)
			}
		}
		events, err := s.Decide(c.cfg.Now(), a, cmd)
		if err != nil {
			return nil, err
		}
		if err := c.name(ctx, events, once); err != nil {
			return nil, err
		}
		next := after(s, events)
		b, err := c.batch(next, eventlog.Position{}, events)
		if err != nil {
			return nil, err
		}
		err = c.commit(ctx, s.ID, b)
		if errors.Is(err, eventlog.ErrConflict) {
			if before, err := c.created(ctx, s.ID, once); before != nil || err != nil {
				return before, err
			}
			continue // the id is taken
		}
		if err != nil {
			return nil, translate(s.ID, err)
		}
		c.locks.kept(s.ID)
		c.told(s, events)
		c.directory.note(c, next.Summary())
		return next, nil
	}
	return nil, errContended
}

// created returns the room that was made under the same key before, if that is the one.
func (c *Control) created(ctx context.Context, id rotunda.RoomID, once string) (*room.State, error) {
	if once == "" {
		return nil, nil
	}
	f, err := c.acquire(ctx, id)
	if err != nil {
		return nil, err
	}
	defer c.release(f)
	entries, _, err := c.cfg.Log.Read(ctx, id, eventlog.Position{}, 1)
	if err != nil && !errors.Is(err, eventlog.ErrPruned) {
		return nil, translate(id, err)
	}
	if err == nil && entries[0].ID != eventID(once, 0) {
		return nil, nil
	}
	s, _ := f.current() // one that is so old that it is folded: 60 bits of its id agree
	return s, nil
}

func (c *Control) do(ctx context.Context, id rotunda.RoomID, a room.Actor, cmd room.Command) (*room.State, error) {
	came, caller := time.Now(), ctx
	ctx, cancel := context.WithTimeout(ctx, commandMax)
	defer cancel()
	if _, creating := cmd.(room.Create); creating {
		return nil, fmt.Errorf("create: %w: a new room has no id yet", room.ErrInvalid)
	}
	f, err := c.acquire(ctx, id)
	if err != nil {
		return nil, err
	}
	defer c.release(f)
	w, err := c.newAsk(caller, came, a, cmd, onceID(ctx, id, a, cmd, 0))
	if err != nil {
		return nil, err
	}
	c.join(f, w)
	return c.await(f, w)
}

// after is the state that events make of s.
func after(s *room.State, events []room.Event) *room.State {
	next := s.Clone()
	for _, e := range events {
		next.Apply(e)
	}
	return next
}

// append keeps the events behind at, which lead to next. Errors are those of the log.
func (c *Control) append(ctx context.Context, f *follower, next *room.State, at eventlog.Position, events []room.Event) error {
	b, err := c.batch(next, at, events)
	if err != nil {
		return err
	}
	if err := c.commit(ctx, f.id, b); err != nil {
		return err
	}
	entries, _ := b.Entries(f.id)
	f.adopt(entries)
	c.told(next, events)
	c.directory.note(c, next.Summary())
	c.wantSnapshot(f)
	return nil
}

// look is current, and whether the command with the id once (none: empty) is among the latest entries that lead to it.
func (f *follower) look(once string) (s *room.State, at eventlog.Position, done bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.state, f.tail.At, once != "" && f.tail.Has(eventID(once, 0))
}

// eventID is the id of a command's event number i.
func eventID(command string, i int) string { return fmt.Sprintf("%s-%d", command, i) }

// name gives the events of a command their ids and that of the request that ctx belongs to. The command's is once, or where that is
// empty a new one.
func (c *Control) name(ctx context.Context, events []room.Event, once string) (err error) {
	if once == "" {
		once, err = c.random.letters(20) // 100 bits
	}
	for i := range events {
		events[i].ID, events[i].Request = eventID(once, i), Request(ctx)
	}
	return err
}

// batch makes the append of events that lead to next.
func (c *Control) batch(next *room.State, at eventlog.Position, events []room.Event) (eventlog.Batch, error) {
	b := eventlog.Batch{After: at}
	for _, e := range events {
		r, err := c.recordOf(next.ID, e)
		if err != nil {
			return b, err
		}
		b.Records = append(b.Records, r)
	}
	var err error
	b.Summary, err = c.summary(next)
	return b, err
}

// commit is eventlog.Commit, and waits for a log that is away until ctx ends.
func (c *Control) commit(ctx context.Context, id rotunda.RoomID, b eventlog.Batch) error {
	for {
		err := eventlog.Commit(ctx, c.cfg.Log, id, b)
		if !errors.Is(err, eventlog.ErrUnavailable) {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(retryWait):
		}
	}
}

// translate says in this package's words what the log answered.
func translate(id rotunda.RoomID, err error) error {
	switch {
	case errors.Is(err, eventlog.ErrUnknown):
		return fmt.Errorf("room %s: %w", id, ErrUnknownOutcome)
	case errors.Is(err, eventlog.ErrUnavailable), errors.Is(err, eventlog.ErrBroken):
		return fmt.Errorf("room %s: %w: %w", id, ErrUnavailable, err)
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return fmt.Errorf("room %s: %w: %w", id, ErrUnavailable, err)
	}
	return fmt.Errorf("room %s: %w", id, err)
}
