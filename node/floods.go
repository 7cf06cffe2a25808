package node

import (
	"encoding/json"
	"time"

	"rotunda"
	"rotunda/cascade/nodecert"
)

// The kinds of messages that nodes flood through the mesh. The numbers are part of the protocol and must never change.
const (
	floodOfflineDecision uint8 = 1 // an offline decision (outage.go)
	floodDrain           uint8 = 2 // an order to drain a node (drain.go)
	floodRefusal         uint8 = 3 // a mesh-wide ban of a user or revocation of a token (people.go)
	floodListenerCounts  uint8 = 4 // listener counts (package rooms)
	floodLog             uint8 = 5 // which control log a node uses (logidentity.go)
	floodMissing         uint8 = 6 // missing and departed nodes (members.go)
	floodAudit           uint8 = 7 // an audit entry that is not in the control log yet (operations.go)
)

// This fails to compile if two kinds have the same number.
var _ = map[uint8]struct{}{floodOfflineDecision: {}, floodDrain: {}, floodRefusal: {}, floodListenerCounts: {}, floodLog: {}, floodMissing: {}, floodAudit: {}}

// signingContexts holds the signature domain of each kind, so that a signed message cannot be replayed as another kind.
// Listener counts are not signed.
var signingContexts = [...]string{
	floodOfflineDecision: "rotunda fact 1", floodDrain: "rotunda drain 1", floodRefusal: "rotunda refusal 1", floodLog: "rotunda log 1",
	floodMissing: "rotunda missing 1", floodAudit: "rotunda audit 1",
}

// seal signs a message with the node's key. unseal verifies that a node of the mesh signed it, and returns that node.
func (n *Node) seal(kind uint8, message []byte) ([]byte, error) {
	return nodecert.Seal(n.identity.Load().Certificate, signingContexts[kind], message)
}

func (n *Node) unseal(kind uint8, sealed []byte) (rotunda.NodeID, []byte, error) {
	by, message, err := nodecert.Open(n.identity.Load().Roots, time.Now(), signingContexts[kind], sealed)
	return by.ID, message, err
}

// flood signs v and sends it to every other node. Receivers register with onFlood and decode it with decodeFlood.
func (n *Node) flood(kind uint8, v any) error {
	message, err := json.Marshal(v)
	if err != nil {
		return err
	}
	sealed, err := n.seal(kind, message)
	if err != nil {
		return err
	}
	return n.mesh.Flood(kind, sealed)
}

func decodeFlood[T any](n *Node, kind uint8, sealed []byte) (by rotunda.NodeID, v T, err error) {
	by, message, err := n.unseal(kind, sealed)
	if err == nil {
		err = json.Unmarshal(message, &v)
	}
	return by, v, err
}

// onFlood registers the handler for the signed messages of a kind. The handler must not block.
func (n *Node) onFlood(kind uint8, take func(sealed []byte) error) {
	n.mesh.OnFlood(kind, func(from rotunda.NodeID, sealed []byte) {
		if err := take(sealed); err != nil {
			n.logger.Warn("rejected a flooded message", "for", signingContexts[kind], "from", from, "error", err)
		}
	})
}
