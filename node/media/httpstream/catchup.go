package httpstream

import (
	"time"

	"rotunda"
)

// catchUpMax is the longest delay that is filled with silence. It exceeds what any player buffers.
const catchUpMax = time.Minute

// skipSuspension leaves out the time during which the process did not run. Filling a day with silence would allocate more
// than a gigabyte under the broadcast's lock, and delay the players by a day.
func (t *timeline) skipSuspension(now time.Time) {
	if behind := -t.ahead(now); behind > catchUpMax {
		t.ticks += rotunda.TicksIn(behind)
		t.known = false
	}
}
