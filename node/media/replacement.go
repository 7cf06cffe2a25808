package media

import (
	"context"
	"time"
)

const (
	// overlapTime is how long a listener's session and its replacement may share a place. A page needs at most 11 s to connect, and 3 s to switch over.
	overlapTime = 20 * time.Second
	// overlapsMax limits the shared places, because both of their sessions are served.
	overlapsMax = 256
)

// overlap is a place that two sessions share. If either ends, the other has the place.
type overlap struct {
	old, next *Session
	expiry    *time.Timer
}

// Replace is like Play, but the new session shares the place of old, which must be open. A place has at most two sessions, so a session that has
// shared it with old so far is closed. If both are open after overlapTime, old is closed, or the new one if it has not connected.
func (s *Server) Replace(_ context.Context, room *Room, offer string, old *Session) (*Session, string, error) {
	return s.open(room, offer, nil, func(n *Session) error {
		displaced, err := s.share(old, n)
		if displaced != nil {
			displaced.Close()
		}
		return err
	})
}

// share adds next at the place of old. It returns the session that must give up that place, if any.
func (s *Server) share(old, next *Session) (displaced *Session, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	earlier := s.overlaps[old]
	switch _, open := s.sessions[old]; {
	case s.closed:
		return nil, ErrClosed
	case !open || old.mic != nil || old.displaced, earlier == nil && len(s.overlaps)/2 >= overlapsMax:
		return nil, ErrBusy
	case earlier != nil:
		displaced = s.endOverlap(old)
		displaced.displaced = true
	}
	o := &overlap{old: old, next: next}
	o.expiry = time.AfterFunc(overlapTime, func() { s.expire(o) })
	s.overlaps[old], s.overlaps[next] = o, o
	s.add(next)
	return displaced, nil
}

// expire closes one of the sessions of an overlap that has lasted too long.
func (s *Server) expire(o *overlap) {
	surplus := o.next
	if o.next.up.Load() {
		surplus = o.old
	}
	s.mu.Lock()
	current := s.overlaps[surplus] == o
	surplus.displaced = surplus.displaced || current
	s.mu.Unlock()
	if current {
		surplus.Close()
	}
}

// endOverlap ends the overlap of n, and returns its other session, or nil if there is none. The caller holds s.mu.
func (s *Server) endOverlap(n *Session) (other *Session) {
	o := s.overlaps[n]
	if o == nil {
		return nil
	}
	o.expiry.Stop()
	delete(s.overlaps, o.old)
	delete(s.overlaps, o.next)
	if n == o.old {
		return o.next
	}
	return o.old
}
