package sim

import (
	"maps"
	"slices"
	"time"

	"rotunda"
	"rotunda/cascade/relay"
	"rotunda/control/room"
	"rotunda/node/rooms/desired"
	"rotunda/node/rooms/failover"
)

// This file runs package takeover as package node does. What a frame holds is only whose voice.
const (
	// talkHold is for how long a speaker counts as talking after a frame: what the mixer's jitter buffer hides.
	talkHold = 60 * time.Millisecond
	// silenceEvery is how often a mixer writes a frame while nobody talks.
	silenceEvery = 400 * time.Millisecond
)

// home is a room's mixer, be it home or standby.
type home struct {
	id      rotunda.StreamID
	stream  *relay.Stream
	part    failover.Home
	seq     rotunda.Seq
	mixing  bool // somebody takes the stream
	ended   bool // it is taken out of the mesh
	wrote   time.Duration
	higher  time.Duration // since when the log has a higher epoch; 0: it has not
	talking map[rotunda.UserID]time.Duration
}

// clock is the node's clock as packages take it: it does not jump, whatever the wall clock does.
func (n *node) clock() time.Time { return start.Add(n.w.now) }

// mix makes this node the room's home or standby, or no more.
func (s *served) mix() {
	n, d := s.n, s.duties
	stream, mixes := d.Mixes()
	mixes = mixes && s.ready
	if n.w.cfg.broken.sameEpoch {
		stream.Epoch = d.Program.Epoch
	}
	if old := s.home; old != nil && (!mixes || old.id != stream) {
		s.home = nil
		s.retire(old)
	}
	if mixes && s.home == nil {
		h := &home{id: stream, stream: n.core.Publish(stream), part: failover.New(n.clock(), stream.Epoch, d.Home, new(failover.HandoverBackoff).MinTenure(n.clock())), talking: map[rotunda.UserID]time.Duration{}}
		h.mixing = h.stream.Wanted() || n.w.cfg.broken.sameEpoch
		s.home = h
		s.tick(h)
	}
	if s.home != nil && d.Home {
		s.home.part.SetAlone(d.Watch == nil)
		s.home.part.Promote(n.clock())
	}
}

// retire ends a home that the log does not want any more; while its program is taken it goes on until the new one is heard.
func (s *served) retire(h *home) {
	n := s.n
	if !h.part.Lingers(s.duties.Program.Epoch) || !h.stream.Wanted() {
		s.end(h)
		return
	}
	s.retired = append(s.retired, h)
	n.later(failover.LingerMax, func() { s.end(h) })
}

// end takes a home out of the mesh.
func (s *served) end(h *home) {
	if h.ended || s.n.w.cfg.broken.homeStays {
		return
	}
	h.ended = true
	s.n.core.Unpublish(h.id)
	if i := slices.Index(s.retired, h); i >= 0 {
		s.retired = slices.Delete(s.retired, i, i+1)
		s.pull()
	}
}

// outdone is told that a program of that epoch is heard here: older ones stop.
func (s *served) outdone(epoch rotunda.Epoch) {
	if s.n.w.cfg.broken.homeStays {
		return
	}
	for _, h := range slices.Clone(s.retired) {
		if h.id.Epoch < epoch {
			s.end(h)
		}
	}
	if s.home != nil {
		s.home.part.Superseded(epoch)
	}
}

// tick is the mixer's clock.
func (s *served) tick(h *home) {
	n, w := s.n, s.n.w
	life := n.life
	w.after(rotunda.FrameDuration, func() {
		if h.ended || n.life != life || !n.up {
			return
		}
		s.tick(h)
		switch {
		case n.hung:
		case !h.mixing:
			h.part.Pause()
		default:
			s.step(h)
		}
	})
}

// step does what is due.
func (s *served) step(h *home) {
	n, now := s.n, s.n.clock()
	for !h.ended {
		do := h.part.Step(now, s.home == h && s.duties.Watch != nil)
		if do.Rewatch() {
			s.pull()
		}
		if do.Claim {
			s.claim(h.id.Epoch, 1)
		}
		if do.HandOver {
			n.w.command(n, s.log, room.Actor{System: true}, room.HandOver{By: n.id}, nil)
		}
		if do.Verify {
			s.doubt(h)
		}
		if do.Write {
			s.write(h)
			h.part.Due(now.Add(rotunda.FrameDuration))
			return
		}
		if do.Next.After(now) {
			return
		}
	}
}

// doubt asks the log whether h is home still.
func (s *served) doubt(h *home) {
	n, w := s.n, s.n.w
	leader, ok := w.reaches(n)
	if !ok {
		return
	}
	n.later(w.way(n.index, leader)+w.way(leader, n.index), func() {
		if s.log.state.Epoch > h.id.Epoch {
			h.part.Yield()
		} else {
			h.part.Confirm(n.clock())
		}
	})
}

// write makes the frame that is due, if it is worth one.
func (s *served) write(h *home) {
	n, w := s.n, s.n.w
	f := rotunda.Frame{
		Seq: h.seq + 1, Timestamp: uint32(w.now / rotunda.FrameDuration * rotunda.FrameTicks), Origin: rotunda.Micros(start.Add(w.now + n.skew)), Payload: payload,
	}
	for _, u := range slices.Sorted(maps.Keys(h.talking)) {
		if w.now-h.talking[u] < talkHold {
			f.Sources.Add(s.state.SSRC(u))
		}
	}
	silence := f.Sources.Len() == 0
	if silence && w.now-h.wrote < silenceEvery || !h.part.ShouldWrite(n.clock(), silence) {
		return
	}
	h.wrote = w.now
	h.seq++
	w.checkHome(n, s.log.index, h)
	n.core.Keep(h.stream, &f)
	n.forward(h.stream, &packet{frame: f, room: s.log.index, from: n.index, sent: w.now, program: true}, 0)
}

// claim tells the log of a takeover, until it knows.
func (s *served) claim(epoch rotunda.Epoch, try int) {
	n, w := s.n, s.n.w
	if s.taken != epoch {
		s.taken = epoch
		w.tell("%s takes over %s with epoch %d", n.id, s.log.id, epoch)
		s.reconcile()
	}
	w.command(n, s.log, room.Actor{System: true}, room.TakeHome{Node: n.id, Epoch: epoch}, func(ok bool) {
		switch {
		case n.served[s.log.index] != s || s.taken != epoch:
		case s.state.Epoch >= epoch || ok:
			s.taken = 0
			s.reconcile()
		default:
			n.later(failover.ClaimWait(try, w.dice.unit()), func() {
				if s.taken == epoch {
					s.claim(epoch, try+1)
				}
			})
		}
	})
}

// vouch tells the log of an epoch that is heard here and that nobody has by the log.
func (s *served) vouch() {
	n, w := s.n, s.n.w
	unknown := func() bool {
		return desired.Room{Live: s.state.Phase == room.Live, Epoch: s.state.Epoch, Next: s.state.Standby.Epoch}.Unknown(s.epoch)
	}
	if s.vouches || w.cfg.broken.unknown || !unknown() {
		return
	}
	s.vouches = true
	n.later(failover.ReportAfter, func() {
		s.vouches = false
		if unknown() {
			w.tell("%s vouches for epoch %d of %s", n.id, s.epoch, s.log.id)
			w.command(n, s.log, room.Actor{System: true}, room.TakeHome{Node: s.origin, Epoch: s.epoch}, func(bool) { s.vouch() })
		}
	})
}

// standby has home name who shall stand by, where there is a better one.
func (s *served) standby() {
	n, w := s.n, s.n.w
	if s.state.Home != n.id || !s.ready {
		return
	}
	w.request(n, s.log.id, n.index, nil)
	c := desired.Choice{Room: s.log.id, Home: n.id, Current: s.state.Standby.Node, Members: s.state.Fence.Within(w.members)}
	if w.cfg.broken.anyStandby {
		c.Members = w.members
	}
	for _, p := range s.state.Stage() {
		if p.Live {
			c.SpeakerNodes = append(c.SpeakerNodes, p.Node)
		}
		c.StageNodes = append(c.StageNodes, p.Nodes...)
	}
	if id := desired.Choose(c); id != s.state.Standby.Node {
		w.command(n, s.log, room.Actor{System: true}, room.StandBy{Node: id, By: n.id}, nil)
	}
}
