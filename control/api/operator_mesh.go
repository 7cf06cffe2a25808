package api

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"rotunda"
	"rotunda/control/audit"
	"rotunda/control/overview"
)

// Operations gives the operator API access to the node and the mesh.
type Operations interface {
	// Overview returns the state of the mesh. The caller must not modify it.
	Overview(ctx context.Context) (overview.MeshOverview, error)
	// RestrictedRooms returns the live rooms of all reachable nodes that are restricted to regions.
	RestrictedRooms(ctx context.Context) []overview.RestrictedRoom
	// Drain starts or cancels a drain. It calls accepted after the checks and before the node receives the order, because
	// an empty node stops at once. Errors wrap ErrUnknownNode or ErrNodeState.
	Drain(ctx context.Context, d Drain, accepted func()) error
	// Forget removes a missing node from the member list. Errors wrap ErrUnknownNode or ErrNodeState.
	Forget(node rotunda.NodeID) error
	// Trace returns a room's paths, ready to be encoded as JSON.
	Trace(ctx context.Context, id rotunda.RoomID) (any, error)
	// Listen opens a room's audio for the visitor in ctx. The caller must call serve.
	Listen(ctx context.Context, id rotunda.RoomID) (serve func(http.ResponseWriter, *http.Request), err error)
	// Recordings lists the recordings on all reachable nodes and in the bucket.
	Recordings(ctx context.Context) []StoredRecording
}

// Drain is an order to drain a node, or to cancel its drain.
type Drain struct {
	Node     rotunda.NodeID
	Cancel   bool
	Deadline time.Duration
	Force    bool
}

var (
	// ErrUnknownNode means that the mesh has no node with the given ID.
	ErrUnknownNode = errors.New("no such node")
	// ErrNodeState means that a node's state does not allow the action.
	ErrNodeState = errors.New("the node's state does not allow this")

	errNoOperations = errors.New("this node does not provide mesh operations")
)

type (
	nodeCall struct {
		Node rotunda.NodeID `path:"node" maxLength:"64" example:"fra-2" doc:"The node's ID."`
	}
	drainBody struct {
		Deadline *int `json:"deadlineSeconds,omitempty" minimum:"0" maximum:"86400" example:"60" doc:"How long the node waits for its last sessions. Defaults to 60."`
		Force    bool `json:"force,omitempty" example:"false" doc:"Stop the node even if it has the only copy of a recording."`
	}
	drainCall struct {
		Node rotunda.NodeID `path:"node" maxLength:"64" example:"fra-2" doc:"The node's ID."`
		Body *drainBody
	}
	// StoredRecording says where a recording is stored.
	StoredRecording struct {
		Room        rotunda.RoomID   `json:"room" example:"k3v9q7m2x4ab" doc:"The recorded room."`
		Title       string           `json:"title,omitempty" example:"What the tide leaves behind" doc:"The room's title. Omitted if the room ended over a week ago or is restricted to other regions."`
		HostName    string           `json:"hostName,omitempty" example:"Ada" doc:"The host's name. Omitted like the title."`
		EndedAt     *time.Time       `json:"endedAt,omitempty" doc:"When the room ended. Omitted like the title, and for a live room."`
		State       string           `json:"state" example:"ok" doc:"One of ok, live, single, incomplete, unavailable, unknown, deleting and unchecked, as in rotunda recordings list."`
		Nodes       []rotunda.NodeID `json:"nodes" nullable:"false" doc:"The reachable nodes that have a copy."`
		Unreachable []rotunda.NodeID `json:"unreachable,omitempty" nullable:"false" doc:"The nodes that should have a copy and did not respond."`
		Bucket      bool             `json:"bucket" example:"false" doc:"Whether the recording is in the bucket."`
		Bytes       int64            `json:"bytes" example:"1048576" doc:"The size of the largest copy."`
	}
	storedRecordingsBody struct {
		Recordings []StoredRecording `json:"recordings" nullable:"false" doc:"The recordings, sorted by room ID."`
		Total      int               `json:"total" example:"12" doc:"The number of recordings on all pages."`
		Bytes      int64             `json:"bytes" example:"12582912" doc:"The total size of the recordings on all pages."`
		NextCursor string            `json:"nextCursor,omitempty" doc:"The cursor for the next page. Omitted on the last page."`
	}
)

// registerConsole adds an operator route that needs Config.Operations.
func registerConsole[I, O any](a *API, op operation, handle func(context.Context, *I) (*O, error)) {
	op.tag, op.user, op.only, op.path = "Operator", true, true, "/v1/operator"+op.path
	op.errors = append(op.errors, http.StatusServiceUnavailable)
	register(a, op, func(ctx context.Context, in *I) (*O, error) {
		if a.cfg.Operations == nil {
			return nil, errNoOperations
		}
		return handle(ctx, in)
	})
}

func (a *API) registerOperatorMesh() {
	registerConsole(a, operation{
		id: "getMesh", method: http.MethodGet, path: "/mesh", summary: "Get the state of the mesh",
		about: "Returns every node with its load, links and certificates, the state of the control log, and a list of problems. " +
			"The responding node collects the data from its peers and caches it for a few seconds. It also works while the control log is unavailable.",
	}, func(ctx context.Context, _ *struct{}) (*bodyOf[overview.MeshOverview], error) {
		mesh, err := a.cfg.Operations.Overview(ctx)
		return &bodyOf[overview.MeshOverview]{mesh}, err
	})
	nodeErrors := []int{http.StatusNotFound, http.StatusConflict}
	registerConsole(a, operation{
		id: "drainNode", method: http.MethodPost, path: "/nodes/{node}/drain", summary: "Drain a node", status: http.StatusNoContent, errors: nodeErrors,
		about: "The node moves its sessions and rooms to other nodes, and stops when it is empty or the deadline passes. The response does not wait for that.",
	}, a.drainNode)
	registerConsole(a, operation{
		id: "cancelDrain", method: http.MethodDelete, path: "/nodes/{node}/drain", summary: "Cancel a drain", status: http.StatusNoContent, errors: nodeErrors,
	}, func(ctx context.Context, in *nodeCall) (*emptyAnswer, error) {
		return &emptyAnswer{}, a.drain(ctx, Drain{Node: in.Node, Cancel: true})
	})
	registerConsole(a, operation{
		id: "forgetNode", method: http.MethodDelete, path: "/nodes/{node}", summary: "Forget a missing node", status: http.StatusNoContent, errors: nodeErrors,
		about: "Removes a dead node from the member list of every node, which resolves its alert. The node can still rejoin later.",
	}, func(ctx context.Context, in *nodeCall) (*emptyAnswer, error) {
		return &emptyAnswer{}, a.audited(ctx, audit.Entry{Action: "forgetNode", Target: string(in.Node)}, a.cfg.Operations.Forget(in.Node))
	})
	registerConsole(a, operation{
		id: "listRecordings", method: http.MethodGet, path: "/recordings", summary: "List recordings and their copies",
		about: "Asks every node and the bucket, so it can take several seconds.",
	}, a.listStoredRecordings)
}

func (a *API) drainNode(ctx context.Context, in *drainCall) (*emptyAnswer, error) {
	d := Drain{Node: in.Node, Deadline: time.Minute}
	if b := in.Body; b != nil {
		if d.Force = b.Force; b.Deadline != nil {
			d.Deadline = time.Duration(*b.Deadline) * time.Second
		}
	}
	return &emptyAnswer{}, a.drain(ctx, d)
}

// drain starts or cancels a drain and records it in the audit log.
func (a *API) drain(ctx context.Context, d Drain) error {
	return a.cfg.Operations.Drain(ctx, d, func() { a.audit(ctx, d.Entry()) })
}

// Entry returns the audit entry for the order.
func (d Drain) Entry() audit.Entry {
	if d.Cancel {
		return audit.Entry{Action: "cancelDrain", Target: string(d.Node)}
	}
	e := audit.Entry{Action: "drainNode", Target: string(d.Node), Detail: fmt.Sprintf("deadline %v", d.Deadline)}
	if d.Force {
		e.Detail += ", forced"
	}
	return e
}

func (a *API) listStoredRecordings(ctx context.Context, in *pageCall) (*pageOf[storedRecordingsBody], error) {
	all := a.cfg.Operations.Recordings(ctx)
	some, next, err := page(all, func(r StoredRecording) place { return place{0, string(r.Room)} }, in.Cursor, in.Limit)
	if err != nil {
		return nil, err
	}
	out := storedRecordingsBody{Recordings: []StoredRecording{}, Total: len(all), NextCursor: next}
	for _, r := range all {
		out.Bytes += r.Bytes
	}
	for _, r := range some {
		if s, ok := a.cfg.Control.Room(r.Room); ok {
			r.Title, r.HostName, r.EndedAt = s.Title, s.HostName, s.EndedAt
		}
		r.Nodes = append([]rotunda.NodeID{}, r.Nodes...)
		out.Recordings = append(out.Recordings, r)
	}
	return &pageOf[storedRecordingsBody]{Link: nextLink("/v1/operator/recordings", nil, in.Limit, next), Body: out}, nil
}
