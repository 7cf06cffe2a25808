package node

import (
	"context"
	"path/filepath"
	"sync"
	"time"

	"rotunda/internal/dependency"
	"rotunda/node/config"
	"rotunda/node/env"
	"rotunda/node/internal/disk"
)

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
