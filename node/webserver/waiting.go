package webserver

import (
	"cmp"
	"sync"
	"time"

	"rotunda/node/media/waitlist"
	"rotunda/node/media/whip"
)

// waiting holds the listeners who wait for a place on this node. The zero value is empty, and it is safe for concurrent use.
type waiting struct {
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

// wait gives a listener a position, and returns refusal with that position.
func (w *waiting) wait(q whip.Request, refusal error) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	position, retry := w.list.Wait(time.Now(), waitingKey(q))
	return &whip.Waiting{Position: position, Retry: retry, Why: refusal}
}

func (w *waiting) remove(q whip.Request) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.list.Remove(waitingKey(q))
}
