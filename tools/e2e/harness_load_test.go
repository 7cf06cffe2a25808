package e2e

import (
	"fmt"
	"os"
	"time"
)

// loadInterval is the interval between load samples. loadWindow is the number of intervals over which the load is averaged.
const loadInterval, loadWindow = 250 * time.Millisecond, 6

// loadMonitor tracks whether the machine has capacity for another test. A fixed level of parallelism would overload a slow or
// busy machine. Nodes and browsers keep playing audio while a test waits for a core, so a starved test uses three times
// the CPU time and starves the other tests.
type loadMonitor struct {
	idle []time.Duration // recent samples, oldest first
}

// sample samples the cores' idle time. Time used by low-priority processes counts as idle, because they yield.
func (l *loadMonitor) sample() {
	const tick = 10 * time.Millisecond // the unit of /proc/stat
	var user, nice, system, idle, waiting time.Duration
	stat, _ := os.ReadFile("/proc/stat") // without it the tests run one after another
	_, _ = fmt.Sscanf(string(stat), "cpu %d %d %d %d %d", &user, &nice, &system, &idle, &waiting)
	l.idle = append(l.idle[max(0, len(l.idle)-loadWindow):], (nice+idle+waiting)*tick)
}

// reset discards the samples so far, because they do not reflect a test that starts now.
func (l *loadMonitor) reset() { l.idle = nil }

// idleCores returns how many cores were recently idle, or 0 while there are too few samples.
func (l *loadMonitor) idleCores() float64 {
	if len(l.idle) <= loadWindow {
		return 0
	}
	return float64(l.idle[loadWindow]-l.idle[0]) / float64(loadWindow*loadInterval)
}
