package node

import (
	"rotunda/internal/dependency"
	"rotunda/node/config"
	"rotunda/node/env"
)

// Probes returns a probe for each outside service that a valid configuration names.
func Probes(cfg config.Config, e env.Env) (probes []dependency.Probe) {
	e = e.WithDefaults()
	for _, d := range Features() {
		if d.Probes != nil {
			probes = append(probes, d.Probes(cfg, e)...)
		}
	}
	return probes
}
