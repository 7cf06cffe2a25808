// Package outbox stores and distributes offline decisions, which are made while the control log is unavailable. They
// grant no new rights, so they take effect immediately on every node and are appended when the log returns.
//
// An Outbox saves this node's decisions on disk and periodically resends them to the other nodes. It does not
// interpret them; package control does that for rooms, and control/people for mesh-wide access.
//
// Invariant: once Put has succeeded, Restore finds the decision after a crash, until it is in the log. An Outbox is
// safe for concurrent use.
package outbox

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"rotunda"
	"rotunda/control/atomicfile"
	"rotunda/internal/wait"
)

// Config defines how decisions are sent to other nodes and where they are stored. All functions are required.
type Config struct {
	// Seal signs a message with this node's certificate key. Open verifies that a node of the mesh signed a message, and
	// returns that node.
	Seal func(message []byte) (sealed []byte, err error)
	Open func(sealed []byte) (node rotunda.NodeID, message []byte, err error)
	// Broadcast broadcasts a sealed message to every node. The receiving node must pass it to the package that interprets
	// this kind of decision. The function must not block.
	Broadcast func(sealed []byte) error
	// Dir is the directory for this node's pending decisions. It is created if necessary. If empty, nothing is saved.
	Dir string
	// Reserve provides the space for decisions when the disk of Dir is full. It may be nil.
	Reserve *Reserve
}

const (
	// compareEvery is how often pending decisions are compared with the log.
	compareEvery = 250 * time.Millisecond
	// resendEvery is how often a decision is resent for nodes that missed it. At most resendBatch decisions are resent at
	// a time.
	resendEvery = 30 * time.Second
	resendBatch = 4
	// diskTimeout limits the wait for one disk operation.
	diskTimeout = 2 * time.Second
	// OthersWait is the time that other nodes get to append their own decisions after an outage. After that, this node
	// appends those decisions for them.
	OthersWait = 5 * time.Second
)

// Seal returns the signed message for a decision. The mesh delivers each message only once, so a decision is sealed
// again for each resend.
type Seal func() (sealed []byte, err error)

// Outbox holds this node's decisions that are not yet in the log.
type Outbox struct {
	cfg     *Config // nil if offline decisions are disabled
	disk    *atomicfile.Disk
	timeout atomicfile.Timeout
	logger  *slog.Logger
	box     *atomicfile.Box // nil if the directory is unset or unusable
	wake    chan struct{}   // capacity 1; signals new work to Run; never closed

	// Run owns these fields once it has started.
	items        map[string]*item // keyed by name
	reserveShort bool             // the last attempt to fill the reserve failed

	mu    sync.Mutex // guards added
	added []*item    // items that Run has not seen yet
}

type item struct {
	name    string
	seal    Seal
	sent    time.Time
	saved   bool   // a file may exist
	unsaved []byte // the data, if its write has failed
}

// New returns an empty Outbox. Restore fills it.
func New(cfg *Config, d *atomicfile.Disk, logger *slog.Logger) *Outbox {
	return &Outbox{cfg: cfg, disk: d, logger: logger, wake: make(chan struct{}, 1), items: map[string]*item{}}
}

// Restore calls restore with each decision saved before the last shutdown, in no particular order. If restore fails,
// the file is kept for inspection. Call Restore before Run and Put.
func (o *Outbox) Restore(restore func(name string, data []byte) (Seal, error)) {
	if o.cfg == nil || o.cfg.Dir == "" {
		return
	}
	box, kept, err := o.disk.Box(o.cfg.Dir)
	if err != nil {
		o.logger.Error("failed to load saved offline decisions", "error", err)
	}
	o.box = box
	if !o.fillReserve() {
		o.Wake() // Run retries
	}
	for name, data := range kept {
		seal, err := restore(name, data)
		if err != nil {
			o.logger.Error("failed to restore a saved offline decision", "file", box.Path(name), "error", err)
			continue
		}
		o.items[name] = &item{name: name, seal: seal, sent: time.Now(), saved: true}
	}
}

// Put broadcasts a decision that is already in effect on this node and keeps it until it is in the log. If Put
// succeeds, data is on disk. It waits for the disk for at most diskTimeout. Run retries a write that has failed.
func (o *Outbox) Put(name string, data []byte, seal Seal) error {
	o.Broadcast(seal) // Run resends it if this fails
	o.add(&item{name: name, seal: seal, sent: time.Now()})
	switch {
	case o.cfg.Dir == "":
		return nil
	case o.box == nil:
		return errors.New("the directory for offline decisions is unavailable")
	}
	written := item{name: name, seal: seal, sent: time.Now(), saved: true}
	err := o.timeout.Do(diskTimeout, func() error {
		defer o.add(new(written)) // only after the write, because Run may remove the file at once
		return o.save(name, data)
	})
	if err != nil {
		o.add(&item{name: name, seal: seal, sent: written.sent, saved: true, unsaved: data})
	}
	return err
}

func (o *Outbox) save(name string, data []byte) error {
	return o.cfg.Reserve.spend(len(data), func() error { return o.box.Put(name, data) })
}

// retrySaves repeats the writes that have failed, until one fails again.
func (o *Outbox) retrySaves() {
	for name, i := range o.items {
		if data := i.unsaved; data != nil && o.timeout.Do(diskTimeout, func() error { return o.save(name, data) }) != nil {
			return
		}
		i.unsaved = nil
	}
}

func (o *Outbox) add(i *item) {
	o.mu.Lock()
	o.added = append(o.added, i)
	o.mu.Unlock()
	o.Wake()
}

// drop deletes a decision's file. It returns false if the disk is stalled, so that the caller must try again.
func (o *Outbox) drop(name string) bool {
	err := o.timeout.Do(diskTimeout, func() error { return o.box.Drop(name) })
	if errors.Is(err, atomicfile.ErrStalled) {
		return false
	}
	if err != nil {
		o.logger.Warn("failed to delete the file of a committed offline decision", "error", err)
	}
	return true
}

// Broadcast broadcasts a decision once.
func (o *Outbox) Broadcast(seal Seal) {
	b, err := seal()
	if err == nil {
		err = o.cfg.Broadcast(b)
	}
	if err != nil {
		o.logger.Warn("failed to broadcast offline decision", "error", err)
	}
}

// Wake notifies Run that there is new work.
func (o *Outbox) Wake() { wait.Notify(o.wake) }

// Log gives the outbox access to the control log. The package that interprets the decisions provides it.
type Log struct {
	// Pending reports whether this node's decision with the given name is not yet in the log.
	Pending func(name string) bool
	// Compare checks the known decisions against the log and appends this node's missing ones. If late is true, it also
	// appends those of other nodes. It reports whether the log was available and whether work remains.
	Compare func(ctx context.Context, late bool) (available, more bool)
}

// Run appends pending decisions whenever the log is available, until ctx ends.
func (o *Outbox) Run(ctx context.Context, log Log) error {
	tick := time.NewTicker(compareEvery)
	defer tick.Stop()
	var since time.Time // when the log became available
	for more := false; ; {
		var due <-chan time.Time // nil while there is nothing to compare
		if more {
			due = tick.C
		}
		select {
		case <-ctx.Done():
			o.pruneAndResend(time.Now(), log.Pending)
			return nil // cancellation is not an error
		case <-due:
		case <-o.wake:
		}
		late := !since.IsZero() && time.Since(since) > OthersWait
		available := false
		if available, more = log.Compare(ctx, late); !available || !more { // reset the time, because the log's availability is not tracked while idle
			since = time.Time{}
		} else if since.IsZero() {
			since = time.Now()
		}
		if pending := o.pruneAndResend(time.Now(), log.Pending); pending || !o.fillReserve() {
			more = true
		}
	}
}

// fillReserve fills the reserve and reports whether it succeeded. It logs only the first of consecutive failures.
func (o *Outbox) fillReserve() bool {
	if o.box == nil {
		return true
	}
	err := o.timeout.Do(diskTimeout, o.cfg.Reserve.fill)
	if err != nil && !o.reserveShort {
		o.logger.Warn("failed to reserve disk space for offline decisions; will retry", "error", err)
	}
	o.reserveShort = err != nil
	return err == nil
}

// pruneAndResend drops the decisions that are in the log and periodically resends the others. It reports whether any remain.
func (o *Outbox) pruneAndResend(now time.Time, lacks func(name string) bool) bool {
	o.mu.Lock()
	for _, i := range o.added {
		if i.saved || o.items[i.name] == nil {
			o.items[i.name] = i
		}
	}
	o.added = nil
	o.mu.Unlock()
	resent := 0
	for name, i := range o.items {
		switch {
		case !lacks(name):
			if !i.saved || o.drop(name) {
				delete(o.items, name)
			}
		case now.Sub(i.sent) >= resendEvery && resent < resendBatch:
			resent++
			i.sent = now
			o.Broadcast(i.seal)
		}
	}
	o.retrySaves()
	return len(o.items) > 0
}
