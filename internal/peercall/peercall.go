// Package peercall routes the requests that one node sends to another.
//
// A request is a JSON object whose fields "v" and "recording" name its protocol. The values below are on the wire between
// releases, so they must not change or be reused. A node answers a request that it does not know with an empty response.
package peercall

import (
	"context"
	"encoding/json"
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
)

// Handler returns the response to a request, or nil if it has none. The request is untrusted input.
type Handler func(ctx context.Context, request []byte) []byte

// Table maps each protocol to its handler.
type Table map[Protocol]Handler

// Serve passes a request to the handler of its protocol. It returns nil for any other request, such as the single zero
// byte with which the cascade checks that a node is reachable.
func (t Table) Serve(ctx context.Context, request []byte) []byte {
	var p Protocol
	if json.Unmarshal(request, &p) != nil || t[p] == nil {
		return nil
	}
	return t[p](ctx, request)
}
