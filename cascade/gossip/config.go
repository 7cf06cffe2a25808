package gossip

import "rotunda/internal/network"

// Config is what the operator decides about gossip.
type Config struct {
	Listen    string   // host:port, UDP and TCP; port 0 picks a free one
	Advertise string   // host:port that the other nodes use; empty: the address listened on
	Keys      [][]byte // 16, 24 or 32 bytes each; the first one encrypts, all of them decrypt. Empty: no encryption
	Label     string   // name of the mesh: packets with another label are dropped. At most 255 bytes
	Seeds     []string // host:port of nodes to find the mesh by; this node's own address may be among them
	// MoreSeeds, if not nil, returns further seeds, which may change while the node runs.
	MoreSeeds func() []string
	// Network opens the sockets; nil means the system's.
	Network network.Network
	// Hold, if not nil, keeps the node from contacting other nodes until it is closed. The node still answers them, and
	// FindDuplicate is not affected.
	Hold <-chan struct{}
}
