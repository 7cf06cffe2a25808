package cascade

import (
	"slices"
	"time"

	"rotunda"
	"rotunda/cascade/relay"
	"rotunda/cascade/wire"
	"rotunda/internal/rendezvous"
	"rotunda/internal/wait"
)

const (
	// rankPause is the least time between two rankings of all streams.
	rankPause = 50 * time.Millisecond
	// detourFor is how long a stream with one path keeps a second one after a full link has dropped its frames.
	detourFor = 30 * time.Second
)

// SetAudiences sets the listener counts of the rooms that this node serves. A full link drops the rooms with the fewest listeners first.
// The map must not change afterwards.
func (m *Mesh) SetAudiences(listeners map[rotunda.RoomID]int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.audiences = listeners
}

// Congested reports whether a full link may be dropping the subscription's frames. Their absence then does not mean that the origin has stopped.
func (s *Subscription) Congested() bool { return s.congested.Load() }

// Direct reports whether the frames arrive over a working link to their origin, which shows that the origin is alive.
func (s *Subscription) Direct() bool { return s.direct.Load() }

// SetSpare sets whether the subscriber discards the frames for now, as a standby does. A full link drops spare streams before any room.
func (s *Subscription) SetSpare(spare bool) {
	if s.spare.Swap(spare) != spare {
		s.m.rerank()
	}
}

// rerank requests a new ranking of the streams. It does not block.
func (m *Mesh) rerank() {
	if !m.rankStale.Swap(true) {
		wait.Notify(m.wake)
	}
}

// rank ranks the streams if that was requested, and gives a second path to those whose frames are dropped. If it is too early for
// that, it returns when to call it again. The caller holds m.mu.
func (m *Mesh) rank(now time.Time) (again time.Time) {
	if !m.rankStale.Load() {
		return time.Time{}
	}
	if due := m.rankedAt.Add(rankPause); now.Before(due) {
		return due
	}
	m.rankStale.Store(false)
	m.rankedAt = now
	for port, l := range m.ports {
		m.core.SetCutoff(port, l.Status().Cutoff)
	}
	m.do(m.core.Prioritize(func(s *relay.Stream) wire.Rank {
		room, w := s.Key.Stream.Room, m.takers[s]
		needed := w == nil || slices.ContainsFunc(w.subs, func(sub *Subscription) bool { return !sub.spare.Load() })
		return wire.RankOf(m.audiences[room], rendezvous.Weight(room, "")).AsSpare(!needed)
	}))
	for _, w := range m.wants {
		for _, s := range w.subs {
			s.congested.Store(m.core.Congested(w.stream))
			s.direct.Store(m.core.Direct(w.stream))
		}
		if !m.core.Starved(w.stream) {
			continue
		}
		if !w.hitless && !now.Before(w.detourUntil) {
			m.planAt(w, now)
		}
		w.detourUntil = now.Add(detourFor)
	}
	return time.Time{}
}
