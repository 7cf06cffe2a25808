package dependency

import (
	"context"
	"sync"
	"time"

	"rotunda/internal/wait"
)

const (
	// probeTimeout limits one run of a probe.
	probeTimeout = 30 * time.Second
	// retryEvery is the interval at which Monitor probes a failing dependency.
	retryEvery = time.Minute
)

// Probe tries one dependency with real requests. It leaves nothing behind, and may run beside the node that uses the dependency.
type Probe struct {
	Kind Kind
	Name string // as in Board.Record
	// If Advisory is set, an error is only a warning.
	Advisory bool
	// Try returns what has worked, such as "put, listed and deleted an object", or an error that should wrap a *Fault.
	Try func(ctx context.Context) (done string, err error)
}

func (p Probe) run(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	return p.Try(ctx)
}

// Result is the outcome of a probe.
type Result struct {
	Kind Kind   `json:"kind"`
	Name string `json:"name"`
	OK   bool   `json:"ok"`
	Done string `json:"done,omitempty"`
	// Warning means that an advisory probe has a Diagnosis. OK is true.
	Warning bool `json:"warning,omitempty"`
	Diagnosis
}

// Examine runs probes concurrently, and returns their results in the same order.
func Examine(ctx context.Context, probes []Probe) []Result {
	results := make([]Result, len(probes))
	var running sync.WaitGroup
	for i, p := range probes {
		running.Go(func() {
			results[i] = Result{Kind: p.Kind, Name: p.Name}
			if done, err := p.run(ctx); err != nil {
				results[i].Diagnosis, results[i].OK, results[i].Warning = Diagnose(err), p.Advisory, p.Advisory
			} else {
				results[i].OK, results[i].Done = true, done
			}
		})
	}
	running.Wait()
	return results
}

// Monitor records the results of a probe until ctx ends. It runs the probe at once, every minute while the dependency is failing
// and has not asked for a longer wait, and otherwise whenever the dependency has not been used for the time idle.
func (b *Board) Monitor(ctx context.Context, p Probe, idle time.Duration) {
	for due := true; ; {
		pause := min(retryEvery, idle)
		if due {
			_, err := p.run(ctx)
			b.Record(p.Kind, p.Name, err)
			pause = max(pause, retryAfter(err))
		}
		if !wait.Sleep(ctx, pause) {
			return
		}
		s := b.Status(p.Kind, p.Name)
		due = s.Failing() || time.Since(s.LastSuccess) >= idle
	}
}
