package control

import (
	"context"
	"slices"
	"sync"
	"time"

	"rotunda/control/eventlog"
	"rotunda/control/room"
)

const (
	// portionEvery is the least time between two appends that hold nothing but the crowd's commands.
	portionEvery = 25 * time.Millisecond
	// crowdMax is how long a command of the crowd waits in line while the log keeps others: thousands may have come before it.
	crowdMax = 10 * time.Second
	// answerIn is how long before the end of its time a command gets the log's answer, so that the caller hears that and not "unknown".
	answerIn = 50 * time.Millisecond
)

// ofCrowd reports whether a command is one that hundreds of people give at once, when somebody says "any questions?".
func ofCrowd(cmd room.Command) bool {
	switch cmd.(type) {
	case room.Request, room.Withdraw:
		return true
	}
	return false
}

// ask is a command that waits to be kept.
type ask struct {
	ctx    context.Context // of the caller: who has left is not waited for, and it has the id of the request
	came   time.Time
	actor  room.Actor
	cmd    room.Command
	crowd  bool         // see ofCrowd
	once   string       // the id of its events
	keyed  bool         // it came with a key (see WithKey), and may be in the log already
	answer chan granted // capacity 1

	// Whoever has taken it from the desk owns the rest.
	own    bool  // the room's home has not kept it, and this node writes it
	unsure bool  // it was in an append of unknown outcome
	why    error // what kept it from being kept last time
}

// granted is what became of one.
type granted struct {
	state *room.State
	err   error
}

// desk collects the commands for a room at this node. One goroutine writes them to the log, many in one append: of two that write at once one
// would find that the log has moved on, and of twenty nearly all. What hosts and operators decide goes first, and takes the crowd's along.
type desk struct {
	came chan struct{} // capacity 1, a token when a decision has come; never closed

	mu       sync.Mutex // guards the rest
	deciding []*ask
	crowd    []*ask
	busy     bool      // the goroutine runs
	next     time.Time // of the next append for the crowd alone, at the earliest
	kept     time.Time // of the last append
	errand   bool      // the room's home has commands of the crowd; those who came later wait for its answer
	alone    time.Time // until then the room's home is not asked
}

// join puts asks in line. Where start is true the caller starts the goroutine that writes.
func (d *desk) join(asks ...*ask) (start bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, w := range asks {
		if w.crowd {
			d.crowd = append(d.crowd, w)
		} else {
			d.deciding = append(d.deciding, w)
			nudge(d.came)
		}
	}
	return d.start()
}

// start reports whether somebody waits for whom nobody writes. The caller holds d.mu, and starts the goroutine.
func (d *desk) start() bool {
	if d.busy || d.idle() {
		return false
	}
	d.busy = true
	return true
}

// idle reports whether there is nothing to write. The caller holds d.mu.
func (d *desk) idle() bool { return len(d.deciding) == 0 && (d.errand || len(d.crowd) == 0) }

// take waits until an append is due, and returns the asks for it, decisions first. It returns none when nobody waits; then the caller's
// goroutine ends.
func (d *desk) take() []*ask {
	for {
		d.mu.Lock()
		if d.idle() {
			d.busy = false
			d.mu.Unlock()
			return nil
		}
		wait := time.Until(d.next)
		if len(d.deciding) > 0 || wait <= 0 || len(d.crowd) >= eventlog.BatchMax {
			break
		}
		d.mu.Unlock()
		select {
		case <-time.After(wait):
		case <-d.came:
		}
	}
	defer d.mu.Unlock()
	asks := d.deciding
	d.deciding = nil
	if !d.errand {
		n := min(len(d.crowd), forwardMost)
		asks = append(asks, d.crowd[:n]...)
		d.crowd = d.crowd[n:]
	}
	return asks
}

// leave takes back what nobody has begun to keep, and reports whether it could.
func (d *desk) leave(w *ask) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	line := &d.deciding
	if w.crowd {
		line = &d.crowd
	}
	i := slices.Index(*line, w)
	if i < 0 {
		return false
	}
	*line = append((*line)[:i:i], (*line)[i+1:]...)
	return true
}

// back returns asks to the head of their lines: there was no room for them, or the log did not keep them.
func (d *desk) back(asks []*ask) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.next = time.Now().Add(portionEvery)
	var deciding, crowd []*ask
	for _, w := range asks {
		if w.crowd {
			crowd = append(crowd, w)
		} else {
			deciding = append(deciding, w)
		}
	}
	d.deciding, d.crowd = append(deciding, d.deciding...), append(crowd, d.crowd...)
}

// all takes everybody out of the lines.
func (d *desk) all() []*ask {
	d.mu.Lock()
	defer d.mu.Unlock()
	all := append(d.deciding, d.crowd...)
	d.deciding, d.crowd = nil, nil
	return all
}

// wrote notes that the log keeps what it is given.
func (d *desk) wrote() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.kept = time.Now()
}

// until is when the first of asks has to have its answer. The crowd waits on as long as the log keeps what others want.
func (d *desk) until(asks ...*ask) (first time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, w := range asks {
		at := w.came
		if w.crowd && d.kept.After(at) {
			at = d.kept
		}
		if at = at.Add(commandMax - answerIn); first.IsZero() || at.Before(first) {
			first = at
		}
	}
	return first
}
