package media

import "time"

// A node that is short of time puts two or three frames into a packet in every room. Sending takes half of its time, and the kernel charges by the
// packet. A second frame delays the first by 20 ms. A full core delays all frames for longer, and then loses them.
const (
	// The busiest goroutine's share of a second from which a packet gets a second frame, and a third.
	busyForTwo, busyForThree = 0.7, 0.85
	// The shares below which it goes back. Each leaves room for the work that returns.
	calmForOne, calmForTwo = 0.4, 0.6
	// thriftFrom is the fewest sessions with which a node merges. With fewer, something other than packets takes the time, and merging would not help.
	thriftFrom = 200
)

// framesWhen returns how many frames share a packet at that load. now is the present number.
func framesWhen(busy float64, sessions, now int) int {
	switch {
	case sessions < thriftFrom || busy < calmForOne:
		return 1
	case now == 1 && busy < busyForTwo:
		return 1
	case now == 2 && busy >= busyForThree || now == 3 && busy >= calmForTwo:
		return 3
	}
	return 2
}

// judge measures the reader and the shards, and adapts the renditions to their load. Its one caller calls it about once a second.
func (s *Server) judge(now time.Time) {
	reader := s.backlog.judge(now)
	busy, sessions := reader, 0
	for _, sh := range s.shards {
		sh.measure(now)
		n := int(sh.sessions.Load())
		// Listeners report what the reader loses as their own loss. To help them would put it further behind.
		sh.ration.renew(n, max(reader, sh.share()), sh.full() || s.backlog.behind.Load())
		busy, sessions = max(busy, sh.share()), sessions+n
	}
	s.setFrames(framesWhen(busy, sessions, int(s.frames.Load())))
}

// setFrames sets the fewest frames that share a packet in any room.
func (s *Server) setFrames(frames int) {
	s.frames.Store(int32(frames))
	s.metrics.EgressFrames.Set(float64(frames))
}
