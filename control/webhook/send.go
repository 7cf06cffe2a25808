package webhook

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda"
	"rotunda/control"
	"rotunda/control/eventlog"
	"rotunda/control/webhook/queue"
)

const (
	// markEvery is the interval between checkpoints while there is progress. heartbeat is the interval while there is none.
	markEvery = time.Second
	heartbeat = time.Minute
	// toldMax is the size above which idle rooms are evicted from post.told. Their progress is then read from the log.
	toldMax = 10_000
)

// errLost means that another node has taken over the lane.
var errLost = errors.New("another node sends")

// errNotTaken means that the endpoint did not accept a message.
var errNotTaken = errors.New("not taken")

// post is the sender for one lane of an endpoint.
type post struct {
	hooks *Hooks
	id    queue.LaneID
	to    *target
	wake  chan struct{} // capacity 1; signals that there may be work; never closed

	mu      sync.Mutex // guards the rest
	queue   *queue.Queue
	reached uint64                    // revision up to which the log was read
	told    map[rotunda.RoomID]uint64 // cache of the last delivered sequence number per room
	log     string
	moved   bool // there are changes since the last checkpoint
	failing time.Time
	reason  string
}

// send delivers a lane's events until ctx ends, another node takes over, or the log must be read again.
func (h *Hooks) send(ctx context.Context, id queue.LaneID, of *target) {
	p := &post{hooks: h, id: id, to: of, wake: make(chan struct{}, 1), told: map[rotunda.RoomID]uint64{}}
	if err := p.begin(ctx); err != nil {
		if ctx.Err() == nil {
			h.cfg.Logger.Warn("webhook: the log does not say what there is to send", "endpoint", of.id, "error", err)
		}
		return
	}
	h.mu.Lock()
	h.senders[id] = p
	h.mu.Unlock()
	defer func() {
		h.mu.Lock()
		delete(h.senders, id)
		h.mu.Unlock()
		h.measure()
	}()
	g, gctx := errgroup.WithContext(ctx)
	g.Go(func() error {
		return h.cfg.Rooms.Order(gctx, p.reached, func(upTo uint64, heads []eventlog.Head) error { return p.add(gctx, upTo, heads) })
	})
	g.Go(func() error { return p.dispatch(gctx) })
	g.Go(func() error { return p.keepMarks(gctx) })
	err := g.Wait()
	if ctx.Err() != nil {
		p.giveBack(ctx)
		return
	}
	if !errors.Is(err, errLost) {
		h.cfg.Logger.Warn("webhook: sending begins anew", "endpoint", of.id, "error", err)
	}
}

// giveBack saves the progress and releases the lane, so that another node can resume immediately.
func (p *post) giveBack(ctx context.Context) {
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), writeMax)
	defer cancel()
	if p.moved && p.mark(last, nil) != nil {
		return // other nodes will detect that the sender is gone
	}
	_ = p.hooks.store.write(last, func(s *queue.State, _ time.Time) (f queue.Fact, err error) {
		if s.Lanes[p.id].Sender != p.hooks.cfg.Node {
			return f, errLost
		}
		return queue.Fact{Type: queue.FactTaken, Lane: p.id, Is: &queue.Lane{}}, nil
	})
}

// begin builds the queue from the lane's checkpoint in the webhook stream.
func (p *post) begin(ctx context.Context) error {
	var lane queue.Lane
	p.hooks.store.look(func(s *queue.State) {
		lane = s.Lanes[p.id]
		lane.Rooms = maps.Clone(lane.Rooms)
	})
	rooms := p.hooks.cfg.Rooms
	log, err := rooms.LogID(ctx)
	if err != nil {
		return err
	}
	now, err := p.hooks.revision(ctx)
	if err != nil {
		return err
	}
	p.log, p.reached, p.failing, p.reason = log, lane.UpTo, lane.Failing, lane.Reason
	left := lane.Rooms
	if left == nil {
		left = map[rotunda.RoomID]uint64{}
	}
	if lane.Log != log || now < lane.UpTo { // a restore from backup reset the revisions, so resend the active rooms
		p.reached = now
		listed, err := rooms.RoomsNow(ctx)
		if err != nil {
			return err
		}
		for _, s := range listed {
			if _, exact := left[s.ID]; !exact && s.EndedAt == nil && p.mine(ctx, s.ID) {
				left[s.ID] = 0
			}
		}
	}
	p.queue = queue.NewQueue(p.reached)
	if lane.Ended {
		p.queue.End()
	}
	for room, after := range left {
		want, err := rooms.Length(ctx, room)
		if err != nil {
			return err
		}
		after = min(after, want)
		p.told[room] = after
		p.queue.Add(queue.Job{Room: room, After: after, Want: want})
	}
	return nil
}

// mine reports whether a room belongs to this lane.
func (p *post) mine(ctx context.Context, room rotunda.RoomID) bool {
	if fence := p.id.Fence(); len(fence) > 0 {
		return room.Fenced() && slices.Equal(p.hooks.fenceOf(ctx, room), fence)
	}
	return !room.Fenced()
}

// add queues the events appended to the rooms' logs up to the revision upTo.
func (p *post) add(ctx context.Context, upTo uint64, heads []eventlog.Head) error {
	for _, head := range heads {
		if !p.mine(ctx, head.Room) {
			continue
		}
		if !p.more(head) {
			after, sure, err := p.hooks.cfg.Rooms.At(ctx, head.Room, p.reached)
			if err != nil {
				return err // the whole batch will be read again
			}
			if !sure {
				after = 0
			}
			p.mu.Lock()
			p.queue.Add(queue.Job{Room: head.Room, After: after, Want: head.Position.Seq})
			p.mu.Unlock()
		}
		p.nudge()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.reached = upTo
	p.queue.Reached(upTo)
	if len(p.told) > toldMax {
		maps.DeleteFunc(p.told, func(room rotunda.RoomID, _ uint64) bool { return !p.queue.Knows(room) })
	}
	return nil
}

// more queues a room's new events if this node knows the room's delivery progress, and reports whether it does.
func (p *post) more(head eventlog.Head) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	after, remembered := p.told[head.Room]
	if !remembered && !p.queue.Knows(head.Room) {
		return false
	}
	p.queue.Add(queue.Job{Room: head.Room, After: after, Want: head.Position.Seq})
	return true
}

func (p *post) nudge() {
	select {
	case p.wake <- struct{}{}:
	default: // a wakeup is already pending
	}
}

// dispatch starts the deliveries that are due, for several rooms concurrently.
func (p *post) dispatch(ctx context.Context) error {
	var sending sync.WaitGroup
	defer sending.Wait()
	for {
		p.mu.Lock()
		job, ok := p.queue.Take(p.hooks.cfg.Now())
		next := p.queue.Timeout()
		p.mu.Unlock()
		if ok {
			sending.Go(func() { p.tell(ctx, job) })
			continue
		}
		var due <-chan time.Time // never
		if !next.IsZero() {
			due = time.After(next.Sub(p.hooks.cfg.Now()))
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-p.wake:
		case <-due:
		}
	}
}

// tell delivers one room's events in order and stops at the first one that the endpoint does not accept.
func (p *post) tell(ctx context.Context, job queue.Job) {
	h := p.hooks
	err := h.cfg.Rooms.Changes(ctx, job.Room, job.After, job.Want, func(c control.Change) error {
		if wanted(p.to.Events, c) {
			if err := p.sendOne(ctx, job, c); err != nil {
				return err
			}
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		p.queue.Told(job, c.State.Seq)
		p.told[job.Room], p.moved = c.State.Seq, true
		return nil
	})
	if errors.Is(err, control.ErrUnknownRoom) || errors.As(err, new(*control.Outside)) { // the room is gone or outside this node's region
		p.mu.Lock()
		p.queue.Told(job, job.Want)
		p.mu.Unlock()
		err = nil
	}
	failed := err != nil && !errors.Is(err, errNotTaken)
	if failed && ctx.Err() == nil {
		h.cfg.Logger.Warn("webhook: what has happened in a room cannot be read, this time", "room", job.Room, "error", err)
	}
	p.mu.Lock()
	p.queue.Put(h.cfg.Now(), job, failed)
	p.mu.Unlock()
	p.nudge()
}

// wanted reports whether a change passes an endpoint's event filter. Snapshots always pass, because they may replace
// events that the endpoint subscribed to.
func wanted(events []string, c control.Change) bool {
	return len(events) == 0 || c.Event.Type == "" || slices.Contains(events, string(c.Event.Type))
}

// messageID returns an ID that is stable across retries. A snapshot and the event with the same sequence number have
// different IDs.
func messageID(c control.Change) string {
	if c.Event.Type == "" {
		return fmt.Sprintf("%s_%d_state", c.State.ID, c.State.Seq)
	}
	return fmt.Sprintf("%s_%d", c.State.ID, c.State.Seq)
}

// sendOne makes one attempt to deliver a change and records the result.
func (p *post) sendOne(ctx context.Context, job queue.Job, c control.Change) error {
	h := p.hooks
	body, err := h.cfg.Encode(c, BodyMax)
	if err != nil {
		return err
	}
	answer, err := p.to.post(ctx, h.cfg.Now(), message{id: messageID(c), body: body})
	if ctx.Err() != nil {
		return ctx.Err()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	now := h.cfg.Now()
	verdict := p.queue.Answered(now, rand.Float64(), job, answer)
	h.cfg.Metrics.WebhookTries.With(string(verdict)).Inc()
	if verdict == queue.Accepted {
		if !c.Event.At.IsZero() {
			h.cfg.Metrics.WebhookDelay.Observe(max(0, now.Sub(c.Event.At).Seconds()))
		}
		p.moved = p.moved || !p.failing.IsZero()
		p.failing, p.reason = time.Time{}, ""
		return nil
	}
	said := explain(answer, err)
	if p.failing.IsZero() || verdict == queue.Ended {
		p.failing, p.moved = now.UTC(), true
		h.cfg.Logger.Warn("webhook: an endpoint does not take a message", "endpoint", p.to.id, "room", job.Room, "verdict", verdict, "reason", said)
	}
	p.reason = said
	return errNotTaken
}

// keepMarks periodically checkpoints the delivery progress and starts the replays that operators request.
func (p *post) keepMarks(ctx context.Context) error {
	tick := time.NewTicker(markEvery)
	defer tick.Stop()
	written := p.hooks.cfg.Now()
	for {
		var lane queue.Lane
		p.hooks.store.look(func(s *queue.State) {
			lane = s.Lanes[p.id]
			lane.Again = maps.Clone(lane.Again)
		})
		if lane.Sender != p.hooks.cfg.Node {
			return errLost
		}
		if err := p.again(ctx, lane.Again); err != nil {
			return err
		}
		p.mu.Lock()
		due := p.moved || len(lane.Again) > 0 || p.hooks.cfg.Now().Sub(written) >= heartbeat
		p.mu.Unlock()
		if due {
			err := p.mark(ctx, lane.Again)
			if errors.Is(err, errLost) {
				return err
			}
			if err == nil {
				written = p.hooks.cfg.Now()
			} // otherwise the next checkpoint includes this progress
		}
		p.hooks.measure()
		select { // rate limit: a checkpoint per message would cost as much as the delivery
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
		}
	}
}

// again queues the replays that an operator requested. An empty room ID retries all pending deliveries immediately.
func (p *post) again(ctx context.Context, rooms map[rotunda.RoomID]uint64) error {
	for room, after := range rooms {
		want := uint64(0)
		if room != "" {
			var err error
			if want, err = p.hooks.cfg.Rooms.Length(ctx, room); err != nil {
				return err
			}
		}
		p.mu.Lock()
		if room == "" {
			p.queue.Hurry()
		} else {
			p.queue.Again(room, after, want)
		}
		p.mu.Unlock()
		p.nudge()
	}
	return nil
}

// mark writes a checkpoint of the delivery progress. done lists the replays that have been started.
func (p *post) mark(ctx context.Context, done map[rotunda.RoomID]uint64) error {
	p.mu.Lock()
	m := p.queue.Mark()
	is := queue.Lane{Log: p.log, UpTo: m.UpTo, Rooms: m.Rooms, Failing: p.failing, Reason: p.reason, Waiting: p.queue.Waiting(), Ended: p.queue.Ended()}
	p.moved = false
	p.mu.Unlock()
	err := p.hooks.store.write(ctx, func(s *queue.State, _ time.Time) (queue.Fact, error) {
		if s.Lanes[p.id].Sender != p.hooks.cfg.Node {
			return queue.Fact{}, errLost
		}
		return queue.Fact{Type: queue.FactTold, Lane: p.id, Is: &is, Done: done}, nil
	})
	if err != nil {
		p.mu.Lock()
		p.moved = true
		p.mu.Unlock()
	}
	return err
}

// measure updates the backlog and failure metrics for all lanes that this node sends.
func (h *Hooks) measure() {
	h.mu.Lock()
	senders := slices.Collect(maps.Values(h.senders))
	h.mu.Unlock()
	waiting, longest := 0, time.Duration(0)
	for _, p := range senders {
		p.mu.Lock()
		waiting += p.queue.Waiting()
		if !p.failing.IsZero() && !p.queue.Ended() { // an unsubscribed endpoint does not count as failing
			longest = max(longest, h.cfg.Now().Sub(p.failing))
		}
		p.mu.Unlock()
	}
	h.cfg.Metrics.WebhookWaiting.Set(float64(waiting))
	h.cfg.Metrics.WebhookFailing.Set(longest.Seconds())
}
