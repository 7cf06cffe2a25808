// Package feature defines how an optional part attaches to a node. Each feature is one folder below this one, with its
// routes, storage, cleanup and health. node/features.go lists them.
//
// Features import the core, and the core never imports a feature. Features reach each other only through the interfaces
// in links.go.
package feature

import (
	"context"
	"log/slog"
	"time"

	"rotunda"
	"rotunda/cascade"
	"rotunda/control"
	"rotunda/control/api"
	"rotunda/control/audit"
	"rotunda/control/avatar"
	"rotunda/control/expiry"
	"rotunda/control/people"
	"rotunda/control/room"
	"rotunda/internal/dependency"
	"rotunda/internal/jobstatus"
	"rotunda/internal/peercall"
	"rotunda/internal/problem"
	"rotunda/metrics"
	"rotunda/node/config"
	"rotunda/node/env"
	"rotunda/node/internal/tasks"
	"rotunda/node/membership"
	"rotunda/node/ops/admin"
	"rotunda/node/ops/drain"
	"rotunda/node/ops/logadmin"
	"rotunda/node/ops/tlsreload"
	"rotunda/node/rooms"
)

// Definition describes a feature before the node has started.
type Definition struct {
	Name string
	// OnEdges is set if edges run the feature too. It must not need a secret or write to the control log.
	OnEdges bool
	// Routes registers the same routes as Feature.API, without an open feature. An edge that does not run the feature reads their
	// policies, and never calls their handlers. It may be nil if OnEdges is set or there are no routes.
	Routes func(*api.Router)
	// Check reads the files that the feature's configuration names, and returns the problems that would prevent a start.
	// It may be nil.
	Check func(config.Config) config.Problems
	// Probes returns a probe for each outside service that a valid configuration gives the feature. "rotunda doctor" runs them
	// without a node. It may be nil.
	Probes func(config.Config, env.Env) []dependency.Probe
	// Open creates the feature. The node calls it once, after it has opened the control log and before it serves. Open
	// starts no goroutine.
	Open func(*Host) (Feature, error)
}

// Feature holds an open feature's routes, hooks and background work. Every field may be empty.
type Feature struct {
	// API holds the feature's operations and problem types. They must not depend on the configuration: a feature that is
	// switched off still registers its routes, and refuses the requests.
	API api.Extension
	// Admin holds the handlers of the feature's routes on the admin port. Their callers have full control of the mesh.
	Admin []admin.Handler
	// Calls answers requests from other nodes.
	Calls peercall.Table

	// Streams maps the feature's streams in the control log to the functions that repair them.
	Streams map[rotunda.RoomID]control.RepairFunc
	// AutoStreams lists the streams that the feature writes even in a mesh without users. They do not prevent a restore,
	// which otherwise requires an empty log.
	AutoStreams []rotunda.RoomID
	// Pending reports whether the feature still needs a room's events up to a sequence number. Compaction waits meanwhile.
	Pending func(ctx context.Context, id rotunda.RoomID, upTo uint64) bool
	// Prune deletes the feature's expired or withdrawn data of an ended room. It is called after every change to such a room,
	// including its erasure, and in every pass that looks for expired rooms. Expired data is deleted by Host.Expiry.
	Prune func(ctx context.Context, s *room.State) error

	// UserData adds what the feature stores about a user to their export: in the room s, or outside rooms if s is nil. It adds no key if
	// there is nothing, and never another user's data.
	UserData func(ctx context.Context, u rotunda.UserID, s *room.State, data map[string]any) error

	// BackUp adds the feature's data that is not in the control log to a backup. It returns only errors that end the backup.
	BackUp func(context.Context, Archive) error

	// Health returns the feature's current problems, for the operator console.
	Health func() []Problem
	// Reload applies a configuration that Definition.Check has accepted. It is called once before Run, and at every reload.
	Reload func(config.Config) error
	// Run does the feature's background work until ctx ends. An error stops the node.
	Run func(ctx context.Context) error

	// Provides is a value that implements one or more interfaces in links.go. Other features look it up with Find.
	Provides any
}

// Archive is a backup that is being written.
type Archive interface {
	// Add adds a file that a restore puts at a slash-separated path in the data directory.
	Add(path string, data []byte) error
	// Omit records something that could not be added, and Note something that was left out on purpose.
	Omit(what string)
	Note(sentence string)
	// Exclude is like Omit, for something that this node may never read.
	Exclude(what string)
}

// Problem is something that an operator should fix.
type Problem struct {
	Kind string // a stable identifier, such as "webhook-failing"
	Text string // one or more complete sentences
}

// Host gives a feature access to the node's core services.
type Host struct {
	Config config.Config // the configuration at startup; Feature.Reload receives later ones
	Env    env.Env
	Node   Node
	Edge   bool // this node is an edge

	Log     env.Log          // the control log
	Control *control.Control // reads rooms and executes their commands
	People  *people.Store
	Avatars *avatar.Store // may be nil
	Audit   *audit.Log
	Expiry  *expiry.Clock // says when expired data may be deleted
	Rooms   *rooms.Rooms  // this node's sessions and audio
	Mesh    *cascade.Mesh
	Members *membership.Members // the nodes of the mesh and their state
	Peers   *membership.Peers   // the capabilities of other nodes
	Drain   *drain.Drainer

	// RegionSecrets returns secrets that are known only in this node's region: the current CA's, and then those of the next and former
	// CAs. It returns none if the node serves no restricted rooms.
	RegionSecrets func() [][]byte

	Tasks        *tasks.Tasks      // for work that outlives a request
	Jobs         *jobstatus.Board  // receives the results of maintenance, for health checks
	Dependencies *dependency.Board // receives the results of requests to outside services
	Problems     *problem.List     // the node's health problems
	Metrics      *metrics.Set
	Logger       *slog.Logger

	Features Set // complete once every feature is open, so do not use it in Definition.Open
}

// Node reports the state of the node's process.
type Node interface {
	// Started reports whether the node has finished starting.
	Started() bool
	Status() Status
	// LogMembers asks the servers of the control log for their state.
	LogMembers(ctx context.Context) []LogMember
	// RevokeNode excludes a node from the mesh permanently.
	RevokeNode(ctx context.Context, by rotunda.UserID, id rotunda.NodeID) error
	// Removed reports whether a node has been removed from the mesh or revoked.
	Removed(id rotunda.NodeID) bool
	// LogSpace reads the whole control log, and reports what fills it.
	LogSpace(ctx context.Context) (logadmin.Space, error)
}

// LogMember is the state of one server of the control log.
type LogMember struct {
	Name, Peer               string
	Learner, Answers, Leader bool
	Bytes                    int64
}

// Status describes the node's process for operators.
type Status struct {
	Began        time.Time
	Certificates []tlsreload.Leaf
	Dependencies []dependency.Status
	Problems     []problem.Problem
	Ended        []problem.Past // in the last hour
}

// Retention returns when recordings expire.
func (h *Host) Retention() room.Retention { return h.Config.Retention().Replays }
