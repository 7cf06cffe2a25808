// Package env defines what a node receives from its surroundings: the network, the frame timers, the CPU meter and the
// control log. System returns those of the real machine. Tests substitute in-memory ones, so that whole nodes run in a
// testing/synctest bubble.
//
// An Env is not modified after a node has received it, and its fields are safe for concurrent use.
package env

import (
	"context"
	"time"

	"rotunda/control/atomicfile"
	"rotunda/control/eventlog"
	"rotunda/internal/cputime"
	"rotunda/internal/localsocket"
	"rotunda/internal/network"
	"rotunda/node/internal/disk"
	"rotunda/node/internal/quota"
	"rotunda/node/internal/timer"
)

// Env is the environment of one node. WithDefaults replaces nil fields with those of System.
type Env struct {
	// Network opens every socket and resolves every name, including those of outgoing HTTP requests. etcd is the
	// exception: it opens its own sockets.
	Network network.Network
	// NewTimer returns a timer that paces audio frames. The caller closes it.
	NewTimer func() *timer.Alarm
	// Wall returns the date and time by which data expires.
	Wall func() time.Time
	// CPU returns the processor time that the node has used. The result never decreases.
	CPU func() time.Duration
	// Quota returns the limits of the process. A node calls it once.
	Quota func() quota.Quota
	// Memory returns the bytes that the node needs.
	Memory func() int64
	// Disks reports the free space of the machine's disks, and whether they are writable.
	Disks disk.Disks
	// Files writes the small files in the data directory.
	Files *atomicfile.Disk
	// Local opens the socket on which root and the node's user run commands without a key.
	Local localsocket.Sockets
	// OpenLog opens the control log, which the node closes when it stops. If it is nil, the node opens etcd as configured.
	OpenLog func(ctx context.Context) (Log, error)
}

// Log is the control log as a serving node uses it. *etcd.Log implements it. Administration, such as backups and
// membership changes, is available only with an *etcd.Log.
type Log interface {
	eventlog.Log

	// ID returns the log's ID as last read by Ping, or "" if it has not been read yet.
	ID() string
	// Space returns the size and the quota of the log's store, as far as this node knows them.
	Space() eventlog.Space
	// StorageProblem returns the reason why this node cannot store the log, or "" if there is none.
	StorageProblem() string
	// Close releases this node's access to the log.
	Close() error
}

// System returns the environment of the real machine.
func System() Env {
	return Env{
		Network: network.System(), NewTimer: timer.New, Wall: time.Now, CPU: cputime.CPU, Quota: quota.System, Memory: quota.MemoryUsed,
		Disks: disk.System{}, Files: new(atomicfile.Disk), Local: localsocket.System(),
	}
}

// WithDefaults returns e with each nil field replaced by that of System.
func (e Env) WithDefaults() Env {
	system := System()
	if e.Network == nil {
		e.Network = system.Network
	}
	if e.NewTimer == nil {
		e.NewTimer = system.NewTimer
	}
	if e.Wall == nil {
		e.Wall = system.Wall
	}
	if e.CPU == nil {
		e.CPU = system.CPU
	}
	if e.Quota == nil {
		e.Quota = system.Quota
	}
	if e.Memory == nil {
		e.Memory = system.Memory
	}
	if e.Disks == nil {
		e.Disks = system.Disks
	}
	if e.Files == nil {
		e.Files = system.Files
	}
	if e.Local == nil {
		e.Local = system.Local
	}
	return e
}

// LimitHeap makes the garbage collector keep this process within its memory limit. Call it once, in a process that runs a node.
func LimitHeap() { quota.LimitHeap() }
