// Package logadmin administers the control log: its members, verification and repair, space and compaction, bulk erasure, backup and restore.
// A backup, a restore or a verification takes time in proportion to the log's size, and ends with its context.
//
// A method with the parameter record passes it the audit entries of its changes.
package logadmin

import (
	"context"
	"log/slog"

	"rotunda"
	"rotunda/control"
	"rotunda/control/avatar"
	"rotunda/control/eventlog/etcd"
	"rotunda/control/people"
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
	Avatars  *avatar.Store
	Tasks    *tasks.Tasks
	Logger   *slog.Logger
	// AutoStreams lists the streams that nodes write even in a mesh without users. A restore may replace them.
	AutoStreams []rotunda.RoomID
}

// Compacted is the result of a compaction, in bytes: the size of the node's database before and after it, and its quota.
type Compacted struct {
	Before int64 `json:"before"`
	After  int64 `json:"after"`
	Most   int64 `json:"most"`
}

// Compact compacts this node's database.
func (a *Admin) Compact(ctx context.Context) (Compacted, error) {
	before, after, err := a.Log.Compact(ctx)
	if err != nil {
		return Compacted{}, err
	}
	return Compacted{before, after, a.Log.Space().Quota}, nil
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
