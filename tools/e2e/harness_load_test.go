package e2e

import (
	"fmt"
	"os"
	"time"
)

// loadEvery is the time between two looks at the machine. A decision rests on loadLooks of them.
const loadEvery, loadLooks = 250 * time.Millisecond, 6

// load tells when the machine has time for one more test. A fixed number of tests at once is too many for a slow or busy machine: nodes and
// browsers go on playing sound while they wait for a core, so a starved test takes three times the processor time, and starves the others.
type load struct {
	free []time.Duration // at the last looks, oldest first
}

// look notes how much time the cores have had to spare. That includes the time of processes with a low priority, which give way.
func (l *load) look() {
	const tick = 10 * time.Millisecond // the unit of /proc/stat
	var user, nice, system, idle, waiting time.Duration
	stat, _ := os.ReadFile("/proc/stat") // without it the tests run one after another
	_, _ = fmt.Sscanf(string(stat), "cpu %d %d %d %d %d", &user, &nice, &system, &idle, &waiting)
	l.free = append(l.free[max(0, len(l.free)-loadLooks):], (nice+idle+waiting)*tick)
}

// forget drops the looks so far, because they do not show a test that begins now.
func (l *load) forget() { l.free = nil }

// spare returns how many cores were spare lately; 0 while there are too few looks to tell.
func (l *load) spare() float64 {
	if len(l.free) <= loadLooks {
		return 0
	}
	return float64(l.free[loadLooks]-l.free[0]) / float64(loadLooks*loadEvery)
}
