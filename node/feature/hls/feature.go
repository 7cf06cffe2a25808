// Package hls serves live rooms as HLS segments, which a CDN can cache for an audience that has no place in the mesh.
// Package hlswire describes the objects.
//
// Every core node is an origin (origin.go). It fetches each segment once (mirror.go) from a writer (writer.go), which is the core node with the
// highest rendezvous weight for the room. The next one writes too, so that it can replace the first without a gap. If a segment lacks audio,
// the origin prefers another writer's (sources.go). Listeners are counted by sampling (audience.go). None of this runs for a room until a
// client asks for it.
//
// Invariant: an origin checks every request against its current state of the room, so a cache holds nothing that was not public
// a little over hlswire.SegmentLife ago.
package hls

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"rotunda"
	"rotunda/control"
	"rotunda/control/access"
	"rotunda/control/api"
	"rotunda/control/room"
	"rotunda/internal/hlswire"
	"rotunda/internal/problem"
	"rotunda/node/config"
	"rotunda/node/feature"
	"rotunda/node/rooms"
)

const (
	// An origin serves a room for originIdle after the last request. A writer runs for writerIdle after the last call of an origin.
	originIdle, writerIdle = 20 * time.Second, 3 * failedFor
	// endGrace is how long a room's last segments are served after its end.
	endGrace = 10 * time.Second
)

var errNotPublic = fmt.Errorf("a private, locked or restricted room has no HLS stream: %w", room.ErrForbidden)

// Feature serves HLS playlists and segments.
func Feature() feature.Definition {
	return feature.Definition{Name: "hls", Open: open, Probes: probes, Routes: new(service).routes}
}

// service holds the rooms whose segments this node writes or serves. Its methods may be called concurrently.
type service struct {
	host     *feature.Host
	life     context.Context  // ends when the node stops
	access   *access.Registry // set before the node serves
	config   atomic.Pointer[config.Config]
	segments *rate.Limiter // of segments that are sent
	places   atomic.Pointer[places]
	players  atomic.Int64 // of the playlists of all rooms

	mu      sync.Mutex // guards what follows; taken after a room's lock, and before a writer's
	writers map[rotunda.RoomID]*writer
	origins map[rotunda.RoomID]*origin
	limited time.Time // when a room last exceeded roomsMax
}

func open(h *feature.Host) (feature.Feature, error) {
	sv := &service{host: h, segments: rate.NewLimiter(0, 0), writers: map[rotunda.RoomID]*writer{}, origins: map[rotunda.RoomID]*origin{}}
	var stop context.CancelFunc
	sv.life, stop = context.WithCancel(context.Background())
	run := func(ctx context.Context) error { defer stop(); return sv.monitorCDN(ctx) }
	h.Rooms.Observe(sv.observe)
	h.Problems.RegisterOne(problem.Capacity, sv.limitProblem)
	return feature.Feature{
		API: api.Extension{Routes: sv.routes}, Calls: segmentCall.Serve(sv.serveCall),
		Reload: sv.reload, Run: run, Provides: sv,
	}, nil
}

func (sv *service) reload(cfg config.Config) error {
	sv.config.Store(&cfg)
	sv.segments.SetLimit(rate.Limit(float64(cfg.Limits.Players) / hlswire.Length.Seconds()))
	sv.segments.SetBurst(max(cfg.Limits.Players, 16)) // a new player fetches several segments at once
	return nil
}

// observe passes a room's state to its writer. The caller holds the room's lock.
func (sv *service) observe(_ *rooms.Room, s *room.State) {
	sv.mu.Lock()
	w := sv.writers[s.ID]
	sv.mu.Unlock()
	if w != nil {
		w.update(s)
	}
}

// stateOf returns a room's state, and an error unless its segments may be served. The state is nil unless the room is public or unlisted.
// It checks the directory first, so that requests for unknown rooms do not read the log.
func (sv *service) stateOf(ctx context.Context, id rotunda.RoomID) (*room.State, error) {
	if _, listed := sv.host.Control.Directory.Room(id); !listed || id.Confidential() {
		return nil, control.ErrUnknownRoom
	}
	s, err := sv.host.Control.Get(ctx, id)
	switch {
	case err != nil:
		return nil, err
	case !s.Erased.At.IsZero():
		return nil, control.ErrUnknownRoom
	case !access.Cacheable(s):
		return s, errNotPublic
	case s.Phase == room.Ended && (s.StartedAt.IsZero() || sv.host.Mesh.Now().Sub(s.EndedAt).Abs() > endGrace):
		return s, room.ErrEnded
	case s.Phase == room.Scheduled:
		return s, room.ErrNotLive
	}
	return s, nil
}

// voice is a user whose speech or captions a segment contains.
type voice struct {
	User    rotunda.UserID `json:"user"`
	Removed time.Time      `json:"removed,omitzero"` // the user's last removal before that speech
}

func voiceOf(s *room.State, u rotunda.UserID) voice {
	removal, _ := s.Removed(u)
	return voice{u, removal.At}
}

// withdrawn reports whether a voice's user has since been removed or banned.
func (sv *service) withdrawn(s *room.State, v voice) bool {
	removal, removed := s.Removed(v.User)
	return removed && !removal.At.Equal(v.Removed) || sv.access.Banned(s, v.User)
}
