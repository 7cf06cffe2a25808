package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// runQueueEvery is the interval within which a thread's waits add up.
const runQueueEvery = 250 * time.Millisecond

// watchRunQueue measures how long our nodes and terminals wait for a core. Package stall does not see that, because the scheduler prefers its idle
// thread. stop returns the longest wait of one thread within one interval. A thread that sleeps, computes or waits for a lock adds nothing.
func watchRunQueue() (stop func() time.Duration) {
	result := make(chan time.Duration)
	go func() {
		ticker := time.NewTicker(runQueueEvery)
		defer ticker.Stop()
		var longest time.Duration
		for before := runQueueWaits(); ; {
			select {
			case result <- longest:
				return
			case <-ticker.C:
			}
			now := runQueueWaits()
			for thread, waited := range before {
				longest = max(longest, now[thread]-waited)
			}
			before = now
		}
	}()
	return func() time.Duration { return <-result }
}

// runQueueWaits returns how long each thread of a rotunda process has waited so far. tools/apart hides the processes of other tests.
func runQueueWaits() map[string]time.Duration {
	waits := map[string]time.Duration{}
	processes, _ := filepath.Glob("/proc/[0-9]*") // the pattern is valid
	for _, process := range processes {
		if name, err := os.ReadFile(process + "/comm"); err != nil || !strings.HasPrefix(string(name), "rotunda") {
			continue
		}
		threads, _ := filepath.Glob(process + "/task/*")
		for _, thread := range threads {
			text, _ := os.ReadFile(thread + "/schedstat") // empty if the thread has ended
			var ran, waited time.Duration
			if _, err := fmt.Sscan(string(text), &ran, &waited); err == nil {
				waits[thread] = waited
			}
		}
	}
	return waits
}
