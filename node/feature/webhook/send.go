package webhook

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda"
	"rotunda/control"
	"rotunda/control/delivery"
	"rotunda/control/eventlog"
	"rotunda/internal/dependency"
	"rotunda/internal/wait"
	"rotunda/internal/weburl"
	"rotunda/node/feature/webhook/queue"
)

const (
	// deliveredMax is the size above which idle rooms are evicted from sender.delivered. Their progress is then read
	// from the log.
	deliveredMax = 10_000
)

// errTakenOver means that another node has taken over the shard.
var errTakenOver = errors.New("another node has taken over the deliveries")

// errNotAccepted means that the endpoint did not accept a message.
var errNotAccepted = errors.New("the endpoint did not accept the message")

// sender delivers the events of one shard to its endpoint.
type sender struct {
	hooks *Hooks
	id    queue.ShardID
	to    *target
	wake  chan struct{} // capacity 1; signals that there may be work; never closed

	mu        sync.Mutex // guards the rest
	queue     *queue.Queue
	reached   uint64                    // revision up to which the log was read
	delivered map[rotunda.RoomID]uint64 // cache of the last delivered sequence number per room
	log       string
	dirty     bool // there are changes since the last checkpoint
	failing   time.Time
	reason    string
}

// send delivers a shard's events until ctx ends, another node takes over, or the log must be read again.
func (h *Hooks) send(ctx context.Context, id queue.ShardID, endpoint *target) {
	p := &sender{hooks: h, id: id, to: endpoint, wake: make(chan struct{}, 1), delivered: map[rotunda.RoomID]uint64{}}
	if err := p.restore(ctx); err != nil {
		if ctx.Err() == nil {
			h.cfg.Logger.Warn("webhook: failed to load pending deliveries from the control log", "endpoint", endpoint.id, "error", err)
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
		h.updateMetrics()
	}()
	g, gctx := errgroup.WithContext(ctx)
	g.Go(func() error {
		return h.cfg.Rooms.Order(gctx, p.reached, func(upTo uint64, heads []eventlog.Head) error { return p.add(gctx, upTo, heads) })
	})
	g.Go(func() error { return p.dispatch(gctx) })
	g.Go(func() error { return p.runCheckpoints(gctx) })
	err := g.Wait()
	if ctx.Err() != nil {
		p.release(ctx)
		return
	}
	if !errors.Is(err, errTakenOver) {
		h.cfg.Logger.Warn("webhook: restarting deliveries after an error", "endpoint", endpoint.id, "error", err)
	}
}

// release saves the progress and releases the shard, so that another node can resume immediately.
func (p *sender) release(ctx context.Context) {
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), delivery.WriteTimeout)
	defer cancel()
	if p.dirty && p.checkpoint(last, nil) != nil {
		return // other nodes will detect that the sender is gone
	}
	_ = p.hooks.store.Write(last, func(s *queue.State, _ time.Time) (f queue.Entry, err error) {
		if s.Shards[p.id].Sender != p.hooks.cfg.Node {
			return f, errTakenOver
		}
		return queue.Entry{Type: queue.EntryClaimed, Shard: p.id, Update: &queue.Shard{}}, nil
	})
}

// endedMargin allows for clock skew, and for rooms whose end the sender had not yet seen when it wrote its last checkpoint.
const endedMargin = time.Minute

// restore builds the queue from the shard's checkpoint in the webhook stream.
func (p *sender) restore(ctx context.Context) error {
	var shard queue.Shard
	p.hooks.store.View(func(s *queue.State) {
		shard = s.Shards[p.id]
		shard.Rooms = maps.Clone(shard.Rooms)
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
	if err := p.updateUniqueFrom(ctx, log); err != nil {
		return err
	}
	p.log, p.reached, p.failing, p.reason = log, shard.UpTo, shard.Failing, withoutURL(shard.Reason)
	positions := shard.Rooms
	if positions == nil {
		positions = map[rotunda.RoomID]uint64{}
	}
	if shard.Log != log || now < shard.UpTo { // the log was restored and its revisions restarted, so resend the rooms that may have changed
		p.reached = now
		listed, err := rooms.Directory.RoomsNow(ctx)
		if err != nil {
			return err
		}
		since := shard.RestoredFrom
		if since.IsZero() { // the sender has not changed, so no claim has replaced the time of its last report
			since = shard.ReportedAt
		}
		for _, s := range listed {
			active := s.EndedAt == nil || !since.IsZero() && s.EndedAt.After(since.Add(-endedMargin))
			if _, exact := positions[s.ID]; !exact && active && p.owns(ctx, s.ID) {
				positions[s.ID] = 0
			}
		}
	}
	p.queue = queue.NewQueue(p.reached)
	p.queue.RestoreHolds(shard.Holds)
	if shard.Ended {
		p.queue.End()
	}
	for room, after := range positions {
		want, err := rooms.Length(ctx, room)
		if err != nil {
			return err
		}
		after = min(after, want)
		p.delivered[room] = after
		p.queue.Add(queue.Job{Room: room, After: after, Want: want})
	}
	return nil
}

// owns reports whether a room belongs to this shard.
func (p *sender) owns(ctx context.Context, room rotunda.RoomID) bool {
	if residency := p.id.Residency(); len(residency) > 0 {
		return room.Fenced() && slices.Equal(p.hooks.residencyOf(ctx, room), residency)
	}
	return !room.Fenced()
}

// add queues the events appended to the rooms' logs up to the revision upTo.
func (p *sender) add(ctx context.Context, upTo uint64, heads []eventlog.Head) error {
	for _, head := range heads {
		if !p.owns(ctx, head.Room) {
			continue
		}
		if !p.addKnown(head) {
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
		wait.Notify(p.wake)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.reached = upTo
	p.queue.Reached(upTo)
	if len(p.delivered) > deliveredMax {
		maps.DeleteFunc(p.delivered, func(room rotunda.RoomID, _ uint64) bool { return !p.queue.HasPending(room) })
	}
	return nil
}

// addKnown queues a room's new events if this node knows the room's delivery progress. It returns false if the progress
// is unknown.
func (p *sender) addKnown(head eventlog.Head) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	after, cached := p.delivered[head.Room]
	if !cached && !p.queue.HasPending(head.Room) {
		return false
	}
	p.queue.Add(queue.Job{Room: head.Room, After: after, Want: head.Position.Seq})
	return true
}

// dispatch starts the deliveries that are due, for several rooms concurrently.
func (p *sender) dispatch(ctx context.Context) error {
	var sending sync.WaitGroup
	defer sending.Wait()
	for {
		p.mu.Lock()
		job, ok := p.queue.Take(p.hooks.cfg.Now())
		next := p.queue.Timeout()
		p.mu.Unlock()
		if ok {
			sending.Go(func() { p.deliver(ctx, job) })
			continue
		}
		var due <-chan time.Time // a nil channel blocks forever
		if !next.IsZero() {
			due = time.After(next.Sub(p.hooks.cfg.Now()))
		}
		if !wait.Either(ctx, p.wake, due) {
			return ctx.Err()
		}
	}
}

// deliver delivers one room's events in order and stops at the first one that the endpoint does not accept.
func (p *sender) deliver(ctx context.Context, job queue.Job) {
	h := p.hooks
	err := h.cfg.Rooms.Changes(ctx, job.Room, job.After, job.Want, func(c control.Change) error {
		if wanted(p.to.Events, c) {
			if err := p.sendOne(ctx, job, c); err != nil {
				return err
			}
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		p.queue.Delivered(job, c.State.Seq)
		p.delivered[job.Room], p.dirty = c.State.Seq, true
		return nil
	})
	if errors.Is(err, control.ErrUnknownRoom) || errors.As(err, new(*control.Outside)) { // the room is gone or outside this node's region
		p.mu.Lock()
		p.queue.Delivered(job, job.Want)
		p.mu.Unlock()
		err = nil
	}
	failed := err != nil && !errors.Is(err, errNotAccepted)
	if failed && ctx.Err() == nil {
		h.cfg.Logger.Warn("webhook: failed to read a room's events; will retry", "room", job.Room, "error", err)
	}
	p.mu.Lock()
	p.queue.Put(h.cfg.Now(), job, failed)
	p.mu.Unlock()
	wait.Notify(p.wake)
}

// wanted reports whether a change passes an endpoint's event filter. Snapshots always pass, because they may replace
// events that the endpoint subscribed to.
func wanted(events []string, c control.Change) bool {
	return len(events) == 0 || c.Event.Body == nil || slices.Contains(events, string(c.Event.Type()))
}

// sendOne makes one attempt to deliver a change and records the result.
func (p *sender) sendOne(ctx context.Context, job queue.Job, c control.Change) error {
	h := p.hooks
	body, err := h.cfg.Encode(c, BodyMax)
	if err != nil {
		return err
	}
	response, err := p.to.post(ctx, h.cfg.Now(), message{id: messageID(c, body, p.uniqueFrom(), h.cfg.Now()), body: body})
	if ctx.Err() != nil {
		return ctx.Err()
	}
	h.cfg.Dependencies.Record(dependency.Webhook, p.to.name(), fault(response, err))
	p.mu.Lock()
	defer p.mu.Unlock()
	now := h.cfg.Now()
	verdict := p.queue.RecordResponse(now, rand.Float64(), job, response)
	h.cfg.Metrics.WebhookTries.With(string(verdict)).Inc()
	if verdict == queue.Accepted {
		if !c.Event.At.IsZero() {
			h.cfg.Metrics.WebhookDelay.Observe(max(0, now.Sub(c.Event.At).Seconds()))
		}
		if !p.failing.IsZero() {
			p.dirty = true
			wait.Notify(p.wake) // the success may have ended the backoff of other rooms
		}
		p.failing, p.reason = time.Time{}, ""
		return nil
	}
	reason := explain(response, err)
	if p.failing.IsZero() || verdict == queue.Ended {
		p.failing, p.dirty = now.UTC(), true
		h.cfg.Logger.Warn("webhook: delivery failed", "endpoint", p.to.id, "host", weburl.Origin(p.to.URL),
			"room", job.Room, "verdict", verdict, "reason", reason)
	}
	p.dirty = p.dirty || response.RetryAfter > 0 || reason != p.reason
	p.reason = reason
	return errNotAccepted
}

// runCheckpoints periodically checkpoints the delivery progress and starts the replays that operators request.
func (p *sender) runCheckpoints(ctx context.Context) error {
	tick := time.NewTicker(delivery.CheckpointEvery)
	defer tick.Stop()
	written := p.hooks.cfg.Now()
	for {
		var shard queue.Shard
		p.hooks.store.View(func(s *queue.State) {
			shard = s.Shards[p.id]
			shard.Replays = maps.Clone(shard.Replays)
		})
		if shard.Sender != p.hooks.cfg.Node {
			return errTakenOver
		}
		if err := p.replay(ctx, shard.Replays); err != nil {
			return err
		}
		p.mu.Lock()
		due := p.dirty || len(shard.Replays) > 0 || p.hooks.cfg.Now().Sub(written) >= delivery.Heartbeat
		p.mu.Unlock()
		if due {
			err := p.checkpoint(ctx, shard.Replays)
			if errors.Is(err, errTakenOver) {
				return err
			}
			if err == nil {
				written = p.hooks.cfg.Now()
			} // after an error, the next checkpoint includes this progress
		}
		p.hooks.updateMetrics()
		if !wait.Receive(ctx, tick.C) { // wait for the tick: a checkpoint per message would cost as much as the delivery
			return ctx.Err()
		}
	}
}

// replay queues the replays that an operator requested. An empty room ID retries all pending deliveries immediately.
func (p *sender) replay(ctx context.Context, rooms map[rotunda.RoomID]uint64) error {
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
			p.queue.ResetBackoff()
		} else {
			p.queue.Replay(room, after, want)
		}
		p.mu.Unlock()
		wait.Notify(p.wake)
	}
	return nil
}

// checkpoint writes a checkpoint of the delivery progress. done lists the replays that have been started.
func (p *sender) checkpoint(ctx context.Context, done map[rotunda.RoomID]uint64) error {
	p.mu.Lock()
	m := p.queue.Checkpoint()
	update := queue.Shard{Log: p.log, UpTo: m.UpTo, Rooms: m.Rooms, Holds: m.Holds, Failing: p.failing, Reason: p.reason, Waiting: p.queue.Waiting(), Ended: p.queue.Ended()}
	p.dirty = false
	p.mu.Unlock()
	err := p.hooks.store.Write(ctx, func(s *queue.State, _ time.Time) (queue.Entry, error) {
		if s.Shards[p.id].Sender != p.hooks.cfg.Node {
			return queue.Entry{}, errTakenOver
		}
		return queue.Entry{Type: queue.EntryProgress, Shard: p.id, Update: &update, Done: done}, nil
	})
	if err != nil {
		p.mu.Lock()
		p.dirty = true
		p.mu.Unlock()
	}
	return err
}

// updateMetrics updates the backlog and failure metrics for all shards that this node sends.
func (h *Hooks) updateMetrics() {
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
