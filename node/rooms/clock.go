package rooms

import (
	"container/heap"
	"context"
	"math/rand/v2"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda/node/internal/timer"
)

// clocks do what rooms have to do at a time. There is one for each core, however many rooms there are.
type clocks []*clock

type clock struct {
	late  time.Duration // mean time by which hands came late; it belongs to run
	short atomic.Bool   // it has been too late for a while
	since time.Time     // when it was late last; it belongs to run

	mu    sync.Mutex // guards what follows
	due   hands
	awake bool         // it looks for itself what is due
	ring  *timer.Alarm // nil: the clock does not run
}

// grid is how far apart the times are at which everything is done that need not be done to the millisecond: to wake up costs more than most of it.
const grid = 20 * time.Millisecond

// onGrid is the next time on the grid, at or after the one given.
func onGrid(at time.Time) time.Time {
	return beginning.Add((at.Sub(beginning) + grid - 1).Truncate(grid))
}

// hand is what one room does at a time.
type hand struct {
	clock *clock
	do    func(now time.Time) (next time.Time) // zero: not until soon is called
	at    time.Time                            // guarded by clock.mu
	order int64                                // at, as a number
	place int                                  // in clock.due, or none; guarded by clock.mu
}

const none = -1

var beginning = time.Now()

func newClocks() clocks {
	all := make(clocks, runtime.GOMAXPROCS(0))
	for i := range all {
		all[i] = &clock{}
	}
	return all
}

// hand returns one that waits for soon.
func (all clocks) hand(do func(now time.Time) time.Time) *hand {
	return &hand{clock: all[rand.IntN(len(all))], do: do, place: none}
}

// run goes until ctx ends.
func (all clocks) run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	for _, c := range all {
		g.Go(func() error { c.run(ctx); return nil })
	}
	return g.Wait()
}

func (c *clock) run(ctx context.Context) {
	ring := timer.New()
	defer ring.Close()
	c.mu.Lock()
	c.ring = ring
	c.mu.Unlock()
	for {
		for h, due := c.next(); h != nil; h, due = c.next() {
			now := time.Now()
			c.judge(now, now.Sub(due))
			if next := h.do(now); !next.IsZero() {
				h.soon(next)
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-ring.C:
		}
	}
}

const (
	// lateMax is how late a clock may be on average until its rooms are spared, and shortFor is how long they are after that.
	lateMax, shortFor = 15 * time.Millisecond, time.Second
	// lateWeight is the inverse weight of the newest hand in that average.
	lateWeight = 64
)

// judge notes how late a hand comes: a clock that cannot keep up has its rooms spared, or all of them would get later still.
func (c *clock) judge(now time.Time, late time.Duration) {
	c.late += (late - c.late) / lateWeight
	if c.late > lateMax {
		c.since = now
	}
	if short := now.Sub(c.since) < shortFor; short != c.short.Load() {
		c.short.Store(short)
	}
}

// next takes out a hand whose time has come, and says which that was. Where there is none it sets the alarm.
func (c *clock) next() (h *hand, due time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.awake = false
	if len(c.due) == 0 {
		return nil, due
	}
	if wait := time.Until(c.due[0].at); wait > 0 {
		c.ring.Set(wait)
		return nil, due
	}
	c.awake = true
	h = heap.Pop(&c.due).(*hand)
	return h, h.at
}

// soon has it done at that time, if that is not to happen before.
func (h *hand) soon(at time.Time) {
	c := h.clock
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case h.place == none:
		h.at, h.order = at, int64(at.Sub(beginning))
		heap.Push(&c.due, h)
	case at.Before(h.at):
		h.at, h.order = at, int64(at.Sub(beginning))
		heap.Fix(&c.due, h.place)
	default:
		return
	}
	if h.place == 0 && c.ring != nil && !c.awake {
		c.ring.Set(time.Until(at))
	}
}

// stop has it done no more until soon is called. It may be under way.
func (h *hand) stop() {
	c := h.clock
	c.mu.Lock()
	defer c.mu.Unlock()
	if h.place != none {
		heap.Remove(&c.due, h.place)
	}
}

// hands is a heap, the earliest first.
type hands []*hand

func (l hands) Len() int           { return len(l) }
func (l hands) Less(i, j int) bool { return l[i].order < l[j].order }
func (l hands) Swap(i, j int) {
	l[i], l[j] = l[j], l[i]
	l[i].place, l[j].place = i, j
}

// Push is for package heap.
func (l *hands) Push(x any) {
	h := x.(*hand)
	h.place = len(*l)
	*l = append(*l, h)
}

// Pop is for package heap.
func (l *hands) Pop() any {
	last := len(*l) - 1
	h := (*l)[last]
	(*l)[last] = nil
	*l = (*l)[:last]
	h.place = none
	return h
}
