package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"rotunda/internal/dependency"
	"rotunda/internal/wait"
	"rotunda/node/config"
	"rotunda/node/env"
	"rotunda/node/internal/disk"
	"rotunda/node/internal/portcheck"
	"rotunda/node/ops/tlsreload"
)

// Probes returns a probe for each outside service that a valid configuration names, for the node's public ports, and for its machine.
func Probes(cfg config.Config, e env.Env) (probes []dependency.Probe) {
	e = e.WithDefaults()
	probes = append(diskProbes(cfg, e), portcheck.Probes(cfg, e.Network, e.Local)...)
	if usesExternalEtcd(cfg, e) {
		probes = append(probes, etcdProbe(cfg))
	}
	if cfg.OIDC.Issuer != "" {
		probes = append(probes, signInProbe(cfg, e))
	}
	probes = append(probes, tlsreload.Probes(cfg, e.Network)...)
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

// diskProbeEvery is how often a node checks its disks.
const diskProbeEvery = 15 * time.Second

// diskProbes returns a probe for the data directory, and for each of its large directories that is on another disk.
func diskProbes(cfg config.Config, e env.Env) []dependency.Probe {
	probes := []dependency.Probe{disk.Probe(e.Disks, cfg.Data)}
	for _, name := range []string{"log", "recordings"} {
		if dir := filepath.Join(cfg.Data, name); disk.Separate(e.Disks, dir) {
			probes = append(probes, disk.Probe(e.Disks, dir))
		}
	}
	return probes
}

// monitorDisks records the status of the node's disks until ctx ends.
func (n *Node) monitorDisks(ctx context.Context) error {
	var monitors sync.WaitGroup
	for _, p := range diskProbes(n.cfg, n.env) {
		monitors.Go(func() { n.dependencies.Monitor(ctx, p, diskProbeEvery) })
	}
	monitors.Wait()
	return nil
}

// machineProbes checks the limits of the operating system. A node works without them, but not at its full capacity.
func machineProbes(cfg config.Config, e env.Env) (probes []dependency.Probe) {
	q := e.Quota()
	add := func(name string, ok bool, found, key, remedy string) {
		probes = append(probes, dependency.Probe{Kind: dependency.Machine, Name: name, Advisory: true, Try: func(context.Context) (string, error) {
			if ok {
				return found, nil
			}
			return "", &dependency.Fault{Cause: dependency.Configuration, Key: key, Remedy: remedy, Err: errors.New(found)}
		}})
	}
	if q.SocketBuffer > 0 {
		add("socket buffers", q.SocketBuffer >= socketBuffer, fmt.Sprintf("the kernel grants %d KiB", q.SocketBuffer>>10), "",
			fmt.Sprintf("set net.core.rmem_max and net.core.wmem_max to %d, or bursts of packets are dropped", socketBuffer))
	}
	if q.Memory > 0 {
		listeners := max(int(memoryFull*float64(q.Memory)-idleMemory)/listenerMemory, 0)
		add("memory", listeners >= cfg.Limits.Listeners, fmt.Sprintf("%d MiB hold about %d listeners", q.Memory>>20, listeners), "limits.listeners",
			"raise the memory limit, or lower limits.listeners")
	}
	return probes
}
