// Package watchdog detects loops that have stopped making progress, because they are blocked or spin within one step.
//
// A Watchdog counts its own checks instead of reading a clock, so the time during which the whole process was stopped or
// suspended does not count. It never takes a lock of the code that it watches. All methods may be called concurrently.
package watchdog

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"rotunda/internal/wait"
)

const (
	// CheckEvery is the pause between two checks of Run.
	CheckEvery = time.Second
	// Checks is how many consecutive checks must find a loop in the same step for it to count as stalled. A step of the
	// media path takes milliseconds, even on an overloaded node.
	Checks = 10
)

// A Loop records the progress of one goroutine, or of several that take turns under a lock. The zero value is idle.
type Loop struct {
	age atomic.Uint32 // 0 while idle; otherwise 1 plus the number of checks that have seen the current step
}

// Step records that the loop begins another unit of work.
func (l *Loop) Step() {
	if l.age.Load() != 1 { // a load is much cheaper than a store
		l.age.Store(1)
	}
}

// Idle records that the loop waits for work, which may take any time.
func (l *Loop) Idle() { l.age.Store(0) }

// check counts one check and reports whether the loop is stalled.
func (l *Loop) check() bool {
	age := l.age.Load()
	return age > 0 && l.age.CompareAndSwap(age, min(age+1, Checks)) && age == Checks
}

// A Watchdog watches a set of loops. The zero value is ready to use.
type Watchdog struct {
	mu      sync.Mutex // guards what follows; innermost
	loops   map[*Loop]string
	stalled string
}

// Watch watches a loop until stop is called. Loops of the same kind share a name. A nil Watchdog watches nothing.
func (w *Watchdog) Watch(name string, l *Loop) (stop func()) {
	if w == nil {
		return func() {}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.loops == nil {
		w.loops = map[*Loop]string{}
	}
	w.loops[l] = name
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		delete(w.loops, l)
	}
}

// Check examines every loop once, and returns the new result of Stalled.
func (w *Watchdog) Check() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	var names []string
	for l, name := range w.loops {
		if l.check() {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	w.stalled = strings.Join(slices.Compact(names), ", ")
	return w.stalled
}

// Stalled returns the names of the loops that were stalled at the last check, or "" if there were none.
func (w *Watchdog) Stalled() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.stalled
}

// Run checks the loops until ctx ends, and logs every change of the result.
func (w *Watchdog) Run(ctx context.Context, logger *slog.Logger) {
	for wait.Tick(ctx, CheckEvery) {
		switch before, now := w.Stalled(), w.Check(); now {
		case before:
		case "":
			logger.Info("the media path has recovered")
		default:
			logger.Error("the media path is stalled; the node needs a restart", "loops", now)
		}
	}
}
