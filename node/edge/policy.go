package edge

import (
	"crypto/ed25519"

	"rotunda/control/api"
)

// Policy holds the settings that an edge takes from its core node: the public token keys, and the limits for each user and
// address. An edge's capacity limits are its own. A Policy is immutable.
type Policy struct {
	TokenKeys      map[string]ed25519.PublicKey `json:"token_keys"` // by key ID
	Sessions       rate                         `json:"sessions"`
	Reads          rate                         `json:"reads"`
	Commands       rate                         `json:"commands"`
	UserCommands   rate                         `json:"user_commands"`
	AddressStreams int                          `json:"address_streams"`
	UserStreams    int                          `json:"user_streams"`
}

type rate struct {
	PerSecond float64 `json:"per_second"`
	Burst     int     `json:"burst"`
}

// NewPolicy returns the Policy of a core node with the given keys and limits.
func NewPolicy(keys map[string]ed25519.PublicKey, l api.Limits) *Policy {
	return &Policy{
		TokenKeys: keys, AddressStreams: l.Streams, UserStreams: l.UserStreams,
		Sessions: rate(l.Sessions), Reads: rate(l.Reads), Commands: rate(l.Commands), UserCommands: rate(l.UserCommands),
	}
}

// Limits returns an edge's limits l, overridden by those of p.
func (p *Policy) Limits(l api.Limits) api.Limits {
	l.Sessions, l.Reads, l.Commands, l.UserCommands = api.Rate(p.Sessions), api.Rate(p.Reads), api.Rate(p.Commands), api.Rate(p.UserCommands)
	l.Streams, l.UserStreams = p.AddressStreams, p.UserStreams
	return l
}

// SetPolicy sends p to the connected edges, and to those that connect later. It does not block.
func (g *Gateway) SetPolicy(p *Policy) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.policy = p
	for _, e := range g.edges {
		e.send(update{Policy: p})
	}
}
