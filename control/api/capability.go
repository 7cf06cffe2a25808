package api

import (
	"errors"

	"rotunda"
)

var errOlderCore = errors.New("a core node runs an older version")

// RequireCapability returns an error if a running core node lacks the capability c.
func (a *Router) RequireCapability(c rotunda.Capability) error {
	for _, m := range a.cfg.Mesh.Members() {
		if m.ID != a.cfg.Self.ID && !m.Edge && m.State.Up() && m.Capability < c {
			return errOlderCore
		}
	}
	return nil
}
