package control

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"rotunda"
	"rotunda/control/budget"
	"rotunda/control/eventlog"
	"rotunda/control/outbox"
	"rotunda/control/residency"
	"rotunda/control/room"
	"rotunda/internal/wait"
)

// writer evaluates commands and appends their events to the log. A command passes through do, submit, the room's
// batcher, commitBatch and append.
type writer struct {
	c         *Control
	cfg       *Config
	followers *followers

	ended   bool           // no more goroutines may start; guarded by followers.mu
	working sync.WaitGroup // counts the writing goroutines; incremented only with followers.mu held and ended false
}

func newWriter(c *Control) *writer {
	return &writer{c: c, cfg: &c.cfg, followers: c.followers}
}

// Run broadcasts offline decisions and appends them once the log is available, until ctx ends. Other commands need no
// loop: each room's batcher has a goroutine only while commands are queued.
func (wr *writer) Run(ctx context.Context) error {
	offline := wr.c.offline
	return offline.outbox.Run(ctx, outbox.Log{Pending: offline.lacks, Compare: offline.compare})
}

// do executes a command through the log. If the log is unavailable, moderation and microphone commands fall back to an
// offline decision.
func (wr *writer) do(ctx context.Context, id rotunda.RoomID, a room.Actor, cmd room.Command) (*room.State, error) {
	offline := wr.c.offline
	if !offline.allows(a, cmd) {
		return wr.submit(ctx, id, a, cmd)
	}
	arrived := wr.cfg.Now()
	if timeout, try := offline.logTimeout(cmd); try {
		lctx, cancel := context.WithTimeout(ctx, timeout)
		s, err := wr.submit(lctx, id, a, cmd)
		cancel()
		if !errors.Is(err, ErrUnavailable) && !errors.Is(err, ErrUnknownOutcome) || ctx.Err() != nil {
			return s, err
		}
		if !room.Reconnects(cmd) {
			offline.markUnavailable()
		}
	}
	if room.Reconnects(cmd) {
		return offline.reconnect(ctx, id, a, cmd)
	}
	at := wr.cfg.Now()
	if _, removes := cmd.(room.Remove); removes {
		at = arrived // if the attempt above is committed after all, it is newer, so the user is not removed twice
	}
	s, err := offline.decide(ctx, id, a, cmd, at)
	if err != nil || !wr.c.Available() {
		return s, err
	}
	return offline.confirm(ctx, s), nil
}

// submit queues a command in the room's batcher and waits for the result. Pending offline decisions are appended first,
// so that the command cannot grant a right that an offline decision has revoked.
func (wr *writer) submit(ctx context.Context, id rotunda.RoomID, a room.Actor, cmd room.Command) (*room.State, error) {
	offline := wr.c.offline
	if offline.pending(id) {
		if err := offline.appendPendingNow(ctx, id); err != nil {
			return nil, err
		}
	}
	arrived, caller := time.Now(), ctx
	ctx, cancel := context.WithTimeout(ctx, wr.c.Timeout(commandMax))
	defer cancel()
	if _, creating := cmd.(room.Create); creating {
		return nil, fmt.Errorf("create: %w: a room cannot be created with a given ID", room.ErrInvalid)
	}
	f, err := wr.followers.acquire(ctx, id)
	if err != nil {
		return nil, err
	}
	defer wr.followers.release(f)
	if wr.c.onEdge() {
		return wr.submitUpstream(ctx, f, a, cmd)
	}
	w, err := wr.newPending(caller, arrived, a, cmd, idempotentID(ctx, id, a, cmd, 0))
	if err != nil {
		return nil, err
	}
	wr.enqueue(f, w)
	s, err := wr.await(f, w)
	if err != nil {
		return nil, err
	}
	return offline.over(id, s), nil
}

// create appends the first events of a new room. It retries with another ID if the ID is taken.
func (wr *writer) create(ctx context.Context, a room.Actor, cmd room.Create) (*room.State, error) {
	ctx, cancel := context.WithTimeout(ctx, wr.c.Timeout(commandMax))
	defer cancel()
	if cmd.Node == "" {
		cmd.Node = wr.cfg.Node
	}
	for try := range attemptsMax {
		commandID := idempotentID(ctx, "", a, cmd, try)
		id, err := wr.c.random.letters(12)
		if err != nil {
			return nil, err
		}
		if commandID != "" {
			id = commandID[:12] // a retry with the same idempotency key gets the same room ID
		}
		if v := cmd.Admission.Visibility; v != nil && *v == room.Private {
			id = string(rotunda.PrivateID(id))
		}
		s := room.New(rotunda.RoomID(id))
		if len(cmd.Fence) > 0 {
			s.ID = rotunda.FencedID(id)
			if err := wr.c.locks.make(ctx, wr.cfg.Fence, s.ID, cmd.Fence, wr.cfg.Region); err != nil {
				return nil, translate(s.ID, err)
			}
		}
		events, err := wr.decideCommand(s, a, cmd)
		if err != nil {
			return nil, err
		}
		if err := wr.assignIDs(ctx, events, commandID); err != nil {
			return nil, err
		}
		next := withEvents(s, events)
		b, err := wr.batch(next, eventlog.Position{}, events)
		if err != nil {
			return nil, err
		}
		err = wr.commit(ctx, s.ID, b)
		if errors.Is(err, eventlog.ErrConflict) {
			if before, err := wr.created(ctx, s.ID, commandID); before != nil || err != nil {
				return before, err
			}
			continue // the id is taken
		}
		if err != nil {
			return nil, translate(s.ID, err)
		}
		budget.Stored(ctx, budget.RecordBytes(b.Records...)+int64(len(b.Summary)))
		wr.c.locks.kept(s.ID)
		wr.logLifecycle(s, events)
		wr.c.Directory.Note(next.Summary())
		return next, nil
	}
	return nil, errContended
}

// created returns the room if it was created earlier with the same idempotency key, and nil otherwise.
func (wr *writer) created(ctx context.Context, id rotunda.RoomID, commandID string) (*room.State, error) {
	if commandID == "" {
		return nil, nil
	}
	f, err := wr.followers.acquire(ctx, id)
	if err != nil {
		return nil, err
	}
	defer wr.followers.release(f)
	entries, _, err := wr.cfg.Log.Read(ctx, id, eventlog.Position{}, 1)
	if err != nil && !errors.Is(err, eventlog.ErrPruned) {
		return nil, translate(id, err)
	}
	if err == nil && entries[0].ID != eventID(commandID, 0) {
		return nil, nil
	}
	s, _ := f.current() // if the first event was compacted, rely on the room ID, which has 60 bits of commandID
	return s, nil
}

// withEvents returns a copy of s with events applied.
func withEvents(s *room.State, events []room.Event) *room.State {
	next := s.Clone()
	for _, e := range events {
		next.Apply(e)
	}
	return next
}

// append commits events after position at and updates the follower. next is the state that results from the events.
// Each of cmds is charged for its own events. Errors from the log are returned untranslated.
func (wr *writer) append(ctx context.Context, f *follower, next *room.State, at eventlog.Position, events []room.Event, cmds ...*pendingCommand) error {
	b, err := wr.batch(next, at, events)
	if err != nil {
		return err
	}
	if err := wr.commit(ctx, f.id, b); err != nil {
		return err
	}
	for _, p := range cmds {
		for i, e := range events {
			if strings.HasPrefix(e.ID, p.id) {
				budget.Stored(p.ctx, budget.RecordBytes(b.Records[i]))
			}
		}
	}
	entries, _ := b.Entries(f.id)
	f.adopt(entries)
	wr.c.announceUrgent(f, events)
	wr.logLifecycle(next, events)
	wr.c.Directory.Note(next.Summary())
	wr.c.maintenance.wantSnapshot(f)
	wr.c.maintenance.wantNext(next)
	wr.c.maintenance.wantLinksEnded(next, events)
	return nil
}

// currentFor is like current, and also reports whether the room's recent entries contain the command with the ID
// commandID. The result done is false if commandID is empty.
func (f *follower) currentFor(commandID string) (s *room.State, at eventlog.Position, done bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.state, f.tail.At, commandID != "" && f.tail.Has(eventID(commandID, 0))
}

// eventID returns the ID of a command's i-th event.
func eventID(command string, i int) string { return fmt.Sprintf("%s-%d", command, i) }

// assignIDs sets the event IDs and the request ID of a command's events. If commandID is empty, a random ID is used.
func (wr *writer) assignIDs(ctx context.Context, events []room.Event, commandID string) (err error) {
	if commandID == "" {
		commandID, err = wr.c.random.letters(20) // 100 bits
	}
	for i := range events {
		events[i].ID, events[i].Request = eventID(commandID, i), Request(ctx)
	}
	return err
}

// batch builds the input of one append. It contains the events and the summary of next, which is the room's state after
// those events.
func (wr *writer) batch(next *room.State, at eventlog.Position, events []room.Event) (eventlog.Batch, error) {
	b := eventlog.Batch{After: at}
	for _, e := range events {
		r, err := wr.c.recordOf(next.ID, e)
		if err != nil {
			return b, err
		}
		b.Records = append(b.Records, r)
	}
	var err error
	b.Summary, err = wr.c.summary(next)
	return b, err
}

// commit calls eventlog.Commit and retries while the log is unavailable, until ctx ends.
func (wr *writer) commit(ctx context.Context, id rotunda.RoomID, b eventlog.Batch) error {
	for {
		err := eventlog.Commit(ctx, wr.cfg.Log, id, b)
		if !errors.Is(err, eventlog.ErrUnavailable) {
			return err
		}
		if !wait.Sleep(ctx, retryWait) {
			return err
		}
	}
}

// translate converts an eventlog error to one of this package's errors.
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

// spawn runs fn in a goroutine that holds its own reference to f. After drain, spawn does nothing.
func (wr *writer) spawn(f *follower, fn func()) {
	wr.followers.mu.Lock()
	defer wr.followers.mu.Unlock()
	if wr.ended {
		return
	}
	f.users++
	wr.working.Go(func() {
		defer wr.followers.release(f)
		fn()
	})
}

// drain prevents new writing goroutines and waits for the running ones.
func (wr *writer) drain() {
	wr.followers.mu.Lock()
	wr.ended = true
	wr.followers.mu.Unlock()
	wr.working.Wait()
}

// observe records a command's duration and result in the metrics.
func (wr *writer) observe(cmd room.Command, began time.Time, err error) {
	result := "failed"
	switch {
	case err == nil:
		result = "ok"
	case errors.As(err, new(*Outside)), errors.Is(err, residency.ErrNoKey), errors.Is(err, room.ErrForbidden), errors.Is(err, room.ErrConflict), errors.Is(err, room.ErrInvalid), errors.Is(err, ErrUnknownRoom):
		result = "refused"
	case errors.Is(err, errContended):
		result = "conflict"
	case errors.Is(err, ErrUnavailable):
		result = "unavailable"
	}
	wr.cfg.Metrics.CommandTime(cmd.Name(), result).Observe(time.Since(began).Seconds())
}
