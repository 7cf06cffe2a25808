package hls

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/internal/hlswire"
	"rotunda/internal/rendezvous"
	"rotunda/node/feature/hls/stream"
)

// writersWanted is the number of nodes that write a room's segments.
const writersWanted = 2

// sources chooses among the nodes that may write a room's segments. Its methods may be called concurrently.
type sources struct {
	*service
	id rotunda.RoomID

	mirrors sync.Map     // of *mirror, by rotunda.NodeID
	begins  atomic.Int64 // the first segment that playlists list; 0 until the first request
}

func (s *sources) mirrorOf(node rotunda.NodeID) *mirror {
	m, known := s.mirrors.Load(node)
	if !known {
		m, _ = s.mirrors.LoadOrStore(node, &mirror{service: s.service, room: s.id, node: node, segments: map[int64]*segment{}})
	}
	return m.(*mirror)
}

// candidates returns the core nodes that may write the room's segments, best first. preferred may be empty, and is ignored while it is suspect.
func (s *sources) candidates(preferred rotunda.NodeID) []rotunda.Member {
	cores := slices.DeleteFunc(s.host.Mesh.Cores(), func(m rotunda.Member) bool { return !m.State.Up() })
	rank := func(m rotunda.Member) int {
		return slices.Index([]bool{m.ID == preferred && m.State != rotunda.Suspect, m.State == rotunda.Alive, true}, true)
	}
	slices.SortFunc(cores, func(a, b rotunda.Member) int {
		return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(rendezvous.Weight(s.id, b.ID), rendezvous.Weight(s.id, a.ID)))
	})
	return cores
}

// wake returns the status of the first writersWanted nodes that respond. The calls start their writers, or keep them running.
func (s *sources) wake(ctx context.Context, nodes []rotunda.Member) (all []status) {
	for _, n := range nodes {
		if a := s.mirrorOf(n.ID).fetch(ctx, newest, failedFor); a.err == nil {
			if all = append(all, a.status); len(all) == writersWanted {
				break
			}
		}
	}
	return all
}

// first returns the answer of the first candidate that responds, and the later candidates.
func (s *sources) first(ctx context.Context, preferred rotunda.NodeID, number int64) (answer, []rotunda.Member) {
	nodes := s.candidates(preferred)
	for i, n := range nodes {
		if a := s.mirrorOf(n.ID).fetch(ctx, number, failedFor); !errors.Is(a.err, errNoWriter) {
			return a, nodes[i+1:]
		}
	}
	return answer{err: errNoWriter}, nil
}

// survey concurrently asks those of the nodes that may have older audio, and passes their answers to done until that returns true. They are
// the next writers, the nodes that are draining, and the room's home, which buffers the program while the room has listeners.
func (s *sources) survey(nodes []rotunda.Member, ask func(*mirror) answer, done func(answer) bool) {
	summary, _ := s.host.Control.Directory.Room(s.id)
	answers, asked := make(chan answer, len(nodes)), 0
	for i, n := range nodes {
		task := func(context.Context) { answers <- ask(s.mirrorOf(n.ID)) }
		if (i < writersWanted || n.ID == summary.Home || n.State == rotunda.Draining) && s.host.Tasks.Start(task) {
			asked++
		}
	}
	for asked > 0 && !done(<-answers) {
		asked--
	}
}

// fetch returns the first writer's segment, unless that lacks audio which another writer has. It waits for a segment that is nearly due.
func (s *sources) fetch(ctx context.Context, preferred rotunda.NodeID, number int64) answer {
	best, others := s.first(ctx, preferred, number)
	if errors.Is(best.err, errBeforeWriter) || best.err == nil && best.segment.flawed() {
		s.survey(others, func(m *mirror) answer { return m.fetch(ctx, number, failedFor) }, func(a answer) bool {
			if a.err == nil && (best.err != nil || a.segment.betterThan(best.segment)) {
				best = a
			}
			return best.err == nil && !best.segment.flawed()
		})
	}
	return best
}

// playlist lists the recent segments, without those from before any writer received the program. It waits for the first one.
func (s *sources) playlist(ctx context.Context) ([]byte, error) {
	a, others := s.first(ctx, "", newest)
	if a.err != nil {
		return nil, a.err
	}
	if s.begins.Load() == 0 { // it is decided once, because a playlist's first number must not fall
		begins, oldest := a.status.Begins, a.status.Newest-stream.Listed+1
		others = slices.DeleteFunc(others, func(m rotunda.Member) bool { return m.Unreachable })
		if begins > oldest {
			s.survey(others, func(m *mirror) answer { return m.insist(ctx, newest) }, func(other answer) bool {
				if other.err == nil {
					begins = min(begins, other.status.Begins)
				}
				return begins <= oldest
			})
		}
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		s.begins.CompareAndSwap(0, max(begins, 1))
	}
	begins := s.begins.Load()
	if begins > a.status.Newest {
		if later, _ := s.first(ctx, "", begins); later.err == nil {
			a = later
		}
	}
	return stream.Playlist(begins, a.status.Newest, a.status.Final), nil
}

const (
	// gapMax is the longest gap in a segment that is served without asking other writers. All of them have one after a home has failed.
	gapMax = 500 * time.Millisecond
	// handOverMax limits how long a drain waits for other writers. They need as long as a playlist lasts.
	handOverMax = stream.History + 2*hlswire.Length
)

// flawed reports whether another writer may have more of the segment's audio.
func (s *segment) flawed() bool { return s.Early || s.Missing > gapMax }

// betterThan reports whether the segment should replace another.
func (s *segment) betterThan(other *segment) bool { return other.flawed() && s.Missing < other.Missing }

// HandOverSegments implements drain.Segmenter.
func (sv *service) HandOverSegments() func(context.Context) int {
	sv.mu.Lock()
	pending := map[*writer]*sources{}
	for id, w := range sv.writers {
		pending[w] = &sources{service: sv, id: id}
	}
	sv.mu.Unlock()
	began := time.Now()
	return func(ctx context.Context) int {
		if until, _ := sv.host.Drain.Deadline(); time.Since(began) > handOverMax || time.Until(until) < time.Second {
			return 0
		}
		var rooms sync.WaitGroup
		replaced := make(chan *writer, len(pending))
		for w, others := range pending {
			rooms.Go(func() {
				if others.replace(ctx, w) {
					replaced <- w
				}
			})
		}
		rooms.Wait()
		for len(replaced) > 0 {
			delete(pending, <-replaced)
		}
		return len(pending)
	}
}

// replace starts the successors of this node's writer. It reports whether there is no more reason to wait for them, which is usually because
// one has all the listed segments.
func (s *sources) replace(ctx context.Context, w *writer) bool {
	own, running := w.touch()
	nodes := slices.DeleteFunc(s.candidates(""), func(m rotunda.Member) bool {
		return m.ID == s.host.Config.ID || m.State != rotunda.Alive || m.Unreachable
	})
	return !running || own.Final || len(nodes) == 0 || slices.ContainsFunc(s.wake(ctx, nodes), func(other status) bool {
		return other.Begins <= max(own.Begins, own.Newest-stream.Listed)
	})
}
