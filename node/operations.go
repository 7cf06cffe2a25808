package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/audit"
	"rotunda/control/eventlog"
	"rotunda/control/overview"
	"rotunda/control/people"
	"rotunda/node/media/httpstream"
)

// operations implements api.Operations, the node's part of the operator API.
type operations struct {
	*Node
	people *people.Store
}

// RestrictedRooms implements api.Operations.
func (o operations) RestrictedRooms(ctx context.Context) (rooms []overview.RestrictedRoom) {
	c, err := o.collect(ctx)
	if err != nil {
		return nil
	}
	seen := map[rotunda.RoomID]bool{} // two nodes report a room while its home changes
	for _, report := range c.reports {
		for _, r := range report.Restricted {
			if !seen[r.ID] {
				seen[r.ID], rooms = true, append(rooms, r)
			}
		}
	}
	return rooms
}

// Drain implements api.Operations.
func (o operations) Drain(ctx context.Context, d api.Drain, accepted func()) error {
	_, err := o.orderDrain(ctx, d, accepted)
	return err
}

// Forget implements api.Operations.
func (o operations) Forget(id rotunda.NodeID) error {
	err := o.ForgetNode(id)
	switch {
	case errors.Is(err, ErrUnknownNode):
		return nodeError{err, api.ErrUnknownNode}
	case err != nil:
		return nodeError{err, api.ErrNodeState}
	}
	return nil
}

// nodeError has the text of err and matches kind, which is api.ErrUnknownNode or api.ErrNodeState.
type nodeError struct{ err, kind error }

func (e nodeError) Error() string { return e.err.Error() }
func (e nodeError) Unwrap() error { return e.kind }

// Trace implements api.Operations.
func (o operations) Trace(ctx context.Context, id rotunda.RoomID) (any, error) {
	if !o.started() {
		return nil, fmt.Errorf("the node is starting: %w", api.ErrOverloaded)
	}
	return o.rooms.Load().Trace(ctx, id)
}

// Listen implements api.Operations.
func (o operations) Listen(ctx context.Context, id rotunda.RoomID) (func(http.ResponseWriter, *http.Request), error) {
	s, err := o.openStream(ctx, id, "")
	if err != nil {
		return nil, err
	}
	return func(w http.ResponseWriter, q *http.Request) { s.Serve(q.Context(), w, httpstream.KindOf(q)) }, nil
}

// Recordings implements api.Operations.
func (o operations) Recordings(ctx context.Context) (all []api.StoredRecording) {
	for _, l := range o.locateRecordings(ctx) {
		all = append(all, api.StoredRecording{Room: l.Room, State: l.State, Nodes: l.Nodes, Unreachable: l.Unreachable, Bucket: l.Bucket, Bytes: l.Bytes})
	}
	return all
}

// openAudit opens the audit log.
func (n *Node) openAudit(log eventlog.Log) *audit.Log {
	l := audit.New(audit.Config{
		Log: log, Node: n.cfg.ID, Available: n.logAvailable, PeersCompatible: func() bool { return n.logs.allAnnounced(n.mesh.Members()) },
		Outage: n.outage("audit", floodAudit), Now: n.mesh.Now, Logger: n.logger,
	})
	n.onFlood(floodAudit, l.Receive)
	n.audit.Store(l)
	return l
}

// repairAudit repairs the audit stream in the log. Its caller is created before the audit log is.
func (n *Node) repairAudit(ctx context.Context) ([]string, error) { return n.audit.Load().Repair(ctx) }

// auditAdmin records an action that came through the admin port.
func (n *Node) auditAdmin(q *http.Request, e audit.Entry) {
	e.Via = audit.ViaAdmin
	e.Address, _, _ = net.SplitHostPort(q.RemoteAddr) // stays empty if there is no IP address
	if n.audit.Load() == nil {
		n.logger.Warn("the audit log is not open yet; this action is recorded only here", "action", e.Action)
	}
	api.Record(q.Context(), n.audit.Load(), n.logger, e)
}

// adminModeration adds the routes of the commands reports, bans, audit and "rooms end" to mux.
func (n *Node) adminModeration(mux *http.ServeMux) {
	mux.HandleFunc("/v1/moderation/", func(w http.ResponseWriter, q *http.Request) {
		if !n.started() {
			fail(w, http.StatusServiceUnavailable, errors.New("the node is starting"))
			return
		}
		n.door.Load().AdminHandler().ServeHTTP(w, q)
	})
}
