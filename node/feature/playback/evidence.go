package playback

import (
	"context"
	"slices"
	"time"

	"rotunda"
	"rotunda/node/feature/playback/quality"
)

// openSession is a listener's session at this node.
type openSession struct {
	listener quality.ListenerID
	joined   time.Time
}

// observeListeners adds a room's open sessions to its roster. If only is not nil, it skips the sessions of other identified listeners.
// buffer is scratch space, and is returned for reuse.
func (s *service) observeListeners(now time.Time, id rotunda.RoomID, only *quality.ListenerID, buffer []openSession) []openSession {
	open := buffer[:0]
	s.audience.EachListener(id, func(user rotunda.UserID, session string, joined time.Time) {
		if listener := quality.IdentifySession(user, session, joined); only == nil || listener == *only || listener.Stream != 0 {
			open = append(open, openSession{listener, joined})
		}
	})
	if len(open) == 0 {
		return open
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	roster := s.liveRoom(now, id).roster
	for _, each := range open {
		roster.Observe(now, each.listener, each.joined)
	}
	return open
}

// findListener returns the listener who sent a report, or nil if the sender does not listen at this node. s.mu guards the result.
func (s *service) findListener(now time.Time, from sender, r quality.Report) *quality.Listener {
	id := quality.IdentifySession(from.user, r.Session, now)
	s.observeListeners(now, from.room, &id, nil) // the session may be newer than the last sample
	s.mu.Lock()
	defer s.mu.Unlock()
	if live := s.live[from.room]; live != nil {
		return live.roster.Find(now, id, r.Transport)
	}
	return nil
}

// previousNode returns the evidence about the node that a listener has left. moved is false if left names no other member.
func (s *service) previousNode(ctx context.Context, id rotunda.RoomID, left rotunda.NodeID) (e quality.Evidence, moved bool) {
	if left == "" || left == s.host.Config.ID {
		return e, false
	}
	m, known := s.member(left)
	if !known {
		return e, false
	}
	if m.State == rotunda.Dead || m.State == rotunda.Suspect {
		return quality.Evidence{Fault: quality.Node}, true
	}
	// A client that cancels its request must not make the node look unreachable.
	responses, silent := s.ask(context.WithoutCancel(ctx), query{TimelineOf: digest(string(id))}, func(m rotunda.Member) bool { return m.ID == left })
	if len(silent) > 0 || m.Health.Isolated {
		e.Fault = quality.Cascade
	}
	e.Before = responses[left].Timeline
	return e, true
}

func (s *service) member(id rotunda.NodeID) (m rotunda.Member, known bool) {
	members := s.host.Members.List()
	if i := slices.IndexFunc(members, func(m rotunda.Member) bool { return m.ID == id }); i >= 0 {
		return members[i], true
	}
	return m, false
}
