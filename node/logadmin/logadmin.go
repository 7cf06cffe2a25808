// Package logadmin serves the admin port's routes for the control log: its members, verification and repair, space and
// compaction, bulk erasure, backup and restore. A backup, a restore or a verification takes time in proportion to the log's size, and ends when the
// caller disconnects.
package logadmin

import (
	"context"
	"errors"
	"log/slog"
	"net/http"

	"rotunda"
	"rotunda/control"
	"rotunda/control/audit"
	"rotunda/control/eventlog"
	"rotunda/control/eventlog/etcd"
	"rotunda/control/people"
	"rotunda/node/internal/httpserver"
	"rotunda/node/internal/tasks"
)

// Admin administers a node's control log. Every field except Avatars is required.
type Admin struct {
	Node     rotunda.NodeID
	Dir      string // the node's data directory
	External bool   // the log is the operator's own etcd cluster
	Log      *etcd.Log
	Config   etcd.Config // with which Log was opened
	Control  *control.Control
	People   *people.Store
	Avatars  *people.Gallery
	Tasks    *tasks.Tasks
	Logger   *slog.Logger
	// AutoStreams lists the streams that nodes write even in a mesh without users. A restore may replace them.
	AutoStreams []rotunda.RoomID
	Audit       func(*http.Request, audit.Entry)
}

// handler responds to a request, or returns an error before it has responded.
type handler func(http.ResponseWriter, *http.Request) error

// Routes adds the routes below /v1/log to mux.
func (a *Admin) Routes(mux *http.ServeMux) {
	for pattern, do := range map[string]handler{
		"GET /v1/log/members":           a.listMembers,
		"POST /v1/log/members":          a.embeddedOnly(a.addMember),
		"DELETE /v1/log/members/{name}": a.embeddedOnly(a.removeMember),
		"GET /v1/log/verify":            a.verify,
		"POST /v1/log/verify":           a.repair,
		"POST /v1/log/compact":          a.compact,
		"GET /v1/log/space":             a.space,
		"POST /v1/log/erase":            a.erase,
		"GET /v1/log/backup":            a.backUp,
		"POST /v1/log/restore":          a.restore,
	} {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			if err := do(w, r); err != nil {
				httpserver.Error(w, statusOf(err), err)
			}
		})
	}
}

var errExternal = errors.New("the control log is in your own etcd cluster (log.endpoints): change its members with etcdctl")

func statusOf(err error) int {
	switch {
	case errors.Is(err, etcd.ErrUnknownMember):
		return http.StatusNotFound
	case errors.Is(err, etcd.ErrNotEmpty), errors.Is(err, etcd.ErrStandalone), errors.Is(err, etcd.ErrNotControlNode), errors.Is(err, errExternal):
		return http.StatusConflict
	case errors.Is(err, etcd.ErrBackup), errors.Is(err, errNoCriteria):
		return http.StatusUnprocessableEntity
	case errors.Is(err, eventlog.ErrUnavailable):
		return http.StatusServiceUnavailable
	}
	return http.StatusInternalServerError
}

// embeddedOnly refuses the request if the log is the operator's own etcd cluster.
func (a *Admin) embeddedOnly(next handler) handler {
	if a.External {
		return func(http.ResponseWriter, *http.Request) error { return errExternal }
	}
	return next
}

// Compacted is the result of a compaction, in bytes: the size of the node's database before and after it, and its quota.
type Compacted struct {
	Before int64 `json:"before"`
	After  int64 `json:"after"`
	Most   int64 `json:"most"`
}

func (a *Admin) compact(w http.ResponseWriter, r *http.Request) error {
	before, after, err := a.Log.Compact(r.Context())
	if err != nil {
		return err
	}
	a.Audit(r, audit.Entry{Action: "compactLog", Target: string(a.Node)})
	httpserver.JSON(w, http.StatusOK, Compacted{before, after, a.Log.Space().Quota})
	return nil
}

// Member is the state of one server of the log.
type Member struct {
	Name    string `json:"name"`
	Peer    string `json:"peer"`
	Learner bool   `json:"learner"`
	Answers bool   `json:"answers"`
	Leader  bool   `json:"leader"`
	Bytes   int64  `json:"bytes,omitempty"`
}

// Members asks the servers of the log for their state.
func (a *Admin) Members(ctx context.Context) []Member {
	members := []Member{}
	for _, m := range a.Log.Status(ctx, a.Config) {
		members = append(members, Member{Name: m.Name, Peer: m.Peer, Learner: m.Learner, Answers: m.Answers, Leader: m.Leader, Bytes: m.Bytes})
	}
	return members
}

func (a *Admin) listMembers(w http.ResponseWriter, r *http.Request) error {
	httpserver.JSON(w, http.StatusOK, a.Members(r.Context()))
	return nil
}

func (a *Admin) addMember(w http.ResponseWriter, r *http.Request) error {
	var member struct {
		Peer string `json:"peer"`
	}
	if !httpserver.Decode(w, r, &member) {
		return nil
	}
	if err := a.Log.AddMember(r.Context(), member.Peer); err != nil {
		return err
	}
	a.Audit(r, audit.Entry{Action: "addLogMember", Target: member.Peer})
	w.WriteHeader(http.StatusNoContent)
	return nil
}

func (a *Admin) removeMember(w http.ResponseWriter, r *http.Request) error {
	if err := a.Log.RemoveMember(r.Context(), r.PathValue("name")); err != nil {
		return err
	}
	a.Audit(r, audit.Entry{Action: "removeLogMember", Target: r.PathValue("name")})
	w.WriteHeader(http.StatusNoContent)
	return nil
}
