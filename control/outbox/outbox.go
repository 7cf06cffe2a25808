// Package outbox carries decisions that do not wait for the control log while it is unavailable. They grant no new rights, so
// they take effect at once on every node and are appended when the log returns.
//
// The Outbox keeps what this node has decided: on its disk, and sent to the other nodes now and then. What a decision says,
// what it is laid over and when the log has it is known to those who decide: package control for rooms, control/people for
// whom the mesh refuses.
//
// The invariant: a decision for which Put has returned without an error is found by Restore after a crash, until the log has it.
// An Outbox may be used from any goroutine.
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

// Config is how decisions get to the other nodes, and where this node keeps its own. All functions are required.
type Config struct {
	// Seal signs a message with the key of this node's certificate; Open checks that a node of the mesh has sealed a
	// message, and says which one.
	Seal func(message []byte) (sealed []byte, err error)
	Open func(sealed []byte) (node rotunda.NodeID, message []byte, err error)
	// Spread sends a sealed message to every node of the mesh; there it is to be given to Heard of whoever decides. It must
	// not block.
	Spread func(sealed []byte) error
	// Dir is the folder for this node's decisions that are not in the log yet. It is made where it does not exist. Empty:
	// they are kept nowhere.
	Dir string
}

const (
	// lookEvery is how often decisions and log are compared.
	lookEvery = 250 * time.Millisecond
	// spreadEvery is how often a decision is sent again, for nodes that were not there; spreadAtOnce of them at a time.
	spreadEvery  = 30 * time.Second
	spreadAtOnce = 4
	// OthersWait is how long the decisions of other nodes wait for those nodes to write them down when the log is back.
	OthersWait = 5 * time.Second
)

// Seal makes the message that tells other nodes of a decision. The mesh carries each message once: the same decision is sealed
// anew when it is sent again.
type Seal func() (sealed []byte, err error)

// Outbox has this node's decisions that are not in the log yet.
type Outbox struct {
	cfg    *Config // nil: there are none
	disk   *atomicfile.Disk
	logger *slog.Logger
	box    *atomicfile.Box // nil: there is no folder, or it cannot be used
	wake   chan struct{}   // capacity 1, a token when Run has not looked since there is more to do; never closed

	items map[string]*item // by name; owned by Run once it has begun

	mu    sync.Mutex // guards fresh
	fresh []*item    // that Run has not seen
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

// Restore gives take what this node had decided before it ended, in no order. What take fails for stays where it is, for
// somebody to look at. It comes before Run and Put.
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

// Put sends a decision that is in effect on this node to the others and keeps it until the log has it. When it returns without
// an error, data is on the disk.
func (o *Outbox) Put(name string, data []byte, seal Seal) (err error) {
	o.Spread(seal) // it is sent again if this does not work
	switch {
	case o.cfg.Dir == "":
	case o.box == nil:
		err = errors.New("no folder for what waits for the log")
	default:
		err = o.box.Put(name, data)
	}
	o.mu.Lock()
	o.fresh = append(o.fresh, &item{name, seal, time.Now()}) // now that its file is written: Run may remove it at once
	o.mu.Unlock()
	o.Wake()
	return err
}

// Spread sends a decision to all nodes, once.
func (o *Outbox) Spread(seal Seal) {
	b, err := seal()
	if err == nil {
		err = o.cfg.Spread(b)
	}
	if err != nil {
		o.logger.Warn("a decision without the log was not sent to the other nodes", "error", err)
	}
}

// Wake has Run look at once: there is more that waits.
func (o *Outbox) Wake() {
	select {
	case o.wake <- struct{}{}:
	default: // it will
	}
}

// Log is what those who decide know of the log.
type Log struct {
	// Lacks reports whether this node's decision of that name is not in the log yet.
	Lacks func(name string) bool
	// Compare compares what is known of with the log, and writes down what this node has decided, and what others have if those
	// had their time to do it (late). It reports whether the log was here, and whether there will be more to compare.
	Compare func(ctx context.Context, late bool) (here, more bool)
}

// Run brings decisions into the log when it is back, until ctx ends.
func (o *Outbox) Run(ctx context.Context, log Log) error {
	tick := time.NewTicker(lookEvery)
	defer tick.Stop()
	var since time.Time // the log is here
	for more := false; ; {
		var due <-chan time.Time // never, as long as there is nothing to compare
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
		if here, more = log.Compare(ctx, late); !here || !more { // where there is nothing to compare nobody looks whether it stays
			since = time.Time{}
		} else if since.IsZero() {
			since = time.Now()
		}
		more = o.tidy(time.Now(), log.Lacks) || more
	}
}

// tidy forgets what the log has, and sends the rest again now and then. It reports whether anything is left.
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
