// Package floods signs the messages that a node sends to all other nodes, and verifies those that it receives. A Floods is
// safe for concurrent use.
package floods

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"time"

	"rotunda"
	"rotunda/cascade"
	"rotunda/cascade/peerauth"
	"rotunda/control/outbox"
	"rotunda/node/ops/pki"
)

// The kinds of messages. The numbers are part of the protocol and must never change. Kind 5 is retired.
const (
	OfflineDecision uint8 = 1 // a decision that was made while the control log was unavailable
	Drain           uint8 = 2 // an order to drain a node
	Refusal         uint8 = 3 // a mesh-wide ban of a user, or a revocation of a token
	ListenerCounts  uint8 = 4 // listener counts (package rooms)
	Missing         uint8 = 6 // missing and departed nodes
	Audit           uint8 = 7 // an audit entry that is not in the control log yet
	Entries         uint8 = 8 // committed log entries, for nodes whose access to the log has stalled
)

// signingContexts holds the signature domain of each kind, so that a signed message cannot be replayed as another kind.
// Listener counts are not signed. The literal also fails to compile if two kinds have the same number.
var signingContexts = [...]string{
	OfflineDecision: "rotunda fact 1", Drain: "rotunda drain 1", Refusal: "rotunda refusal 1", ListenerCounts: "",
	Missing: "rotunda missing 1", Audit: "rotunda audit 1", Entries: "rotunda entries 1",
}

// ToEdges lists the kinds that edges receive and relay. The other kinds name rooms or users, and stay among core nodes.
func ToEdges() []uint8 { return []uint8{Drain, Missing} }

// Kinds returns the number of kinds, which count from 1.
func Kinds() uint8 { return uint8(len(signingContexts) - 1) }

// Floods sends and receives signed messages.
type Floods struct {
	Mesh     *cascade.Mesh
	Identity func() *pki.Node // returns the node's current certificate and CAs
	Logger   *slog.Logger
}

func (f Floods) seal(kind uint8, message []byte) ([]byte, error) {
	return peerauth.Seal(f.Identity().Certificate, signingContexts[kind], message)
}

// open verifies that a message was signed by a core node, and returns that node.
func (f Floods) open(kind uint8, sealed []byte) (peerauth.Peer, []byte, error) {
	by, message, err := peerauth.Open(f.Identity().Roots, time.Now(), signingContexts[kind], sealed)
	if err == nil && (by.Edge || f.Mesh.Revoked(by.ID)) {
		return by, nil, fmt.Errorf("%s may not send this message", by.ID)
	}
	return by, message, err
}

// Send signs the JSON encoding of v, and sends it to every other node.
func (f Floods) Send(kind uint8, v any) error {
	message, err := json.Marshal(v)
	if err != nil {
		return err
	}
	sealed, err := f.seal(kind, message)
	if err != nil {
		return err
	}
	return f.Mesh.Flood(kind, sealed)
}

// Receive registers the handler for the messages that other nodes pass to Send. The handler must not block.
func Receive[T any](f Floods, kind uint8, handle func(by peerauth.Peer, v T)) {
	f.ReceiveSealed(kind, func(sealed []byte) error {
		by, message, err := f.open(kind, sealed)
		if err != nil {
			return err
		}
		var v T
		if err := json.Unmarshal(message, &v); err != nil {
			return err
		}
		handle(by, v)
		return nil
	})
}

// ReceiveSealed is like Receive, for a handler that verifies the signature itself, as an outbox does.
func (f Floods) ReceiveSealed(kind uint8, handle func(sealed []byte) error) {
	f.Mesh.OnFlood(kind, func(from rotunda.NodeID, sealed []byte) {
		if err := handle(sealed); err != nil {
			f.Logger.Warn("rejected a flooded message", "for", signingContexts[kind], "from", from, "error", err)
		}
	})
}

// Outbox configures an outbox in dir, which floods messages of a kind while the control log is unavailable.
func (f Floods) Outbox(dir string, kind uint8) *outbox.Config {
	return &outbox.Config{
		Dir:  dir,
		Seal: func(message []byte) ([]byte, error) { return f.seal(kind, message) },
		Open: func(sealed []byte) (rotunda.NodeID, []byte, error) {
			by, message, err := f.open(kind, sealed)
			return by.ID, message, err
		},
		Broadcast: func(sealed []byte) error { return f.Mesh.Flood(kind, sealed) },
	}
}
