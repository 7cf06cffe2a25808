package e2e

import (
	"fmt"
	"os"
	"time"
)

// loadEvery is the interval between load samples. A decision is based on loadLooks samples.
const loadEvery, loadLooks = 250 * time.Millisecond, 6

// load reports when the machine has capacity for another test. A fixed level of parallelism overloads a slow or busy machine: nodes
// and browsers keep playing audio while they wait for a core, so a starved test uses three times the CPU time and starves the
// others.
type load struct {
	free []time.Duration // recent samples, oldest first
}

// look samples the cores' idle time. Time used by low-priority processes counts as idle, because they yield.
func (l *load) look() {
	const tick = 10 * time.Millisecond // the unit of /proc/stat
	var user, nice, system, idle, waiting time.Duration
	stat, _ := os.ReadFile("/proc/stat") // without it the tests run one after another
	_, _ = fmt.Sscanf(string(stat), "cpu %d %d %d %d %d", &user, &nice, &system, &idle, &waiting)
	l.free = append(l.free[max(0, len(l.free)-loadLooks):], (nice+idle+waiting)*tick)
}

// forget discards the samples so far, because they do not reflect a test that starts now.
func (l *load) forget() { l.free = nil }

// spare returns how many cores were recently idle, or 0 while there are too few samples.
func (l *load) spare() float64 {
	if len(l.free) <= loadLooks {
		return 0
	}
	return float64(l.free[loadLooks]-l.free[0]) / float64(loadLooks*loadEvery)
}
