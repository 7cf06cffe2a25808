// Package stall measures how long the machine itself stood still during a measurement: how late an idle process was woken and,
// with a folder, how much longer than usual a write took. Subtract that from a measured time to get the program's own part.
//
// It underrates the machine's part and never the program's. It watches one thread that needs the processor for microseconds,
// so a machine that is only slow does not count.
//
// A Watch may be used from any goroutine.
package stall

import (
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"
)

const (
	// turn is how long one look takes if nothing is late.
	turn = 5 * time.Millisecond
	// span is the time over which Worst adds up. It is longer than any single time that tests measure.
	span = 2 * time.Second
	// wakeMax and writeMax are normal delays for waking a process and for writing a block.
	wakeMax, writeMax = 3 * time.Millisecond, 10 * time.Millisecond
)

// Watch looks at the machine until it is stopped.
type Watch struct {
	stop chan struct{} // closed by Stop
	done chan struct{} // closed by the watch's goroutine

	mu    sync.Mutex // guards what follows
	stood time.Duration
	late  []lateness // of the last span
	worst time.Duration
	turns int
	since time.Time     // when the turn under way began
	max   time.Duration // longest normal duration
}

// lateness is how long the machine stood still, and until when.
type lateness struct {
	until time.Time
	time.Duration
}

// Start watches how this process is woken and, with a folder, how the disk there writes.
func Start(dir string) *Watch {
	w := &Watch{stop: make(chan struct{}), done: make(chan struct{}), since: time.Now(), max: turn + wakeMax}
	var file *os.File
	if dir != "" {
		if f, err := os.Create(filepath.Join(dir, "stall")); err == nil { // without a file only the processor is watched
			file, w.max = f, w.max+writeMax
		}
	}
	go w.run(file)
	return w
}

func (w *Watch) run(file *os.File) {
	defer close(w.done)
	block := make([]byte, 512)
	for {
		select {
		case <-w.stop:
			if file != nil {
				file.Close()
				os.Remove(file.Name())
			}
			return
		case <-time.After(turn):
		}
		if file != nil {
			file.WriteAt(block, 0) // a failed write counts as no delay
			file.Sync()
		}
		now := time.Now()
		w.mu.Lock()
		w.add(now, max(0, now.Sub(w.since)-w.max))
		w.since = now
		w.turns++
		w.mu.Unlock()
	}
}

// add records a turn. The caller holds w.mu.
func (w *Watch) add(now time.Time, late time.Duration) {
	if late == 0 {
		return
	}
	w.stood += late
	w.late = append(w.late, lateness{now, late})
	sum := time.Duration(0)
	for i, v := range slices.Backward(w.late) {
		if now.Sub(v.until) > span {
			w.late = append(w.late[:0], w.late[i+1:]...)
			break
		}
		sum += v.Duration
	}
	w.worst = max(w.worst, sum)
}

// Worst returns the longest time that the machine stood still within two seconds, up to its last turn.
func (w *Watch) Worst() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.worst
}

// Stood returns how long the machine has stood still so far.
func (w *Watch) Stood() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.stood + max(0, time.Since(w.since)-w.max)
}

// Stop ends the watch and returns the same as Stood.
func (w *Watch) Stop() time.Duration {
	close(w.stop)
	<-w.done
	return w.Stood()
}
