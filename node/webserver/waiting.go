package webserver

import (
	"cmp"
	"context"
	"sync"
	"time"

	"rotunda/internal/wait"
	"rotunda/metrics"
	"rotunda/node/media/waitlist"
	"rotunda/node/media/whip"
)

// waiting holds the listeners who wait for a place on this node. It is safe for concurrent use.
type waiting struct {
	gauge *metrics.Gauge

	mu   sync.Mutex // guards list
	list waitlist.List
}

// waitingKey identifies a listener across requests. Listeners without a token share a position with others at their address.
func waitingKey(q whip.Request) string { return cmp.Or(string(q.Claims.User), "@"+q.Address) }

func (w *waiting) mayEnter(q whip.Request, free int) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.list.MayEnter(time.Now(), waitingKey(q), free)
}

// wait gives a listener a position, and returns it as a refusal.
func (w *waiting) wait(q whip.Request) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	now, key := time.Now(), waitingKey(q)
	repeated := w.list.Contains(key)
	position, retry := w.list.Wait(now, key)
	w.gauge.Set(float64(w.list.Len(now)))
	return &whip.Waiting{Position: position, Retry: retry, Repeated: repeated}
}

func (w *waiting) remove(q whip.Request) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.list.Remove(waitingKey(q))
}

// waitingEvery is how often the gauge is updated for listeners who have entered or given up.
const waitingEvery = 5 * time.Second

// run keeps the gauge up to date until ctx ends.
func (w *waiting) run(ctx context.Context) {
	for wait.Tick(ctx, waitingEvery) {
		w.mu.Lock()
		w.gauge.Set(float64(w.list.Len(time.Now())))
		w.mu.Unlock()
	}
}
