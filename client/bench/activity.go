package bench

import (
	"context"
	"sync"
	"time"
)

// activity simulates audience behaviour during a run: listeners leave and join, and many raise their hands at once.
type activity struct {
	crowd *crowd
	stop  context.CancelFunc
	done  sync.WaitGroup

	mu      sync.Mutex // guards the fields below
	joined  int
	failed  int
	hands   histogram
	refused int
	example error // error of one refused request to speak
}

// startActivity starts the configured activity. It does nothing unless Config.Room is set.
func (r *run) startActivity(ctx context.Context) *activity {
	l := &activity{crowd: r.crowd}
	ctx, l.stop = context.WithCancel(ctx)
	if r.crowd.pages == nil {
		return l
	}
	if r.cfg.Churn > 0 {
		l.done.Go(func() { l.churn(ctx, r.cfg.Churn, r.cfg.Concurrency) })
	}
	if r.cfg.Hands > 0 {
		l.done.Go(func() {
			select {
			case <-ctx.Done():
				return
			case <-time.After(r.cfg.Duration / 2):
			}
			took, refused, example := r.crowd.pages.raise(ctx, r.cfg.Hands)
			l.mu.Lock()
			defer l.mu.Unlock()
			l.hands, l.refused, l.example = took, refused, example
		})
	}
	return l
}

// churn replaces listeners at the given rate, oldest first.
func (l *activity) churn(ctx context.Context, perSecond float64, atOnce int) {
	tick := time.NewTicker(time.Duration(float64(time.Second) / perSecond))
	defer tick.Stop()
	var moving sync.WaitGroup
	defer moving.Wait()
	slots := make(chan struct{}, atOnce)
	for i := 0; ; i = (i + 1) % len(l.crowd.listeners) {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		select {
		case slots <- struct{}{}:
		default:
			continue // too many joins are still pending, so skip this one; the result counts the actual joins
		}
		moving.Go(func() {
			defer func() { <-slots }()
			ok := l.crowd.replace(context.WithoutCancel(ctx), i)
			l.mu.Lock()
			defer l.mu.Unlock()
			if ok {
				l.joined++
			} else {
				l.failed++
			}
		})
	}
}

// end stops the activity and records its results.
func (l *activity) end(res *Result) {
	l.stop()
	l.done.Wait()
	res.Came, res.CameNot = l.joined, l.failed
	res.Hands, res.HandsRefused = l.hands.percentiles(), l.refused
	if l.example != nil {
		res.HandsError = l.example.Error()
	}
}

// replace disconnects listener i and joins a new one in its place. It reports false if either step fails.
func (c *crowd) replace(ctx context.Context, i int) bool {
	ctx, cancel := context.WithTimeout(ctx, joinMax)
	defer cancel()
	var session string
	c.ask(func() {
		if l := &c.listeners[i]; l.open.Load() && l.keys.Load() != nil && i != c.pilot {
			session = l.session.resource
			c.retire(l)
		}
	})
	if session == "" {
		return true // there is no listener to replace
	}
	err := c.client(i).Delete(ctx, session)
	c.pages.exit(i)
	if err == nil {
		_, err = c.join(ctx, i, func() {})
	}
	return err == nil
}

// retire adds a listener's counts to the totals and frees its slot. It runs on the reader goroutine.
func (c *crowd) retire(l *listener) {
	n := l.tally.counts()
	c.past.expected += n.expected - l.then.expected
	c.past.received += n.received - l.then.received
	c.past.duplicate += n.duplicate - l.then.duplicate
	c.past.reordered += n.reordered - l.then.reordered
	c.sockets.closeOne(l.fd)
	*l = listener{}
}
