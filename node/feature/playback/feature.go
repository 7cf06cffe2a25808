// Package playback collects the clients' playback reports. It turns them into the objective of good listener-minutes,
// into the counts that a room's speakers see, and into sessions that an operator finds by their codes. Package quality makes the decisions.
//
// Each node keeps the reports that it receives in its own memory, and core nodes query their peers. Nothing is written to the control log.
package playback

import (
	"context"
	"errors"
	"hash/maphash"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/node/config"
	"rotunda/node/feature"
	"rotunda/node/feature/playback/quality"
	"rotunda/node/rooms"
)

var (
	errUnknownCode = errors.New("no node has a session with this code")
	errNoSession   = errors.New("this node has no anonymous WHEP session with this ID; reconnect and send the report again")
	errCode        = errors.New("a session code has eight letters and digits, such as K7QM-2X9F")
)

// Feature accepts playback reports, and serves their results to hosts and operators.
func Feature() feature.Definition {
	return feature.Definition{Name: "playback", OnEdges: true, Open: open}
}

// audience is the part of rooms.Rooms that a report needs.
type audience interface {
	Listeners(rotunda.RoomID) (n int, ok bool)
	Sessions() rooms.Sessions
	IsAnonymousSession(id rotunda.RoomID, session string) bool
	EachListener(id rotunda.RoomID, fn func(user rotunda.UserID, session string, joined time.Time))
	Annotate(id rotunda.RoomID, session string, quality rooms.ReportedQuality)
}

// service holds a node's reports. It is safe for concurrent use.
type service struct {
	host     *feature.Host
	audience audience
	seed     maphash.Seed // hashes addresses
	off      atomic.Bool
	scratch  []openSession // owned by run

	mu           sync.Mutex // guards what follows; no other lock is taken while it is held
	live         map[rotunda.RoomID]*liveRoom
	totals       map[rotunda.RoomID]*roomTotal
	sessions     quality.Store
	quota        quality.Quota
	hour         quality.Hour
	overloadedAt time.Time // of the last sample in which the node was overloaded or stopped
}

func newService(h *feature.Host, a audience) *service {
	return &service{host: h, audience: a, seed: maphash.MakeSeed(), live: map[rotunda.RoomID]*liveRoom{}, totals: map[rotunda.RoomID]*roomTotal{}}
}

func open(h *feature.Host) (feature.Feature, error) {
	s := newService(h, h.Rooms)
	f := feature.Feature{
		API:    s.extension(),
		Calls:  playbackCall.Serve(func(_ context.Context, q query) (response, error) { return s.answer(q), nil }),
		Reload: s.reload, Run: s.run, Provides: feature.Listening(s),
	}
	if !h.Edge {
		f.Admin = actions.Handlers(s)
	}
	return f, nil
}

func (s *service) extension() api.Extension {
	return api.Extension{
		Routes: s.register, Problems: []api.ProblemType{api.Unknown(errUnknownCode), api.Unknown(errNoSession), api.Invalid(errCode)},
		SchemaNames: map[reflect.Type]string{reflect.TypeFor[quality.Report](): "PlaybackReport", reflect.TypeFor[quality.Span](): "PlaybackSpan"},
	}
}

// reload applies playback.reports. Turning it off also deletes what the node has collected.
func (s *service) reload(cfg config.Config) error {
	s.off.Store(cfg.Playback.Off())
	if cfg.Playback.Off() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.sessions, s.hour = quality.Store{}, quality.Hour{}
		clear(s.totals)
	}
	return nil
}
