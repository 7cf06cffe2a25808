// Package edge connects edges, which are not trusted, to core nodes.
//
// An edge keeps one uplink to a core node's Gateway (see link.ALPNUplink), and speaks HTTP/1.1 over it:
//
//   - A request with the header Rotunda-Client is a client's own request, which the core node serves like any other.
//   - GET /feed returns a stream of JSON values (update): the log's state, the Policy, the mesh's refusals, and the changes of the rooms that
//     the edge has read recently.
//   - POST /NAME is a call with a JSON request and a JSON response (response).
//
// Invariant: the Gateway takes nothing that an edge says on trust, except for a client's address. It gives an edge a confidential
// room only with a ticket, which proves that an admitted user has come to that edge. It changes a room only with a user's token,
// or in a matter that the room's log has assigned to that edge.
//
// All exported methods may be called concurrently.
package edge

import (
	"errors"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/eventlog"
	"rotunda/control/people"
	"rotunda/control/room"
)

// clientHeader has the address of the client whose request an edge passes on.
const clientHeader = "Rotunda-Client"

const (
	// requestMax limits a call's request, in bytes.
	requestMax = 256 << 10
	// ticketsMax is the number of tickets that one call may present.
	ticketsMax = 4
)

// update is one value of the feed.
type update struct {
	Status    *logStatus            `json:"status,omitempty"`
	Policy    *Policy               `json:"policy,omitempty"`
	Refusals  *people.RefusalChange `json:"refusals,omitempty"`
	Heads     []eventlog.Head       `json:"heads,omitempty"`
	Decisions [][]byte              `json:"decisions,omitempty"` // offline decisions of core nodes
	// Room has new Entries. Without entries, the edge must read the room again.
	Room    rotunda.RoomID   `json:"room,omitempty"`
	Entries []eventlog.Entry `json:"entries,omitempty"`
}

// logStatus is the state of the control log at the core node.
type logStatus struct {
	ID    string `json:"id"`
	Error string `json:"error,omitempty"`
}

// roomRequest is the request of the calls "read" and "snapshots".
type roomRequest struct {
	Room    rotunda.RoomID    `json:"room"`
	Tickets [][]byte          `json:"tickets,omitempty"`
	After   eventlog.Position `json:"after,omitzero"`
	Limit   int               `json:"limit,omitempty"`
}

type readResult struct {
	Entries []eventlog.Entry  `json:"entries"`
	End     eventlog.Position `json:"end"`
}

// admission is the result of the call "admit". It has no ticket if the client must use a core node.
type admission struct {
	Ticket []byte `json:"ticket,omitempty"`
	Key    []byte `json:"key,omitempty"` // of a room that is restricted to regions
}

// commandRequest is the request of the call "command", whose result is the room's sequence number.
type commandRequest struct {
	control.UpstreamCommand
	Tickets [][]byte `json:"tickets,omitempty"`
	// Witness is a token that the command's subject presented to the edge at the time Seen.
	Witness string    `json:"witness,omitempty"`
	Seen    time.Time `json:"seen,omitzero"`
}

// response is the response to a call.
type response[T any] struct {
	Result T        `json:"result,omitzero"`
	Error  string   `json:"error,omitempty"`
	Kinds  []string `json:"kinds,omitempty"` // the keys of errorKinds that the error wraps
}

// errorKinds lists the errors that callers distinguish. The keys are on the wire.
var errorKinds = map[string]error{
	"log-unavailable": eventlog.ErrUnavailable, "broken": eventlog.ErrBroken, "pruned": eventlog.ErrPruned,
	"unavailable": control.ErrUnavailable, "unknown-outcome": control.ErrUnknownOutcome, "unknown-room": control.ErrUnknownRoom,
	"forbidden": room.ErrForbidden, "banned": room.ErrBanned, "invalid": room.ErrInvalid, "conflict": room.ErrConflict,
	"full": room.ErrFull, "ended": room.ErrEnded, "not-live": room.ErrNotLive, "replaced": room.ErrReplaced, "changed": room.ErrChanged,
}

func respond[T any](result T, err error) (r response[T]) {
	if err == nil {
		return response[T]{Result: result}
	}
	r.Error = err.Error()
	for kind, sentinel := range errorKinds {
		if errors.Is(err, sentinel) {
			r.Kinds = append(r.Kinds, kind)
		}
	}
	return r
}

// coreError is an error that a core node has returned.
type coreError struct {
	text  string
	kinds []error
}

func (e coreError) Error() string   { return e.text }
func (e coreError) Unwrap() []error { return e.kinds }

func (r response[T]) err() error {
	if r.Error == "" {
		return nil
	}
	e := coreError{text: r.Error}
	for _, kind := range r.Kinds {
		if sentinel := errorKinds[kind]; sentinel != nil {
			e.kinds = append(e.kinds, sentinel)
		}
	}
	return e
}
