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
)

// Config defines how decisions are sent to other nodes and where they are stored. All functions are required.
type Config struct {
	// Seal signs a message with this node's certificate key. Open verifies that a node of the mesh signed a message, and
	// returns that node.
	Seal func(message []byte) (sealed []byte, err error)
	Open func(sealed []byte) (node rotunda.NodeID, message []byte, err error)
	// Spread broadcasts a sealed message to every node, which must pass it to the Heard method of the decision's owner. It
	// must not block.
	Spread func(sealed []byte) error
	// Dir is the directory for this node's pending decisions. It is created if necessary. If empty, nothing is saved.
	Dir string
}

const (
	// lookEvery is how often pending decisions are compared with the log.
	lookEvery = 250 * time.Millisecond
	// spreadEvery is how often a decision is resent for nodes that missed it, in batches of spreadAtOnce.
	spreadEvery  = 30 * time.Second
	spreadAtOnce = 4
	// OthersWait is how long other nodes get to append their own decisions after the log returns.
	OthersWait = 5 * time.Second
)

// Seal returns the signed message for a decision. The mesh delivers each message only once, so a decision is sealed
// again for each resend.
type Seal func() (sealed []byte, err error)

// Outbox holds this node's decisions that are not yet in the log.
type Outbox struct {
	cfg    *Config // nil if offline decisions are disabled
	disk   *atomicfile.Disk
	logger *slog.Logger
	box    *atomicfile.Box // nil if the directory is unset or unusable
	wake   chan struct{}   // capacity 1; signals new work to Run; never closed

	items map[string]*item // by name; owned by Run once it has begun

	mu    sync.Mutex // guards fresh
	fresh []*item    // items that Run has not seen yet
}

type item struct {
	name string
	seal Seal
	sent time.Time
}

// New returns an empty Outbox. Restore fills it.
func New(cfg *Config, d *atomicfile.Disk, logger *slog.Logger) *Outbox {
	return &Outbox{cfg: cfg, disk: d, logger: logger, wake: make(chan struct{}, 1), items: map[string]*item{}}
}

// Restore passes each decision saved before the last shutdown to take, in no particular order. If take fails, the file
// is kept for inspection. Call Restore before Run and Put.
func (o *Outbox) Restore(take func(name string, data []byte) (Seal, error)) {
	if o.cfg == nil || o.cfg.Dir == "" {
		return
	}
	box, kept, err := o.disk.Box(o.cfg.Dir)
	if err != nil {
		o.logger.Error("decisions of before that were to be written to the log", "error", err)
	}
	o.box = box
	for name, data := range kept {
		seal, err := take(name, data)
		if err != nil {
			o.logger.Error("a decision of before is not taken up", "file", box.Path(name), "error", err)
			continue
		}
		o.items[name] = &item{name, seal, time.Now()}
	}
}

// Put broadcasts a decision that is already in effect on this node and keeps it until it is in the log. If Put
// succeeds, data is on disk.
func (o *Outbox) Put(name string, data []byte, seal Seal) (err error) {
	o.Spread(seal) // Run resends it if this fails
	switch {
	case o.cfg.Dir == "":
	case o.box == nil:
		err = errors.New("no folder for what waits for the log")
	default:
		err = o.box.Put(name, data)
	}
	o.mu.Lock()
	o.fresh = append(o.fresh, &item{name, seal, time.Now()}) // only after the write, because Run may remove the file at once
	o.mu.Unlock()
	o.Wake()
	return err
}

// Spread broadcasts a decision once.
func (o *Outbox) Spread(seal Seal) {
	b, err := seal()
	if err == nil {
		err = o.cfg.Spread(b)
	}
	if err != nil {
		o.logger.Warn("a decision without the log was not sent to the other nodes", "error", err)
	}
}

// Wake notifies Run that there is new work.
func (o *Outbox) Wake() {
	select {
	case o.wake <- struct{}{}:
	default: // a wake-up is already pending
	}
}

// Log is the outbox's view of the control log, provided by the owner of the decisions.
type Log struct {
	// Lacks reports whether this node's decision with the given name is not yet in the log.
	Lacks func(name string) bool
	// Compare checks the known decisions against the log and appends this node's missing ones. If late is true, it also
	// appends those of other nodes. It reports whether the log was available and whether work remains.
	Compare func(ctx context.Context, late bool) (here, more bool)
}

// Run appends pending decisions whenever the log is available, until ctx ends.
func (o *Outbox) Run(ctx context.Context, log Log) error {
	tick := time.NewTicker(lookEvery)
	defer tick.Stop()
	var since time.Time // when the log became available
	for more := false; ; {
		var due <-chan time.Time // nil while there is nothing to compare
		if more {
			due = tick.C
		}
		select {
		case <-ctx.Done():
			return nil // being asked to stop is not an error
		case <-due:
		case <-o.wake:
		}
		late := !since.IsZero() && time.Since(since) > OthersWait
		here := false
		if here, more = log.Compare(ctx, late); !here || !more { // availability is not tracked while idle
			since = time.Time{}
		} else if since.IsZero() {
			since = time.Now()
		}
		more = o.tidy(time.Now(), log.Lacks) || more
	}
}

// tidy drops the decisions that are in the log and periodically resends the others. It reports whether any remain.
func (o *Outbox) tidy(now time.Time, lacks func(name string) bool) bool {
	o.mu.Lock()
	for _, i := range o.fresh {
		o.items[i.name] = i
	}
	o.fresh = nil
	o.mu.Unlock()
	again := 0
	for name, i := range o.items {
		switch {
		case !lacks(name):
			delete(o.items, name)
			if o.box == nil {
				continue
			}
			if err := o.box.Drop(name); err != nil {
				o.logger.Warn("a decision that is in the log stays on the disk", "error", err)
			}
		case now.Sub(i.sent) >= spreadEvery && again < spreadAtOnce:
			again++
			i.sent = now
			o.Spread(i.seal)
		}
	}
	return len(o.items) > 0
}
