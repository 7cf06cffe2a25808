// Package timer rings when it is time, 0.2 ms after it at most on a machine that is idle. Go's own timers let a process that has nothing else to do sleep for
// whole milliseconds, rounded down, and then for one more: it wakes twice for each, the second time up to a millisecond late. That is
// nothing for a time-out, and something for what happens fifty times a second in every room.
package timer

import (
	"time"

	"rotunda/internal/wait"
)

// Alarm rings once each time that it is set. It belongs to one goroutine.
type Alarm struct {
	// C has a token when it has rung. One that rang just when it was set again may ring twice: look at the time.
	C     <-chan struct{}
	clock clock
}

// clock is what rings.
type clock interface {
	// set has it ring after d and not at what was set before.
	set(d time.Duration)
	// close ends it.
	close()
}

// New makes an alarm that is not set yet. It is to be closed.
func New() *Alarm { return newAlarm(newClock) }

// NewRuntime is like New, but always uses a timer of the Go runtime. Unlike a kernel timer, it follows the virtual time
// of a testing/synctest bubble.
func NewRuntime() *Alarm { return newAlarm(newRuntimeClock) }

func newAlarm(newClock func(ring func()) clock) *Alarm {
	c := make(chan struct{}, 1)
	return &Alarm{C: c, clock: newClock(func() {
		wait.Notify(c)
	})}
}

// Set has it ring after d; at once, if that is not in the future.
func (a *Alarm) Set(d time.Duration) { a.clock.set(max(d, 1)) }

// Close ends the alarm, which does not ring any more.
func (a *Alarm) Close() { a.clock.close() }

// runtimeClock is Go's own, where the system has none that Go can wait for.
type runtimeClock struct{ *time.Timer }

func newRuntimeClock(ring func()) clock {
	t := time.AfterFunc(time.Hour, ring)
	t.Stop()
	return runtimeClock{t}
}

func (c runtimeClock) set(d time.Duration) { c.Reset(d) }
func (c runtimeClock) close()              { c.Stop() }
