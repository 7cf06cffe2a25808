// Package peercall implements typed calls between nodes: it encodes and routes them, and checks their callers.
//
// A request is a JSON object whose fields "v" and "recording" name its protocol. The values below are on the wire between
// releases, so they must not change or be reused.
package peercall

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"

	"rotunda"
)

// Protocol identifies the format of a request and of its response.
type Protocol struct {
	Version   int `json:"v"`
	Recording int `json:"recording"`
}

// The protocols.
var (
	// RoomState loads a room's state from a peer while the control log is unavailable.
	RoomState = Protocol{Version: 1}
	// Forward sends a batch of commands to the room's home.
	Forward = Protocol{Version: 2}
	// Recordings lists, reads and replicates recorded segments.
	Recordings = Protocol{Recording: 1}
	// WebCertificate shares the ACME certificate and challenges of a public name.
	WebCertificate = Protocol{Version: 3}
	// WebAsset fetches a file of the web bundle from a node of another version.
	WebAsset = Protocol{Version: 4}
	// Report returns a node's links, certificates and warnings for the operator console.
	Report = Protocol{Version: 5}
	// Captions posts caption lines to a room's home, or reads its recent lines.
	Captions = Protocol{Version: 6}
	// RoomEntries fetches the entries of a room's log that a peer has announced.
	RoomEntries = Protocol{Version: 8}
	// Playback finds or erases what listeners' clients have reported to a node.
	Playback = Protocol{Version: 9}
	// Settings reports a node's use of the mesh's settings, and makes it fetch them or restart.
	Settings = Protocol{Version: 11}
	// LogSection returns the `log` section of a node's configuration, when the mesh has more than one control log.
	LogSection = Protocol{Version: 12}
	// Evidence stores or returns the evidence of an abuse report.
	Evidence = Protocol{Version: 13}
	// HLSSegment fetches a room's HLS segment from the node that writes it.
	HLSSegment = Protocol{Version: 14}
)

// Callers says which nodes may use a protocol. A request names its room in the field "room".
type Callers int

// The classes of callers. The zero value admits none.
const (
	// Cores admits every core node.
	Cores Callers = iota + 1
	// CoresInRegions admits a core node, unless the request names a room that is restricted to other regions.
	CoresInRegions
	// CoresAndServingEdges admits every core node, and an edge that may read the room. The response must be sealed if the
	// room is restricted to regions.
	CoresAndServingEdges
)

// callers has a row for each protocol. A protocol without one is never served.
var callers = map[Protocol]Callers{
	RoomState: CoresAndServingEdges, Forward: CoresInRegions, Recordings: CoresInRegions, Captions: CoresInRegions,
	WebCertificate: Cores, WebAsset: Cores, Report: Cores, RoomEntries: CoresInRegions, Playback: Cores, Settings: Cores,
	LogSection: Cores, Evidence: CoresInRegions, HLSSegment: CoresInRegions,
}

// Protocols returns every protocol that a node serves, in any order.
func Protocols() []Protocol { return slices.Collect(maps.Keys(callers)) }

// Callers returns the nodes that may use the protocol.
func (p Protocol) Callers() Callers { return callers[p] }

// Caller is the node that sent a request, as its certificate proves.
type Caller struct {
	Edge bool
	// Inside reports whether the caller's region may hold a room that is restricted to regions.
	Inside func(rotunda.RoomID) bool
	// Serves reports whether the caller, an edge, serves a confidential room.
	Serves func(rotunda.RoomID) bool
}

func (c Callers) admit(from Caller, room rotunda.RoomID) bool {
	switch c {
	case Cores:
		return !from.Edge
	case CoresInRegions:
		return !from.Edge && (!room.Fenced() || from.Inside(room))
	case CoresAndServingEdges:
		return !from.Edge || !room.Confidential() || from.Serves(room)
	}
	return false
}

// Table maps protocols to their handlers. Method.Serve and Join create it.
type Table map[Protocol]func(ctx context.Context, request []byte) ([]byte, error)

// Join returns the union of tables.
func Join(tables ...Table) Table {
	all := Table{}
	for _, t := range tables {
		maps.Copy(all, t)
	}
	return all
}

// Serve passes a request to the handler of its protocol, if the caller may use it.
func (t Table) Serve(ctx context.Context, from Caller, request []byte) ([]byte, error) {
	var q struct {
		Protocol
		Room rotunda.RoomID `json:"room"`
	}
	if json.Unmarshal(request, &q) != nil || t[q.Protocol] == nil || !q.Callers().admit(from, q.Room) {
		return nil, errors.New("the call is unknown, or the caller may not make it")
	}
	return t[q.Protocol](ctx, request)
}
