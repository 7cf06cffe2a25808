package media

import (
	"fmt"
	"slices"

	"rotunda/node/media/uplink"
)

// SetMax sets the limits on receiving and sending sessions. Existing sessions stay open.
func (s *Server) SetMax(listeners, speakers int) {
	s.listenersMax.Store(int64(listeners))
	s.speakersMax.Store(int64(speakers))
}

// overloaded reports whether the node has no CPU time, bandwidth or memory for another listener.
func (s *Server) overloaded() bool {
	return s.behind() || slices.ContainsFunc(s.shards, (*shard).full) || s.Uplink().Restriction.Reaches(uplink.LowBitrate) || s.MemoryFull()
}

// FreePlaces returns how many more listeners the server would admit now.
func (s *Server) FreePlaces() int {
	if s.overloaded() {
		return 0
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.withinLimits()
}

// Places returns how many listeners the server can serve, and how many more it has room for. Unlike FreePlaces, it does not limit the
// number of concurrent handshakes.
func (s *Server) Places() (limit, free int) {
	if limit = s.listenersLimit(); s.overloaded() {
		return limit, 0
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	return limit, max(0, limit-s.placesTaken())
}

// placesTaken returns the number of places that listeners hold. The caller holds s.mu.
func (s *Server) placesTaken() int { return len(s.sessions) - s.speakers - len(s.overlaps)/2 }

// withinLimits returns how many more listeners the limits allow. The caller holds s.mu.
func (s *Server) withinLimits() int {
	return max(0, min(s.listenersLimit()-s.placesTaken(), pendingMax-int(s.pending.Load())))
}

func (s *Server) admitListener(n *Session) error { return s.admit(n, false) }
func (s *Server) admitReserved(n *Session) error { return s.admit(n, true) }

// admit adds a session if the limits allow it. An overloaded node refuses listeners but still admits speakers and
// reserved sessions, because the room depends on them.
func (s *Server) admit(n *Session, reserved bool) error {
	if !reserved && s.overloaded() {
		return fmt.Errorf("%w: the node is overloaded", ErrBusy)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.closed:
		return ErrClosed
	case n.mic != nil && s.speakers >= int(s.speakersMax.Load()):
		return ErrBusy
	case n.mic == nil && s.placesTaken() >= int(s.listenersMax.Load())+ShowReserve, !reserved && s.withinLimits() == 0:
		return ErrBusy
	}
	if n.mic != nil {
		s.assignWorker(n)
		s.speakers++
	}
	s.add(n)
	return nil
}

// add enters an admitted session into the tables. The caller holds s.mu.
func (s *Server) add(n *Session) {
	s.sessions[n] = struct{}{}
	s.byFragment[n.fragment] = n
	s.pending.Add(1)
}

// Utilization holds the used shares of a server's resources, from 0 to 1.
type Utilization struct {
	Loop      float64 // the busiest goroutine of the media path
	Bandwidth float64 // 0 if the capacity is unknown
	Places    float64 // for listeners or for speakers
}

// Utilization returns the server's utilization in the last second.
func (s *Server) Utilization() Utilization {
	s.mu.RLock()
	listeners, speakers := s.placesTaken(), s.speakers
	s.mu.RUnlock()
	places := max(float64(listeners)/float64(max(s.listenersLimit(), 1)), float64(speakers)/float64(max(s.speakersMax.Load(), 1)))
	return Utilization{Loop: float64(s.loop.Load()) / 1000, Bandwidth: s.Uplink().Utilization, Places: min(places, 1)}
}

// SetMemoryFull sets whether the process is too short of memory for new listeners.
func (s *Server) SetMemoryFull(full bool) { s.memoryFull.Store(full) }

// MemoryFull returns the value of the last SetMemoryFull.
func (s *Server) MemoryFull() bool { return s.memoryFull.Load() }
