package media

import (
	"slices"
	"time"

	"rotunda"
	"rotunda/node/media/egress"
)

// These constants tune overload control: an overloaded node puts several frames into each packet, in every room.
// That helps because sending takes half of a node's CPU time, and the kernel's cost depends on the number of packets.
// Adding a second frame delays the first by 20 ms, but a saturated core delays all frames for longer and eventually
// drops them.
const (
	// usualFramesMax is the most frames per packet, unless the node is saturated or has too many listeners; see capacity.
	usualFramesMax = 3
	// mergeMoreAt is the CPU utilization at which a node puts one more frame into each packet. The remaining quarter of
	// a core is needed when the garbage collector runs.
	mergeMoreAt = 0.75
	// sendingMin is the share of a core that sending must take before other work, such as a burst of joins, makes a node
	// merge frames. Merging saves at most half of it, and less would not be worth the delay.
	sendingMin = 0.25
	// mergeLessBelow is the predicted utilization below which a node returns to fewer frames per packet.
	mergeLessBelow = 0.7
	// longLessBelow replaces mergeLessBelow for packets of more than usualFramesMax frames, which add much more delay.
	longLessBelow = 0.85
	// savingMin is the share of a core that each frame beyond usualFramesMax must save.
	savingMin = 0.03
	// processFull is the CPU utilization at which the node is saturated, and stops sending redundant audio.
	processFull = 0.92
	// overloadSessionsMin is the minimum number of sessions for overload control. With fewer, the load does not come
	// from packets, and merging would not help.
	overloadSessionsMin = 200
	// overloadGrace is the extra time that an overloaded node waits for the remaining frames of a merged packet. They
	// are often queued in its own socket. Without the wait, the node would send more packets the further it fell
	// behind.
	overloadGrace = 2 * rotunda.FrameDuration
)

// load describes a node's utilization in the last second.
type load struct {
	media      float64 // highest utilization of the reader and any shard
	busy       float64 // the higher of media and the utilization of the whole process
	latest     float64 // the utilization of the process, even if it has only just risen
	sending    float64 // the part of busy that grows with the number of packets
	sessions   int
	overloaded bool // the reader is behind or loses packets, or the cores are full
}

// frames returns the number of frames per packet for this load, given the current number.
func (l load) frames(current int) int {
	switch {
	case l.sessions < overloadSessionsMin:
		return 1
	case current >= usualFramesMax:
		if l.overloaded && l.busy >= processFull && l.sending/float64(current+1) >= savingMin {
			return min(current+1, egress.MergeMax)
		}
	case l.media >= mergeMoreAt, l.busy >= mergeMoreAt && (l.overloaded || l.sending >= sendingMin):
		return current + 1
	}
	for fewer := 1; fewer < current; fewer++ {
		extra := l.sending * float64(current-fewer) / float64(fewer)
		predicted := max(l.busy, l.latest) + extra
		if predicted < mergeLessBelow || fewer >= usualFramesMax && (predicted < longLessBelow || extra < savingMin/2) {
			return fewer
		}
	}
	return current
}

// processLoad measures the CPU utilization of the whole process. On one core, the reader and the shard compete with
// each other, the room clocks and the control plane, so the core saturates before either of them looks busy.
type processLoad struct {
	cpu   func() time.Duration // nil: unknown
	cores float64
	at    time.Time
	used  time.Duration
	last  float64
}

// measure returns the lower utilization of the last two intervals between calls, so that one second of garbage
// collection does not count as sustained load.
func (p *processLoad) measure(now time.Time) float64 {
	if p.cpu == nil {
		return 0
	}
	used, before := p.cpu(), p.last
	if elapsed := now.Sub(p.at); elapsed > 0 && !p.at.IsZero() {
		p.last = float64(used-p.used) / float64(elapsed) / p.cores
	}
	p.at, p.used = now, used
	return min(before, p.last)
}

// controlOverload measures the load and adjusts the redundancy budgets, the frames per packet and the capacity.
// Run calls it about once a second, after checkDrops.
func (s *Server) controlOverload(now time.Time) {
	reader, process := s.evaluateReaders(now), s.process.measure(now)
	l := load{media: reader, latest: s.process.last}
	// When the reader drops packets, listeners report them as lost. Sending those listeners redundant audio would put
	// the reader further behind, so an overloaded node grants no redundancy.
	l.overloaded = s.behind() || s.dropped.sessionAt.Equal(now) || process > processFull
	for _, sh := range s.shards {
		sh.measure(now)
		n := int(sh.sessions.Load())
		sh.budget.renew(n, max(reader, process, sh.share()), sh.full() || l.overloaded)
		l.media, l.sending, l.sessions = max(l.media, sh.share()), l.sending+sh.share(), l.sessions+n
	}
	s.loop.Store(uint32(1000 * l.media))
	l.busy = max(l.media, process)
	l.sending = min(l.sending, l.busy) // the shards' shares can add up to more, if the reader does their work
	s.capacity.evaluate()
	current := int(s.frames.Load())
	s.setFrames(max(l.frames(current), s.capacity.longFrames(int(float64(l.sessions)/s.cores), current)))
}

// grace returns how much longer than usual the room waits for the remaining frames of a merged packet. In a large room, they
// often wait for the previous packet's fan-out, and an incomplete group costs thousands of extra packets.
func (r *Room) grace() time.Duration {
	if r.server.frames.Load() > 1 || r.size() >= threeFrom {
		return overloadGrace
	}
	return 0
}

// setFrames sets the minimum number of frames per packet for all rooms.
func (s *Server) setFrames(frames int) {
	s.frames.Store(int32(frames))
	s.metrics.EgressFrames.Set(float64(frames))
}

// lateAfter is the wait of a packet at which the node's other work must give way.
const lateAfter = 25 * time.Millisecond

// Late reports whether packets wait too long for their turn.
func (s *Server) Late() bool {
	return slices.ContainsFunc(s.shards, func(sh *shard) bool { return time.Duration(sh.waited.Load()) > lateAfter })
}

// Struggles reports whether the node itself has delayed or dropped its listeners' packets in the last two seconds.
func (s *Server) Struggles(now time.Time) bool {
	since := now.Add(-2 * time.Second)
	return s.Late() || s.behind() || s.lostAt.Load() >= s.clock.nanos(since) || s.bandwidth.lostSince(since)
}
