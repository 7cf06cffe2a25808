package rooms

import (
	"testing"
	"time"
)

func TestOnlyLastingDelayIsOverload(t *testing.T) {
	c, now := new(clock), time.Now()
	if c.observeDelay(now, time.Minute); c.overloaded.Load() {
		t.Error("one stall counts as overload")
	}
	for range delayWeight {
		c.observeDelay(now, 2*delayMax)
	}
	if !c.overloaded.Load() {
		t.Error("a lasting delay does not count as overload")
	}
}
