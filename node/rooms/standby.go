package rooms

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"rotunda"
	"rotunda/cascade/plan"
	"rotunda/control"
	"rotunda/control/room"
	"rotunda/node/rooms/desired"
	"rotunda/node/rooms/failover"
)

// writes reports whether this node is the room's home and not its standby.
func (h *home) writes() bool {
	h.mixMu.Lock()
	defer h.mixMu.Unlock()
	return h.part.Writes()
}

// pullOther subscribes to the other home's program if it must be watched. The caller holds h.mu.
func (h *home) pullOther() {
	want := h.other
	h.mixMu.Lock()
	if !h.mixing || want != nil && !h.part.Watches(want.Stream.Epoch) {
		want = nil
	}
	h.mixMu.Unlock()
	old := h.watching
	if old != nil && want != nil && old.Pull == *want {
		return
	}
	h.watching = nil
	h.watches.Store(false)
	if old != nil {
		old.sub.Close()
	}
	if want == nil {
		return
	}
	h.mixMu.Lock()
	h.part.Listen(time.Now())
	h.mixMu.Unlock()
	sub, err := h.mesh.Subscribe(want.Stream, want.Origin, func(f *rotunda.Frame) { h.hear(want.Stream.Epoch, f) }, h.pulls.ways...)
	if err != nil {
		h.logger.Error("the other home of a room cannot be watched", "stream", want.Stream.String(), "origin", want.Origin, "error", err)
		return
	}
	sub.OnPath(func(works bool) {
		h.mixMu.Lock()
		defer h.mixMu.Unlock()
		h.part.Path(works)
	})
	h.watching = &pulled{Pull: *want, sub: sub}
	h.watches.Store(true)
}

// hear receives the other home's program.
func (h *home) hear(epoch rotunda.Epoch, f *rotunda.Frame) {
	h.mixMu.Lock()
	defer h.mixMu.Unlock()
	h.part.Hear(time.Now(), epoch, f.Sources.Len() > 0)
}

// begin makes a standby the home.
func (h *home) begin() {
	h.mixMu.Lock()
	changed := h.part.Take(time.Now())
	if changed {
		h.mixer.Pause()
	}
	h.mixMu.Unlock()
	if changed {
		h.mu.Lock()
		h.review()
		h.pullOther()
		h.mu.Unlock()
		h.hand.soon(time.Now())
	}
}

// step does what is due and returns when to call it again. Only the clock calls it.
func (h *home) step(now time.Time) (next time.Time) {
	h.mu.Lock()
	h.review()
	h.mu.Unlock()
	h.mixMu.Lock()
	if h.rests {
		h.armed = time.Time{}
		h.mixMu.Unlock()
		return time.Time{}
	}
	h.mixer.Spare(h.hand.clock.short.Load() && !h.patient)
	s := h.part.Step(now, h.watches.Load())
	if s.Drop {
		h.mixer.Pause()
	}
	if s.Write {
		if s.Next = h.tick(); !h.mixer.Mixes() {
			s.Next = onGrid(s.Next)
		}
		h.part.Due(s.Next)
	}
	h.armed = s.Next
	talked := now.Sub(h.reported) >= talkEvery
	if talked {
		h.reported = now
	}
	h.mixMu.Unlock()
	if s.Rewatch() {
		h.mu.Lock()
		h.pullOther()
		h.mu.Unlock()
	}
	if s.Claim {
		h.took()
	}
	if s.Doubt {
		h.doubt(h, s.HandOver)
	}
	if talked {
		h.report(h)
	}
	return s.Next
}

// trust records that the log still names this node as home.
func (h *home) trust() {
	h.mixMu.Lock()
	defer h.mixMu.Unlock()
	h.part.Trust(time.Now())
}

// yield stops writing because another node is home.
func (h *home) yield() {
	h.mixMu.Lock()
	defer h.mixMu.Unlock()
	h.part.Yield()
}

// outdone reports whether this home stops because a program of that epoch is heard.
func (h *home) outdone(epoch rotunda.Epoch) bool {
	h.mixMu.Lock()
	defer h.mixMu.Unlock()
	return h.part.Outdone(epoch)
}

// lingers reports whether a home that the log has replaced goes on for a while.
func (h *home) lingers(next rotunda.Epoch) bool {
	h.mixMu.Lock()
	defer h.mixMu.Unlock()
	return h.part.Lingers(next)
}

// outdone runs when listeners here start to receive another epoch. It must not block.
func (r *server) outdone(epoch rotunda.Epoch) {
	r.cfg.Tasks.Start(func(context.Context) {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.home != nil && r.home.outdone(epoch) {
			r.cfg.Logger.Info("another node is home of the room", "room", r.id, "epoch", epoch)
		}
		r.vouch()
	})
}

// vouch reports an epoch to the log that is heard here and that the log has not assigned. The node that sends it may be unable
// to report it. The caller holds r.mu.
func (r *server) vouch() {
	if r.vouches || !r.unknown() {
		return
	}
	r.vouches = r.cfg.Tasks.Start(func(ctx context.Context) {
		defer func() {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.vouches = false
		}()
		for try, random := 1, rand.Float64(); ; try++ {
			select {
			case <-ctx.Done():
				return
			case <-r.life.Done():
				return
			case <-time.After(failover.VouchWait(try, random)):
			}
			r.mu.Lock()
			unknown := r.unknown()
			r.mu.Unlock()
			if !unknown {
				return
			}
			epoch, origin := r.audience.last()
			r.cfg.Logger.Warn("program received that the log has not assigned", "room", r.id, "home", origin, "epoch", epoch)
			_, err := r.cfg.Control.Do(ctx, r.id, room.Actor{System: true}, room.TakeHome{Node: origin, Epoch: epoch})
			if errors.Is(err, room.ErrConflict) || errors.Is(err, control.ErrUnknownRoom) {
				return
			}
		}
	})
}

// unknown reports whether we receive an epoch that the log has not assigned. The caller holds r.mu.
func (r *server) unknown() bool {
	epoch, _ := r.audience.last()
	return r.state != nil && audible(r.state).Unknown(epoch)
}

// retire ends a home that the log has replaced, or whose room is over. If its program is still taken, it goes on until the new one is heard. The
// caller holds r.mu.
func (r *server) retire(h *home, d desired.Duties) {
	if r.state.Phase == room.Ended {
		h.close()
		if r.state.Home == r.cfg.Node {
			r.settleTalk(h)
		}
		return
	}
	r.settleTalk(h)
	next := desired.Pull{Stream: d.Program, Origin: r.state.Home}
	lingers := d.Program != rotunda.StreamID{} && h.pub.Wanted() && h.lingers(d.Program.Epoch)
	if !lingers || !r.cfg.Tasks.Start(func(ctx context.Context) {
		r.listenFor(ctx, next, failover.AfterMax)
		r.mu.Lock()
		delete(r.leaving, h)
		r.mu.Unlock()
		h.close()
	}) {
		h.close()
		return
	}
	r.leaving[h] = struct{}{}
}

// listenFor waits for a frame of a stream, or until the time is over.
func (r *server) listenFor(ctx context.Context, p desired.Pull, atMost time.Duration) {
	heard := make(chan struct{}, 1)
	sub, err := r.cfg.Mesh.Subscribe(p.Stream, p.Origin, func(*rotunda.Frame) {
		select {
		case heard <- struct{}{}:
		default:
		}
	}, r.ways...)
	if err != nil {
		return // the mesh is full: nobody here hears the new home either
	}
	defer sub.Close()
	select {
	case <-heard:
	case <-time.After(atMost):
	case <-r.life.Done():
	case <-ctx.Done():
	}
}

// doubt asks the log whether h is still home. With handOver the log first gives the room to its standby, if there is one.
func (r *server) doubt(h *home, handOver bool) {
	r.cfg.Tasks.Start(func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, failover.AfterMax)
		defer cancel()
		if handOver && !r.cfg.Patient {
			s, err := r.cfg.Control.Do(ctx, r.id, room.Actor{System: true}, room.HandOver{By: r.cfg.Node})
			if err == nil && s.Home != r.cfg.Node {
				r.cfg.Logger.Warn("this node is overloaded: room handed to its standby", "room", r.id, "home", s.Home)
				r.mu.Lock()
				r.terms.Gave(time.Now())
				r.mu.Unlock()
			}
		}
		s, err := r.cfg.Control.Newest(ctx, r.id)
		switch {
		case err != nil: // the log is away: h decides by itself after a while
		case s.Epoch <= h.stream.Epoch: // a lower epoch: the log does not know yet that this node took over
			h.trust()
		default:
			r.cfg.Logger.Info("another node is home of the room", "room", r.id, "home", s.Home, "epoch", s.Epoch)
			h.yield()
		}
	})
}

// claim runs when this node's standby begins to mix. It tells the log until the log has an epoch as high.
func (r *server) claim(epoch rotunda.Epoch) {
	r.cfg.Tasks.Start(func(ctx context.Context) {
		defer r.keep()()
		r.mu.Lock()
		r.taken = epoch
		r.mu.Unlock()
		r.cfg.Logger.Warn("home is silent: taking over the room", "room", r.id, "epoch", epoch)
		for try, needed := 1, r.awaitMajority(ctx, epoch); needed; try++ {
			s, err := r.cfg.Control.Do(ctx, r.id, room.Actor{System: true}, room.TakeHome{Node: r.cfg.Node, Epoch: epoch})
			if err == nil && s.Epoch >= epoch || errors.Is(err, room.ErrConflict) || errors.Is(err, control.ErrUnknownRoom) {
				break
			}
			select {
			case <-ctx.Done():
				return
			case <-time.After(failover.ClaimWait(try)):
			}
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.taken == epoch {
			r.taken = 0
		}
		if r.state != nil {
			r.reconcile()
		}
	})
}

// standbyNews returns the command that names a better standby, if this node is home and there is one.
func (r *server) standbyNews(members []rotunda.Member) (cmd room.StandBy, needed bool) {
	if r.state.Home != r.cfg.Node {
		return cmd, false
	}
	partition := r.cfg.partition()
	members = slices.DeleteFunc(slices.Clone(members), func(m rotunda.Member) bool {
		return partition.Unreachable[m.ID] == plan.Blocked || !partition.Reaches(m.ID) && m.ID != r.state.Standby.Node
	})
	c := desired.Choice{Room: r.id, Home: r.cfg.Node, Now: r.state.Standby.Node, Members: r.state.Fence.Within(members)}
	for _, p := range r.state.Stage() {
		if p.Live {
			c.Speak = append(c.Speak, p.Node)
		}
		c.Attend = append(c.Attend, p.Nodes...)
	}
	cmd = room.StandBy{Node: desired.Choose(c), By: r.cfg.Node}
	return cmd, cmd.Node != r.state.Standby.Node
}

// HandOver gives the rooms that are mixed here to their standbys, until ctx ends. A room without a standby keeps its home.
func (rs *Rooms) HandOver(ctx context.Context) {
	tick := time.NewTicker(handOverEvery)
	defer tick.Stop()
	for {
		for _, id := range rs.homeOf() {
			_, err := rs.cfg.Control.Do(ctx, id, room.Actor{System: true}, room.HandOver{By: rs.cfg.Node})
			if err != nil && ctx.Err() == nil {
				rs.cfg.Logger.Debug("a room is not handed over yet", "room", id, "error", err)
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// handOverEvery is how often HandOver tries again.
const handOverEvery = 100 * time.Millisecond

// Homes counts the rooms whose program is made on this node.
func (rs *Rooms) Homes() int { return len(rs.homeOf()) }

// homeOf lists the rooms whose program is made on this node.
func (rs *Rooms) homeOf() []rotunda.RoomID {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	var list []rotunda.RoomID
	for id, home := range rs.homes {
		if home {
			list = append(list, id)
		}
	}
	return list
}
