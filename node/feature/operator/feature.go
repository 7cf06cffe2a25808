// Package operator serves the operator API, which the console uses, and the moderation commands of the admin port.
//
// The core enforces bans and keeps the audit log. This package only lets operators change and read them.
package operator

import (
	"context"
	"net/http"
	"reflect"

	"rotunda"
	"rotunda/control/access"
	"rotunda/control/api"
	"rotunda/control/budget"
	"rotunda/internal/dependency"
	"rotunda/internal/problem"
	"rotunda/node/feature"
	"rotunda/node/media/httpstream"
	"rotunda/node/membership"
	"rotunda/node/ops/drain"
	"rotunda/node/rooms"
)

// Feature serves the routes below /v1/operator for reports, bans, nodes, live rooms and the audit log.
func Feature() feature.Definition {
	return feature.Definition{Name: "operator", OnEdges: true, Open: open}
}

// routes serves the feature's part of the API. Router and cfg are set when the API is created.
type routes struct {
	*api.Router
	cfg       api.Config
	host      *feature.Host
	collector *collector
	// listen opens a room's audio with the access that q describes. The caller must call the handler.
	listen func(ctx context.Context, id rotunda.RoomID, q access.Request) (http.HandlerFunc, error)
}

func open(h *feature.Host) (feature.Feature, error) {
	joins := newJoinHistory(h.Metrics.JoinTotals)
	a := &routes{host: h, collector: &collector{host: h, joins: joins}}
	a.listen = func(ctx context.Context, id rotunda.RoomID, q access.Request) (http.HandlerFunc, error) {
		if h.Drain.Draining() {
			return nil, drain.ErrDraining
		}
		s, err := h.Rooms.Listen(ctx, id, rooms.StreamOptions{}, q)
		return func(w http.ResponseWriter, r *http.Request) { s.Serve(r.Context(), w, httpstream.KindOf(r)) }, err
	}
	calls := reportCall.Serve(a.collector.serveReport)
	if h.Edge { // it only reports to the consoles of core nodes
		return feature.Feature{API: api.Extension{Routes: a.extension().Routes, Remote: true}, Calls: calls, Run: joins.run}, nil
	}
	return feature.Feature{API: a.extension(), Admin: a.adminHandlers(), Calls: calls, Run: joins.run}, nil
}

func (a *routes) extension() api.Extension {
	conflict := func(err error) api.ProblemType {
		return api.ProblemType{
			Err: err, Status: http.StatusConflict, Type: "node-state", Title: "The node's state does not allow this action", Detail: true, Before: "full",
		}
	}
	return api.Extension{
		Routes: func(r *api.Router) {
			a.Router, a.cfg = r, r.Config()
			a.register()
		},
		SchemaNames: map[reflect.Type]string{
			reflect.TypeFor[dependency.Status](): "DependencyStatus", reflect.TypeFor[problem.Problem](): "NodeProblem",
			reflect.TypeFor[problem.Past](): "EndedProblem", reflect.TypeFor[budget.Status](): "SpentBudget",
		},
		Problems: []api.ProblemType{
			api.Unknown(membership.ErrUnknownNode), conflict(membership.ErrNotMissing), conflict(membership.ErrNotRevocable), conflict(drain.ErrRefused),
			{Status: http.StatusServiceUnavailable, Type: "operations-off", Title: "This node does not provide mesh operations", Before: "elsewhere"},
		},
	}
}
