package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// runQueueInterval is the sampling interval. A thread's run queue waits within one interval are summed.
const runQueueInterval = 250 * time.Millisecond

// watchRunQueue measures how long rotunda processes wait in the run queue for a core. Package stall misses these waits,
// because the scheduler favors its mostly idle thread. stop returns the longest total wait of any thread within one
// interval. Time spent sleeping, computing or waiting for a lock does not count.
func watchRunQueue() (stop func() time.Duration) {
	result := make(chan time.Duration)
	go func() {
		ticker := time.NewTicker(runQueueInterval)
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

// runQueueWaits returns the total run queue wait of each thread of every rotunda process. It sees only this test's
// processes, because tools/apart gives each test its own PID namespace.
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
