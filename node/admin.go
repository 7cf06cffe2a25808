package node

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/pprof"
	"slices"

	"rotunda"
	"rotunda/control"
	"rotunda/control/api"
	"rotunda/control/audit"
	"rotunda/node/internal/httpserver"
	"rotunda/node/internal/portcheck"
	"rotunda/node/media"
)

// serveAdmin serves the admin port from the node's start until ctx ends, and the metrics port if there is one.
func (n *Node) serveAdmin(ctx context.Context) error {
	mux := n.monitoringRoutes()
	n.members.AdminRoutes(mux, n.auditAdmin)
	n.drain.AdminRoutes(mux, n.Started, n.auditAdmin)
	n.joins.AdminRoutes(mux)
	n.shared.AdminRoutes(mux)
	mux.HandleFunc("POST /v1/members/{node}/revoke", httpserver.When(n.Started, n.revokeNode))
	mux.HandleFunc("GET /v1/rooms", n.listRooms)
	mux.HandleFunc("POST /v1/backup", httpserver.When(n.Started, n.serveBackup))
	mux.HandleFunc(portcheck.Route, func(w http.ResponseWriter, _ *http.Request) {
		httpserver.JSON(w, http.StatusOK, portcheck.Access{Username: media.PortCheckUser, Password: n.media.PortCheckPassword()})
	})
	mux.HandleFunc("GET /v1/rooms/{room}/trace", httpserver.When(n.Started, n.traceRoom))
	mux.HandleFunc("GET /debug/pprof/", pprof.Index)
	mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
	serve := func(l net.Listener, h http.Handler) func(context.Context) error {
		s := httpserver.New(h, n.cfg.HTTP.IdleTimeout, n.logger)
		return func(ctx context.Context) error { return httpserver.Run(ctx, s, func() error { return s.Serve(l) }) }
	}
	// A web page that is open on this machine must not be able to send an operator's commands.
	admin := serve(n.sockets.admin, http.NewCrossOriginProtection().Handler(n.limitOnEdge(mux, n.withServiceRoutes(mux))))
	if n.sockets.metrics == nil {
		return admin(ctx)
	}
	return runAll(ctx, admin, serve(n.sockets.metrics, n.monitoringRoutes()))
}

// monitoringRoutes returns the routes for scrapers and probes. They change nothing and reveal nothing about rooms or users.
func (n *Node) monitoringRoutes() *http.ServeMux {
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", n.metrics.Handler())
	mux.HandleFunc("GET /v1/targets", n.peers.ServeTargets)
	mux.HandleFunc("GET /healthz", n.healthz)
	mux.HandleFunc("GET /readyz", n.readyz)
	return mux
}

// serviceAdminRoutes returns the routes of the control log and of the features.
func (n *Node) serviceAdminRoutes(s *services) *http.ServeMux {
	mux := http.NewServeMux()
	if s.logAdmin != nil {
		s.logAdmin.Routes(mux)
	}
	mux.HandleFunc("GET /v1/holdings", httpserver.When(n.Started, n.serveHoldings))
	n.hostLinks(s).AdminRoutes(mux, n.Started)
	mux.HandleFunc("POST /v1/expiry/preview", httpserver.When(n.Started, s.previewExpiry))
	for pattern, h := range s.features.Admin() {
		mux.HandleFunc(pattern, h)
	}
	return mux
}

// withServiceRoutes passes the paths that mux lacks to the services. While they are not open, the response is 503.
func (n *Node) withServiceRoutes(mux *http.ServeMux) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch s := n.services.Load(); {
		case hasPath(mux, r):
			mux.ServeHTTP(w, r)
		case s == nil || s.logClosed.Load():
			httpserver.Error(w, http.StatusServiceUnavailable, errors.New("the control log is not open yet"))
		default:
			s.admin.ServeHTTP(w, r)
		}
	})
}

// hasPath reports whether mux serves the path of r with any method of the admin port.
func hasPath(mux *http.ServeMux, r *http.Request) bool {
	return slices.ContainsFunc([]string{http.MethodGet, http.MethodPost, http.MethodDelete}, func(method string) bool {
		_, pattern := mux.Handler(&http.Request{Method: method, Host: r.Host, URL: r.URL})
		return pattern != ""
	})
}

// auditAdmin records an action that came through the admin port.
func (n *Node) auditAdmin(r *http.Request, e audit.Entry) {
	var log *audit.Log
	if s := n.services.Load(); s != nil {
		log = s.audit
	} else {
		n.logger.Warn("the audit log is not open yet; this action is recorded only here", "action", e.Action)
	}
	api.RecordAdmin(r, log, n.logger, e)
}

func (n *Node) listRooms(w http.ResponseWriter, _ *http.Request) {
	if !n.Started() {
		httpserver.JSON(w, http.StatusServiceUnavailable, map[string]any{"ready": false})
		return
	}
	httpserver.JSON(w, http.StatusOK, n.services.Load().control.RoomsWithOverlay())
}

// traceRoom serves the command "rotunda trace".
func (n *Node) traceRoom(w http.ResponseWriter, r *http.Request) {
	id := rotunda.RoomID(r.PathValue("room"))
	if err := id.Valid(); err != nil {
		httpserver.Error(w, http.StatusBadRequest, err)
		return
	}
	switch t, err := n.services.Load().rooms.Trace(r.Context(), id); {
	case errors.Is(err, control.ErrUnknownRoom):
		httpserver.Error(w, http.StatusNotFound, err)
	case err != nil:
		httpserver.Error(w, http.StatusServiceUnavailable, err)
	default:
		httpserver.JSON(w, http.StatusOK, t)
	}
}
