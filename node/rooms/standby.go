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
	"rotunda/internal/wait"
	"rotunda/node/rooms/desired"
	"rotunda/node/rooms/failover"
)

// writes reports whether this node is the room's home and not its standby.
func (h *home) writes() bool {
	h.mixMu.Lock()
	defer h.mixMu.Unlock()
	return h.role.Writes()
}

// watchOther subscribes to the other node's program if failover requires watching it, and unsubscribes otherwise. The
// caller holds h.mu.
func (h *home) watchOther() {
	want := h.other
	h.mixMu.Lock()
	if !h.mixing || want != nil && !h.role.Watches(want.Stream.Epoch) {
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
	h.role.Listen(time.Now())
	h.mixMu.Unlock()
	sub, err := h.mesh.Subscribe(want.Stream, want.Origin, func(f *rotunda.Frame) { h.otherFrame(want.Stream.Epoch, f) }, h.pulls.options...)
	if err != nil {
		h.logger.Error("cannot subscribe to the other home's program", "stream", want.Stream.String(), "origin", want.Origin, "error", err)
		return
	}
	h.watching = &pulled{Pull: *want, sub: sub}
	h.watches.Store(true)
}

// otherFrame passes a frame of the watched program to the failover logic. On a standby, that is the home's program. On
// a suspended home, it is the standby's.
func (h *home) otherFrame(epoch rotunda.Epoch, f *rotunda.Frame) {
	h.mixMu.Lock()
	defer h.mixMu.Unlock()
	h.role.Receive(time.Now(), epoch, f.Sources.Len() > 0)
}

// promote makes a standby the home.
func (h *home) promote() {
	h.mixMu.Lock()
	changed := h.role.Promote(time.Now())
	if changed {
		h.pauseMixers()
	}
	h.mixMu.Unlock()
	if changed {
		h.mu.Lock()
		h.updateMixing()
		h.updateSubscriptions()
		h.mu.Unlock()
		h.timer.schedule(time.Now())
	}
}

// step does the work that is due and returns when to run again. Only the clock calls it.
func (h *home) step(now time.Time) (next time.Time) {
	h.mu.Lock()
	h.updateMixing()
	congested := h.watching != nil && h.watching.sub.Congested()
	direct := h.watching != nil && h.watching.sub.Direct()
	h.mu.Unlock()
	h.mixMu.Lock()
	h.role.Direct(direct)
	if congested {
		h.role.Congested(now)
	}
	if h.idle {
		h.nextStep = time.Time{}
		h.mixMu.Unlock()
		return time.Time{}
	}
	for _, m := range h.mixers {
		m.SetOverloaded(h.timer.clock.overloaded.Load() && !h.ignoreOverload)
	}
	s := h.role.Step(now, h.watches.Load())
	if s.Drop {
		h.pauseMixers()
	}
	if s.Write {
		s.Next = h.tick()
		h.role.Due(s.Next)
	}
	h.nextStep = s.Next
	talked := now.Sub(h.reported) >= talkEvery
	if talked {
		h.reported = now
	}
	h.mixMu.Unlock()
	if s.Rewatch() {
		h.mu.Lock()
		h.updateSubscriptions()
		h.mu.Unlock()
	}
	if s.Claim {
		h.onTakeover()
	}
	if s.Verify {
		h.onStall(h, s.HandOver)
	}
	if talked {
		h.report(h)
	}
	return s.Next
}

// confirm records that the log still names this node as home.
func (h *home) confirm() {
	h.mixMu.Lock()
	defer h.mixMu.Unlock()
	h.role.Confirm(time.Now())
}

// yield stops writing because another node is home.
func (h *home) yield() {
	h.mixMu.Lock()
	defer h.mixMu.Unlock()
	h.role.Yield()
}

// superseded records that a program of the given epoch has arrived, and reports whether this home stops as a result.
func (h *home) superseded(epoch rotunda.Epoch) bool {
	h.mixMu.Lock()
	defer h.mixMu.Unlock()
	return h.role.Superseded(epoch)
}

// lingers reports whether h should keep publishing its program until the new home's program, of epoch next, arrives.
func (h *home) lingers(next rotunda.Epoch) bool {
	h.mixMu.Lock()
	defer h.mixMu.Unlock()
	return h.role.Lingers(next)
}

// epochChanged is called when local listeners start to receive a program of another epoch. It stops this node's home if
// that epoch supersedes it, and reports the epoch if the log has not assigned it. It runs on the media path, so it must
// not block.
func (r *server) epochChanged(epoch rotunda.Epoch) {
	r.cfg.Tasks.Start(func(context.Context) {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.home != nil && r.home.superseded(epoch) {
			r.cfg.Logger.Info("another node has become the room's home", "room", r.id, "epoch", epoch)
		}
		r.reportEpoch()
	})
}

// reportEpoch checks whether this node receives a program whose epoch the log has not assigned. That means that another
// node has taken over without recording it, possibly because it cannot reach the log. After a delay, reportEpoch
// records the takeover on that node's behalf. The caller holds r.mu.
func (r *server) reportEpoch() {
	if r.reportingEpoch || !r.epochUnassigned() {
		return
	}
	r.reportingEpoch = r.cfg.Tasks.Start(func(ctx context.Context) {
		defer func() {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.reportingEpoch = false
		}()
		for try := 1; ; try++ {
			select {
			case <-ctx.Done():
				return
			case <-r.life.Done():
				return
			case <-time.After(failover.ReportWait(try, rand.Float64())):
			}
			r.mu.Lock()
			unknown := r.epochUnassigned()
			r.mu.Unlock()
			if !unknown {
				return
			}
			epoch, origin := r.receivers.last()
			r.cfg.Logger.Warn("receiving a program whose epoch the log has not assigned", "room", r.id, "home", origin, "epoch", epoch)
			_, err := r.cfg.Control.Do(ctx, r.id, room.Actor{System: true}, room.TakeHome{Node: origin, Epoch: epoch})
			if errors.Is(err, room.ErrConflict) || errors.Is(err, control.ErrUnknownRoom) {
				return
			}
		}
	})
}

// epochUnassigned reports whether this node receives an epoch that the log has not assigned. The caller holds r.mu.
func (r *server) epochUnassigned() bool {
	epoch, _ := r.receivers.last()
	return r.state != nil && desiredRoom(r.state).Unknown(epoch)
}

// retire closes h because the room has ended or the log has assigned a new home. In the second case, h may keep
// publishing until its last subscriber has the new home's program, for at most failover.LingerMax. A subscriber may first
// have to open a link to the new home. A recording continues for recordOverlap. The caller holds r.mu.
func (r *server) retire(h *home, d desired.Duties) {
	if r.state.Phase == room.Ended {
		h.close()
		if r.state.Home == r.cfg.Node {
			r.reportFinalTalk(h)
		}
		return
	}
	r.reportFinalTalk(h)
	lingers := d.Program != rotunda.StreamID{} && h.hasSubscribers() && h.lingers(d.Program.Epoch)
	records, retired := h.recordTarget.Load() != nil, time.Now()
	if !lingers && !records || !r.cfg.Tasks.Start(func(ctx context.Context) {
		if lingers {
			r.awaitUnsubscribed(ctx, h)
			h.stopProgram()
		}
		if records {
			wait.Sleep(r.life, recordOverlap-time.Since(retired))
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.leaving, h)
		h.record(nil)
		r.record()
	}) {
		h.close()
		return
	}
	if r.leaving[h] = struct{}{}; !lingers {
		h.stopProgram()
	}
}

// awaitUnsubscribed waits until h has no subscribers, for at most failover.LingerMax.
func (r *server) awaitUnsubscribed(ctx context.Context, h *home) {
	ctx, cancel := context.WithTimeout(ctx, failover.LingerMax)
	defer cancel()
	for h.hasSubscribers() && r.life.Err() == nil && wait.Sleep(ctx, failover.CheckEvery) {
	}
}

// verifyHome runs after a stall. It checks in the log whether this node is still the home, and then resumes or stops h
// accordingly. If handOver is set, it first tries to hand the room to its standby.
func (r *server) verifyHome(h *home, handOver bool) {
	r.cfg.Tasks.Start(func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, failover.LingerMax)
		defer cancel()
		if handOver && !r.cfg.IgnoreOverload {
			s, err := r.cfg.Control.Do(ctx, r.id, room.Actor{System: true}, room.HandOver{By: r.cfg.Node})
			if err == nil && s.Home != r.cfg.Node {
				r.cfg.Logger.Warn("this node is overloaded: room handed to its standby", "room", r.id, "home", s.Home)
				r.mu.Lock()
				r.backoff.Record(time.Now())
				r.mu.Unlock()
			}
		}
		s, err := r.cfg.Control.Sync(ctx, r.id)
		switch {
		case err != nil: // the log is unavailable; h resumes by itself after a timeout
		case s.Epoch <= h.stream.Epoch: // a lower epoch means that this node's takeover is not in the log yet
			h.confirm()
		default:
			r.cfg.Logger.Info("another node has become the room's home", "room", r.id, "home", s.Home, "epoch", s.Epoch)
			h.yield()
		}
	})
}

// claim records in the log that this node, the standby, has taken over the room with the given epoch. It retries in the
// background until the log has that epoch or a higher one, or rejects the takeover.
func (r *server) claim(epoch rotunda.Epoch) {
	r.cfg.Tasks.Start(func(ctx context.Context) {
		defer r.Retain()()
		r.mu.Lock()
		r.takeoverEpoch = epoch
		r.mu.Unlock()
		r.cfg.Logger.Warn("the home's program has stopped: taking over the room", "room", r.id, "epoch", epoch)
		for try, needed := 1, r.awaitMajority(ctx, epoch); needed; try++ {
			s, err := r.cfg.Control.Do(ctx, r.id, room.Actor{System: true}, room.TakeHome{Node: r.cfg.Node, Epoch: epoch})
			if err == nil && s.Epoch >= epoch || errors.Is(err, room.ErrConflict) || errors.Is(err, control.ErrUnknownRoom) {
				break
			}
			if !wait.Sleep(ctx, failover.ClaimWait(try, rand.Float64())) {
				return
			}
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.takeoverEpoch == epoch {
			r.takeoverEpoch = 0
		}
		if r.state != nil {
			r.reconcile()
		}
	})
}

// standbyCommand returns a command that changes the room's standby. needed is true only if this node is the home and
// the best choice differs from the current standby.
func (r *server) standbyCommand(members []rotunda.Member) (cmd room.StandBy, needed bool) {
	if r.state.Home != r.cfg.Node {
		return cmd, false
	}
	partition := r.cfg.partition()
	members = slices.DeleteFunc(slices.Clone(members), func(m rotunda.Member) bool {
		return partition.Unreachable[m.ID] == plan.Blocked || !partition.Reaches(m.ID) && m.ID != r.state.Standby.Node
	})
	c := desired.Choice{Room: r.id, Home: r.cfg.Node, Current: r.state.Standby.Node, Members: r.state.Fence.Within(members)}
	for _, p := range r.state.Stage() {
		if p.Live {
			c.SpeakerNodes = append(c.SpeakerNodes, p.Node)
		}
		c.StageNodes = append(c.StageNodes, p.Nodes...)
	}
	for _, m := range c.Members {
		if r.cannotRecord(m.ID) {
			c.Full = append(c.Full, m.ID)
		}
	}
	cmd = room.StandBy{Node: desired.Choose(c), By: r.cfg.Node}
	return cmd, cmd.Node != r.state.Standby.Node
}

// HandOver hands the rooms whose home is this node to their standbys, and retries until ctx ends. A room without a
// standby keeps its home.
func (rs *Rooms) HandOver(ctx context.Context) {
	tick := time.NewTicker(handOverEvery)
	defer tick.Stop()
	for {
		for _, id := range rs.homeRooms() {
			_, err := rs.cfg.Control.Do(ctx, id, room.Actor{System: true}, room.HandOver{By: rs.cfg.Node})
			if err != nil && ctx.Err() == nil {
				rs.cfg.Logger.Debug("cannot hand over the room yet", "room", id, "error", err)
			}
		}
		if !wait.Receive(ctx, tick.C) {
			return
		}
	}
}

// handOverEvery is how often HandOver retries.
const handOverEvery = 100 * time.Millisecond

// Homes counts the rooms whose home is this node.
func (rs *Rooms) Homes() int { return len(rs.homeRooms()) }

// homeRooms lists the rooms whose home is this node.
func (rs *Rooms) homeRooms() []rotunda.RoomID {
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
