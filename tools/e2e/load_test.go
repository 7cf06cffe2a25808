package e2e

import (
	"fmt"
	"os"
	"time"
)

const (
	// loadEvery is the time between two looks at the machine. A decision rests on loadLooks of them.
	loadEvery, loadLooks = 250 * time.Millisecond, 8
	// spareMin is how many cores must have been spare for one more test to begin.
	spareMin = 0.5
)

// load tells when the machine has time for one more test. A fixed number of tests at once is too many for a slow or busy machine: nodes and
// browsers go on playing sound while they wait for a core, so a starved test takes three times the processor time, and starves the others.
type load struct {
	spare []time.Duration // at the last looks, oldest first
}

// look notes how much time the cores have had to spare. That includes the time of processes with a low priority, which give way.
func (l *load) look() {
	const tick = 10 * time.Millisecond // the unit of /proc/stat
	var user, nice, system, idle, waiting time.Duration
	stat, _ := os.ReadFile("/proc/stat") // without it the tests run one after another
	_, _ = fmt.Sscanf(string(stat), "cpu %d %d %d %d %d", &user, &nice, &system, &idle, &waiting)
	l.spare = append(l.spare[max(0, len(l.spare)-loadLooks):], (nice+idle+waiting)*tick)
}

// forget drops the looks so far, because they do not show a test that begins now.
func (l *load) forget() { l.spare = nil }

// hasTime reports whether one more test may begin.
func (l *load) hasTime() bool {
	return len(l.spare) > loadLooks && float64(l.spare[loadLooks]-l.spare[0]) >= spareMin*loadLooks*float64(loadEvery)
}
