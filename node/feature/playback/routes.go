package playback

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"time"

	"rotunda"
	"rotunda/control/access"
	"rotunda/control/api"
	"rotunda/control/room"
	"rotunda/node/feature"
	"rotunda/node/feature/playback/quality"
	"rotunda/node/ops/admin"
)

type (
	reportCall struct {
		Room string `path:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
		Body quality.Report
	}
	anonymousReportCall struct {
		Room    string `path:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
		Session string `path:"session" maxLength:"64" example:"5f1c0b7e9a3d4c2b8e6f0a1d2c3b4a59" doc:"The last segment of the URL of the listener's WHEP session."`
		Body    quality.Report
	}
	playbackVerdict struct {
		Cause  quality.Cause `json:"cause,omitempty" enum:"good,speaker,cascade,node,network,unknown" example:"good" doc:"The verdict. Omitted if reports are turned off."`
		Share  float64       `json:"share" example:"1" doc:"The share of listeners who should report. A client compares it with a number that it has drawn once."`
		NextMs int64         `json:"nextMs" example:"30000" doc:"When to send the next report."`
	}
	hearingBody struct {
		Listeners int `json:"listeners" example:"40" doc:"The listeners whose clients have reported recently. In a large room, all counts are estimates."`
		Speaker   int `json:"speaker" example:"0" doc:"Those who hear badly because of a speaker's connection."`
		Mesh      int `json:"mesh" example:"0" doc:"Those who hear badly because of the service."`
		Network   int `json:"network" example:"2" doc:"Those who hear badly because of their own network."`
		Blocked   int `json:"blocked" example:"1" doc:"Those whose playback waits for a tap."`

		Overloaded bool `json:"overloaded,omitempty" doc:"Whether this node was overloaded in the last 30 s, which makes its speakers' connections look poor."`
	}
	// SessionCall names a listener's session.
	SessionCall struct {
		Code string `path:"code" maxLength:"32" example:"K7QM-2X9F" doc:"The code that the listener has copied."`
	}
)

var actions = feature.Actions[*service]{Spec: admin.Spec{
	NeedsStart: true, Status: admin.Statuses(http.StatusNotFound, map[error]int{errCode: http.StatusBadRequest}),
}}

// AdminSession is the route of the command "rotunda trace CODE".
var AdminSession = actions.Declare("GET /v1/sessions/{code}", (*service).find, api.Operation{
	ID: "getListenerSession", Method: http.MethodGet, Path: "/sessions/{code}", Summary: "Find a listener's session", Audit: api.NotAudited,
	About: "Asks every node for the session's playback reports of the last day.", Errors: []int{http.StatusNotFound, http.StatusServiceUnavailable},
})

// routes serves the feature's part of the API.
type routes struct {
	*api.Router
	*service
	reports, addresses *api.Limiter
}

func (s *service) register(r *api.Router) {
	a := &routes{r, s, api.NewLimiter(api.Rate{PerSecond: 0.2, Burst: 10}), api.NewLimiter(api.Rate{PerSecond: 50, Burst: 1000})}
	api.Register(r, api.Operation{
		ID: "reportPlayback", Method: http.MethodPost, Path: "/v1/rooms/{room}/playback", Tag: "Rooms", Summary: "Report playback",
		About: "Our clients report what they have played to the node that they listen to. The node judges the report, and keeps it in memory for a day. " +
			"It counts only for the time in which the caller has listened. Listeners without a token use reportAnonymousPlayback.",
		NeedsToken: true, SkipsProfile: true, Crowd: true, Storage: api.Unbudgeted,
		Errors: []int{http.StatusForbidden, http.StatusConflict, http.StatusTooManyRequests, http.StatusServiceUnavailable},
		Edge:   api.Serve, Tokens: api.MediaTokens, Audit: api.NotAudited,
	}, func(ctx context.Context, in *reportCall) (*api.BodyOf[playbackVerdict], error) {
		return a.report(ctx, sender{room: rotunda.RoomID(in.Room), user: api.ClaimsOf(ctx).User}, in.Body)
	})
	api.Register(r, api.Operation{
		ID: "reportAnonymousPlayback", Method: http.MethodPost, Path: "/v1/rooms/{room}/whep/{session}/playback", Tag: "Rooms",
		Summary:      "Report an anonymous listener's playback",
		About:        "Like reportPlayback, for a listener without a token. The URL of their open WHEP session authorizes the request.",
		AcceptsToken: true, SkipsProfile: true, Crowd: true, Storage: api.Unbudgeted,
		Errors: []int{http.StatusForbidden, http.StatusConflict, http.StatusTooManyRequests, http.StatusServiceUnavailable},
		Edge:   api.Serve, Tokens: api.MediaTokens, Audit: api.NotAudited,
	}, func(ctx context.Context, in *anonymousReportCall) (*api.BodyOf[playbackVerdict], error) {
		in.Body.Session = in.Session
		return a.report(ctx, sender{room: rotunda.RoomID(in.Room), session: in.Session}, in.Body)
	})
	api.Register(r, api.Operation{
		ID: "getHearing", Method: http.MethodGet, Path: "/v1/rooms/{room}/playback", Tag: "Rooms", Summary: "Count the listeners who hear badly",
		About:      "Returns the state of the last half minute. The caller must be on stage.",
		NeedsToken: true, SkipsProfile: true, Errors: []int{http.StatusForbidden, http.StatusServiceUnavailable},
		Edge: api.Serve, Tokens: api.MediaTokens, Audit: api.AuditRead,
	}, a.hearing)
	api.Register(r, api.Operation{
		ID: "getPlaybackSummary", Method: http.MethodGet, Path: "/v1/rooms/{room}/playback/summary", Tag: "Rooms", Summary: "Sum up a room's listening time",
		About:      "Returns zeros from a day after the last report. The caller must be the host or a co-host, or administer the room.",
		NeedsToken: true, Rate: api.NewLimiter(api.Rate{PerSecond: 0.2, Burst: 10}), Errors: []int{http.StatusForbidden, http.StatusServiceUnavailable},
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditRead,
	}, a.summary)
	actions.Register(r, s)
}

func (a *routes) report(ctx context.Context, from sender, r quality.Report) (*api.BodyOf[playbackVerdict], error) {
	if a.off.Load() {
		return &api.BodyOf[playbackVerdict]{}, nil
	}
	claims, _ := api.OptionalClaims(ctx) // zero without a token
	from.address = api.AddressOf(ctx)
	var ok bool
	if r.Code, ok = quality.ParseCode(r.Code); !ok {
		return nil, errCode
	}
	if err := a.Allow(a.addresses, from.address); err != nil {
		return nil, err
	}
	reporter := cmp.Or(from.session, string(from.user)+" "+from.address)
	if from.session != "" {
		if err := a.authorize(&from, r.Code); err != nil {
			return nil, err
		}
	}
	if err := a.Allow(a.reports, reporter); err != nil {
		return nil, err
	}
	s, err := a.Config().Control.Get(ctx, from.room)
	if err != nil {
		return nil, err
	}
	if err := a.MayFollow(s, claims); err != nil {
		return nil, err
	}
	if s.Phase != room.Live && !a.sampled(from.room) {
		return nil, room.ErrNotLive
	}
	cause, share := a.accept(ctx, time.Now(), from, r)
	next := quality.Every
	if cause != quality.Good {
		next = quality.EveryInTrouble
	}
	return &api.BodyOf[playbackVerdict]{Body: playbackVerdict{cause, share, next.Milliseconds()}}, nil
}

// sampled reports whether the room was live at this node a moment ago.
func (s *service) sampled(id rotunda.RoomID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.live[id] != nil
}

func (a *routes) hearing(ctx context.Context, in *api.RoomCall) (*api.BodyOf[hearingBody], error) {
	id, claims := rotunda.RoomID(in.Room), api.ClaimsOf(ctx)
	s, err := a.Config().Control.Get(ctx, id)
	if err != nil {
		return nil, err
	}
	if !s.Role(claims.User).OnStage() && !claims.Administers(id) {
		return nil, fmt.Errorf("%w: only users on stage see how the room is heard", room.ErrForbidden)
	}
	c := a.host.Rooms.Counts(id)
	body := hearingBody{c[countListeners], c[countSpeaker], c[countMesh], c[countNetwork], c[countBlocked], a.wasOverloaded(time.Now())}
	return &api.BodyOf[hearingBody]{Body: body}, nil
}

func (a *routes) summary(ctx context.Context, in *api.RoomCall) (*api.BodyOf[quality.ListeningMinutes], error) {
	id, claims := rotunda.RoomID(in.Room), api.ClaimsOf(ctx)
	s, err := a.Config().Control.Get(ctx, id)
	if err != nil {
		return nil, err
	}
	if !s.Moderates(access.ReaderOf(claims, s)) && !claims.Administers(id) {
		return nil, fmt.Errorf("%w: only the host and co-hosts see the summary", room.ErrForbidden)
	}
	var sum quality.ListeningMinutes
	responses, _ := a.ask(ctx, query{TotalOf: digest(in.Room)}, everyNode)
	for _, r := range responses {
		sum = sum.Plus(r.Minutes)
	}
	return &api.BodyOf[quality.ListeningMinutes]{Body: sum}, nil
}

// find asks every node for a session.
func (s *service) find(ctx context.Context, in *SessionCall) (quality.ListenerSession, error) {
	code, ok := quality.ParseCode(in.Code)
	if !ok {
		return quality.ListenerSession{}, errCode
	}
	responses, silent := s.ask(ctx, query{Code: code}, everyNode)
	var visits []quality.Visit
	for id, r := range responses {
		if r.Visit != nil && r.Visit.Stay.Node == id && !s.host.People.WasErased(r.Visit.Room) {
			visits = append(visits, *r.Visit)
		}
	}
	switch {
	case len(visits) > 0:
		return quality.Join(code, visits), nil
	case s.off.Load():
		return quality.ListenerSession{}, fmt.Errorf("%w, because playback.reports is off", errUnknownCode)
	case len(silent) > 0:
		return quality.ListenerSession{}, fmt.Errorf("%w, but these nodes did not respond: %v", errUnknownCode, silent)
	}
	return quality.ListenerSession{}, fmt.Errorf("%w; a node keeps sessions for a day or until it restarts, so try the nodes' logs", errUnknownCode)
}
