package meshtest

import (
	"context"
	"sync"

	"rotunda/control/atomicfile"
	"rotunda/node/config"
	"rotunda/node/env"
)

const diskSize = 1 << 40

// simulatedDisk is the disk of a machine as its node's checks see it. The node's files are in a real directory.
type simulatedDisk struct {
	stall gate // closed while the disk does not respond

	mu   sync.Mutex // guards what follows
	used int64
	err  error
}

func (d *simulatedDisk) Space(string) (free, total int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return diskSize - d.used, diskSize
}

func (d *simulatedDisk) TryWrite(string) error {
	_ = d.stall.wait(context.Background()) // like a system call, it cannot be canceled
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.err
}

// files returns a Disk whose writes wait while d is stalled.
func (d *simulatedDisk) files() *atomicfile.Disk {
	return &atomicfile.Disk{Around: func(_ atomicfile.Step, do func() error) error {
		_ = d.stall.wait(context.Background())
		return do()
	}}
}

// StallDisk blocks n's writes of small files until resume is called. Like a control node, n also loses the log.
func (m *Mesh) StallDisk(n *Node) (resume func()) {
	return m.fault("stalled disk", []*Node{n}, n.disk.stall.close(), n.logAccess.close())
}

// SetDisk makes the node's disk report free bytes, and makes its trial writes return err.
func (n *Node) SetDisk(free int64, err error) { n.disk.set(free, err) }

func (d *simulatedDisk) set(free int64, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.used, d.err = diskSize-free, err
}

// Setup returns the node's configuration and environment, as node.Probes needs them.
func (n *Node) Setup() (config.Config, env.Env) {
	return n.mesh.config(n), env.Env{Network: n.host, Local: localSockets{n.host}, Disks: &n.disk}
}
