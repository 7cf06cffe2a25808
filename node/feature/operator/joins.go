package operator

import (
	"context"
	"sync"
	"time"

	"rotunda/internal/problem"
	"rotunda/internal/wait"
	"rotunda/node/feature/operator/overview"
)

// joinSampleEvery is the resolution of a joinHistory.
const joinSampleEvery = 30 * time.Second

// joinHistory derives the last hour's joins from a node's totals. It is safe for concurrent use.
type joinHistory struct {
	totals func() (attempted, failed int64)

	mu      sync.Mutex           // guards samples
	samples []overview.NodeJoins // the totals at each joinSampleEvery, oldest first; the first is the baseline
}

func newJoinHistory(totals func() (attempted, failed int64)) *joinHistory {
	return &joinHistory{totals: totals, samples: make([]overview.NodeJoins, 1)}
}

// run samples the totals until ctx ends.
func (h *joinHistory) run(ctx context.Context) error {
	for wait.Sleep(ctx, joinSampleEvery) {
		h.mu.Lock()
		if h.samples = append(h.samples, h.read(time.Now())); len(h.samples) > int(problem.HistoryLength/joinSampleEvery) {
			h.samples = h.samples[1:]
		}
		h.mu.Unlock()
	}
	return nil
}

// read returns the current totals. The caller holds h.mu.
func (h *joinHistory) read(now time.Time) overview.NodeJoins {
	last := h.samples[len(h.samples)-1]
	totals := last
	if totals.Attempted, totals.Failed = h.totals(); totals.Failed > last.Failed {
		totals.LastFailure = now.UTC()
	}
	return totals
}

// lastHour returns the joins since the oldest sample.
func (h *joinHistory) lastHour(now time.Time) overview.NodeJoins {
	h.mu.Lock()
	defer h.mu.Unlock()
	joins := h.read(now)
	joins.Attempted -= h.samples[0].Attempted
	if joins.Failed -= h.samples[0].Failed; joins.Failed == 0 {
		joins.LastFailure = time.Time{}
	}
	joins.Attempted = max(joins.Attempted, joins.Failed) // a silent join fails some seconds after it was attempted
	return joins
}
