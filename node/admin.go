package node

import (
	"context"
	"net"
	"net/http"

	"rotunda"
	"rotunda/control"
	"rotunda/control/api"
	"rotunda/control/audit"
	"rotunda/internal/dependency"
	"rotunda/node/internal/httpserver"
	"rotunda/node/media"
	"rotunda/node/ops/admin"
	"rotunda/node/rooms/trace"
)

// serveAdmin serves the admin port and its local socket from the node's start until ctx ends, and the metrics port if there is one.
func (n *Node) serveAdmin(ctx context.Context) error {
	core := n.adminCore()
	serve := func(s *http.Server, l net.Listener) func(context.Context) error {
		return func(ctx context.Context) error { return httpserver.Run(ctx, s, func() error { return s.Serve(l) }) }
	}
	port := httpserver.New(core.Handler(func() *http.ServeMux {
		if s := n.services.Load(); s != nil && !s.logClosed.Load() {
			return s.admin
		}
		return nil
	}), n.cfg.HTTP.IdleTimeout, n.logger)
	core.Callers.Identify(port)
	all := []func(context.Context) error{serve(port, n.sockets.admin)}
	if n.sockets.local != nil {
		all = append(all, serve(port, n.sockets.local))
	}
	if n.sockets.metrics != nil {
		all = append(all, serve(httpserver.New(core.MonitoringHandler(), n.cfg.HTTP.IdleTimeout, n.logger), n.sockets.metrics))
	}
	return runAll(ctx, all...)
}

func (n *Node) adminCore() *admin.Core {
	return &admin.Core{
		Node: adminNode{n}, Edge: n.isEdge, Metrics: n.metrics.Handler(), Members: n.members, Peers: n.peers, Drain: n.drain, Joins: n.joins,
		Settings: n.shared, Audit: n.auditAdmin,
		Callers: admin.Callers{Local: n.env.Local, Socket: n.sockets.local, Keys: func() []string { return n.settings.Load().cfg.Admin.Keys }},
	}
}

// serviceAdminRoutes returns the routes of the control log and of the features.
func (n *Node) serviceAdminRoutes(s *services) *http.ServeMux {
	routes := &admin.Services{
		Started: n.Started, Control: s.control, Links: n.hostLinks(s), Log: s.logAdmin, Holdings: n.holdings, Features: s.features.Admin(), Audit: n.auditAdmin,
	}
	return routes.Mux()
}

// auditAdmin records an action that came through the admin port.
func (n *Node) auditAdmin(r *http.Request, e audit.Entry) {
	var log *audit.Log
	if s := n.services.Load(); s != nil {
		log = s.audit
	} else {
		n.logger.Warn("the audit log is not open yet; this action is recorded only here", "action", e.Action)
	}
	api.Record(r.Context(), log, n.logger, e.ByAdmin(r.Context()))
}

// adminNode implements admin.Node.
type adminNode struct{ *Node }

func (n adminNode) PortAccess() admin.PortAccess {
	a := admin.PortAccess{Username: media.PortCheckUser, Password: n.media.PortCheckPassword()}
	if f := n.sockets.reach.Fault(n.media.Addresses()); f != nil {
		a.Fault = dependency.Diagnose(f)
	}
	return a
}

func (n adminNode) Rooms() []control.Summary { return n.services.Load().control.RoomsWithOverlay() }

func (n adminNode) Trace(ctx context.Context, id rotunda.RoomID) (trace.Room, error) {
	return n.services.Load().rooms.Trace(ctx, id)
}
