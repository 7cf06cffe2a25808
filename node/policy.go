package node

import (
	"fmt"
	"sync"
	"sync/atomic"

	"rotunda/control/api"
	"rotunda/control/auth/token"
	"rotunda/node/edge"
)

// apiPolicy holds the sources of the API's token keys and limits. On an edge, the core node's take precedence over its own.
type apiPolicy struct {
	mu   sync.Mutex // serializes changes, and guards own
	own  *settings
	core atomic.Pointer[edge.Policy] // nil until a core node has sent one
}

// applyOwnPolicy applies the token keys and limits of this node's configuration.
func (s *services) applyOwnPolicy(own *settings) error {
	s.policy.mu.Lock()
	defer s.policy.mu.Unlock()
	s.policy.own = own
	return s.policy.apply(s.api)
}

// applyCorePolicy applies the token keys and limits that this edge has received.
func (s *services) applyCorePolicy(core *edge.Policy) error {
	s.policy.mu.Lock()
	defer s.policy.mu.Unlock()
	s.policy.core.Store(core)
	return s.policy.apply(s.api)
}

// apply passes the effective keys and limits to a. The caller holds p.mu.
func (p *apiPolicy) apply(a *api.API) (err error) {
	keyring, limits := p.own.keys.keyring, p.own.limits
	if core := p.core.Load(); core != nil {
		limits = core.Limits(limits)
		keyring, err = token.NewKeyring(core.TokenKeys)
	}
	if err == nil {
		err = a.SetKeys(keyring, p.own.keys.signer)
	}
	if err != nil {
		return fmt.Errorf("tokens: %w", err)
	}
	return a.SetLimits(limits)
}
