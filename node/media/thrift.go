package media

import (
	"time"

	"rotunda"
	"rotunda/node/media/egress"
)

// A node that is short of time puts two or three frames into a packet in every room. Sending takes half of its time, and the kernel charges by the
// packet. A second frame delays the first by 20 ms. A full core delays all frames for longer, and then loses them.
const (
	// busyForMore is the load from which a packet gets one more frame. The garbage collector takes the last quarter of a core when it runs.
	busyForMore = 0.75
	// calmForFewer is the load that a node must expect to stay below with fewer frames, before it goes back to them.
	calmForFewer = 0.7
	// processFull is the share of its cores from which a process has no time for redundancy.
	processFull = 0.92
	// thriftFrom is the fewest sessions with which a node merges. With fewer, something other than packets takes the time, and merging would not help.
	thriftFrom = 200
	// thriftGrace is how much longer such a node waits for the last frames of a group. They are often in its own socket. If it gave them up, it
	// would send more packets the later it is.
	thriftGrace = 2 * rotunda.FrameDuration
)

// load is what a node did in the last second.
type load struct {
	busy     float64 // share of the time: that of the reader, a shard or the whole process, whichever is highest
	sending  float64 // the part of busy that grows with the number of packets
	sessions int
}

// frames returns how many frames share a packet at that load. now is the present number.
func (l load) frames(now int) int {
	switch {
	case l.sessions < thriftFrom:
		return 1
	case l.busy >= busyForMore:
		return min(now+1, egress.MergeMax)
	}
	for fewer := 1; fewer < now; fewer++ {
		if l.busy+l.sending*float64(now-fewer)/float64(fewer) < calmForFewer {
			return fewer
		}
	}
	return now
}

// processLoad measures the share of its cores that the whole process uses. On one core the reader and the shard share the time with each other,
// the rooms' clocks and the control plane, so the core is full before either of them looks busy.
type processLoad struct {
	cpu   func() time.Duration // nil: unknown
	cores int
	at    time.Time
	used  time.Duration
	last  float64
}

// measure returns the lower share of the last two intervals between calls. One second of garbage collection is no load that lasts.
func (p *processLoad) measure(now time.Time) float64 {
	if p.cpu == nil {
		return 0
	}
	used, before := p.cpu(), p.last
	if past := now.Sub(p.at); past > 0 && !p.at.IsZero() {
		p.last = float64(used-p.used) / float64(past) / float64(p.cores)
	}
	p.at, p.used = now, used
	return min(before, p.last)
}

// judge measures the load, and adapts the renditions to it. Its one caller calls it about once a second, after hearken.
func (s *Server) judge(now time.Time) {
	reader, process := s.backlog.judge(now), s.process.measure(now)
	l := load{busy: max(reader, process)}
	// Listeners report what the reader loses as their own loss. To help them would put it further behind.
	loses := s.backlog.behind.Load() || s.dropped.at.Equal(now) || process > processFull
	for _, sh := range s.shards {
		sh.measure(now)
		n := int(sh.sessions.Load())
		sh.ration.renew(n, max(reader, process, sh.share()), sh.full() || loses)
		l = load{max(l.busy, sh.share()), l.sending + sh.share(), l.sessions + n}
	}
	l.sending = min(l.sending, l.busy) // the reader may do the work of all shards
	s.setFrames(l.frames(int(s.frames.Load())))
}

// grace returns how long after its time a group of frames is still kept open.
func (s *Server) grace() time.Duration {
	if s.frames.Load() > 1 {
		return thriftGrace
	}
	return 0
}

// setFrames sets the fewest frames that share a packet in any room.
func (s *Server) setFrames(frames int) {
	s.frames.Store(int32(frames))
	s.metrics.EgressFrames.Set(float64(frames))
}
