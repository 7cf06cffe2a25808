package push

import (
	"sync"

	"rotunda/control/delivery/webpush"
)

// refusedOriginsMax limits the origins that are logged, because clients choose them.
const refusedOriginsMax = 100

// refusedOrigins remembers which refusals have been logged.
type refusedOrigins struct {
	mu     sync.Mutex // guards logged
	logged map[string]bool
}

// first reports whether a refusal is new and should be logged.
func (r *refusedOrigins) first(refusal string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.logged[refusal] || len(r.logged) == refusedOriginsMax {
		return false
	}
	if r.logged == nil {
		r.logged = map[string]bool{}
	}
	r.logged[refusal] = true
	return true
}

// admit returns an error if this node would not send messages to a subscription. It logs each refused origin once.
func (n *Notifier) admit(s webpush.Subscription) error {
	if len(n.cfg.Services) == 0 {
		return ErrDisabled
	}
	_, err := webpush.ServiceOf(n.cfg.Services, s.Endpoint)
	if err != nil && n.refusals.first(err.Error()) { // the text has the origin, but not the path
		n.cfg.Logger.Warn("push: refused a browser's subscription; add the origin to push.services if you trust it", "error", err)
	}
	return err
}
