package node

import (
	"context"
	"log/slog"
	"strings"
	"time"

	"rotunda/internal/dependency"
	"rotunda/internal/wait"
	"rotunda/node/certs"
	"rotunda/node/config"
	"rotunda/node/env"
	"rotunda/node/internal/portcheck"
)

// Probes returns a probe for each outside service that a valid configuration names, for the node's public ports, and for its machine.
func Probes(cfg config.Config, e env.Env) (probes []dependency.Probe) {
	e = e.WithDefaults()
	probes = append(diskProbes(cfg, e), portcheck.Probes(cfg, e.Network)...)
	if usesExternalEtcd(cfg, e) {
		probes = append(probes, etcdProbe(cfg))
	}
	if cfg.OIDC.Issuer != "" {
		probes = append(probes, signInProbe(cfg, e))
	}
	probes = append(probes, certs.Probes(cfg, e.Network)...)
	for _, d := range Features() {
		if d.Probes != nil {
			probes = append(probes, d.Probes(cfg, e)...)
		}
	}
	return append(probes, machineProbes(cfg, e)...)
}

func signInProbe(cfg config.Config, e env.Env) dependency.Probe {
	return dependency.Probe{Kind: dependency.SignIn, Name: cfg.OIDC.Issuer, Try: func(ctx context.Context) (string, error) {
		p, err := openSignIn(cfg.OIDC, e.Network, nil, nil)
		if err != nil {
			return "", err
		}
		defer p.Close()
		return p.Probe().Try(ctx)
	}}
}

func usesExternalEtcd(cfg config.Config, e env.Env) bool {
	return len(cfg.Log.Endpoints) > 0 && e.OpenLog == nil
}

func etcdProbe(cfg config.Config) dependency.Probe {
	return dependency.Probe{Kind: dependency.Etcd, Name: strings.Join(cfg.Log.Endpoints, ","), Try: func(ctx context.Context) (string, error) {
		return "may read and write the log, and etcd has no alarm", tryEtcd(ctx, cfg, slog.New(slog.DiscardHandler))
	}}
}

// etcdStatusEvery is how often the status of an external etcd is updated.
const etcdStatusEvery = 5 * time.Second

// watchEtcd keeps the status of an external etcd up to date, until ctx ends. It opens a connection of its own only to find
// out why the log is unavailable.
func (n *Node) watchEtcd(ctx context.Context) error {
	if !usesExternalEtcd(n.cfg, n.env) {
		<-ctx.Done()
		return nil
	}
	for p := etcdProbe(n.cfg); ; {
		var err error
		if !n.logAvailable() {
			_, err = p.Try(ctx)
		}
		if n.dependencies.Record(p.Kind, p.Name, err); !wait.Sleep(ctx, etcdStatusEvery) {
			return nil
		}
	}
}
