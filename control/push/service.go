package push

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"sync"
	"time"

	"rotunda/control/delivery"
	"rotunda/control/push/webpush"
)

const (
	// parallelMax is the maximum number of unfinished messages per push service and node. At a round-trip time of 100 ms,
	// it allows 2,500 messages a second.
	parallelMax = 256
	// triesMax is the maximum number of attempts per message. The delay between them starts at firstBackoff and doubles.
	triesMax     = 7
	firstBackoff = time.Second
	// pauseAfter is the number of different messages that a service must throttle in a row before all messages to it
	// wait. Services also throttle single subscriptions, which must not delay the others.
	pauseAfter = 3
	// warnEvery is the minimum interval between log messages about one service.
	warnEvery = time.Minute
	// responseMax is the number of bytes read from a response.
	responseMax = 4 << 10
)

// result is the outcome of one attempt. The values are the labels of rotunda_push_tries_total.
type result string

const (
	accepted  result = "accepted"
	gone      result = "gone"      // the subscription no longer exists
	throttled result = "throttled" // the service asks for fewer requests
	refused   result = "refused"   // a retry would fail in the same way
	failed    result = "failed"
)

// classify returns the result of a response, or of the error if there was none.
func classify(status int, err error) result {
	dns, _ := errors.AsType[*net.DNSError](err)
	switch {
	case errors.Is(err, delivery.ErrPrivate), dns != nil && dns.IsNotFound:
		return refused
	case err != nil, status >= 500, status == http.StatusRequestTimeout:
		return failed
	case status == http.StatusNotFound, status == http.StatusGone:
		return gone
	case status == http.StatusTooManyRequests, status == http.StatusNotAcceptable: // Windows throttles with 406
		return throttled
	case status >= 300:
		return refused
	}
	return accepted
}

// service limits the requests to one push service. All jobs on a node share it.
type service struct {
	name  webpush.Service
	slots chan struct{} // semaphore of parallelMax; never closed

	mu        sync.Mutex // guards the rest
	throttles int        // messages that were throttled since the last accepted one
	resumeAt  time.Time
	warnedAt  time.Time
}

func (s *service) acquire(ctx context.Context) error {
	select {
	case s.slots <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (s *service) release() { <-s.slots }

// observe records the result of a message's attempt, which is retried at retryAt. It reports whether to log a failure.
func (s *service) observe(now time.Time, r result, try int, retryAt time.Time) (warn bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch r {
	case accepted, gone:
		s.throttles = 0
		return false
	case throttled:
		if try == 0 {
			s.throttles++
		}
		if s.throttles >= pauseAfter {
			s.resumeAt = later(s.resumeAt, retryAt)
		}
	}
	if warn = now.Sub(s.warnedAt) >= warnEvery; warn {
		s.warnedAt = now
	}
	return warn
}

func (s *service) pausedUntil() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.resumeAt
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// deliver sends the notification to one recipient, with retries. It returns an error only if the whole job must stop.
func (b *broadcast) deliver(ctx context.Context, s *service, to recipient) error {
	var retryAt time.Time
	for try := range triesMax {
		if wanted, err := b.wait(ctx, s, to, retryAt); !wanted {
			return err
		}
		answer, err := b.post(ctx, to.Subscription)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		r, now, backoff := classify(answer.status, err), b.cfg.Now(), firstBackoff<<try
		retryAt = now.Add(max(min(answer.retryAfter, sendWindow), backoff/2+rand.N(backoff/2)))
		b.cfg.Metrics.Push.Tries.With(string(r)).Inc()
		if s.observe(now, r, try, retryAt) {
			b.cfg.Logger.Warn("push: a service did not accept a message", "service", s.name, "result", r, "status", answer.status, "response", answer.text, "error", err)
		}
		switch r {
		case accepted:
			if b.kind == Started {
				b.cfg.Metrics.Push.Delay.Observe(max(0, now.Sub(b.at).Seconds()))
			}
			return nil
		case gone: // if the update fails, the next notification drops the subscription
			_, _ = b.update(ctx, to.user, func(r *record) error { r.unsubscribe(to.Endpoint); return nil })
			return nil
		case refused:
			return nil
		}
	}
	return nil
}

// wait waits until retryAt and the end of the service's pause. It reports whether the message should still be sent.
func (b *broadcast) wait(ctx context.Context, s *service, to recipient, retryAt time.Time) (wanted bool, err error) {
	for ctx.Err() == nil {
		summary, err := b.due()
		if err != nil || to.follower && !announces(summary) {
			return false, err
		}
		left := later(retryAt, s.pausedUntil()).Sub(b.cfg.Now())
		if left <= 0 {
			return true, nil
		}
		select {
		case <-ctx.Done():
		case <-time.After(min(left, time.Second)):
		}
	}
	return false, ctx.Err()
}

type response struct {
	status     int
	retryAfter time.Duration
	text       string // the start of the body
}

// post makes one attempt. It returns an error only if there was no response.
func (b *broadcast) post(ctx context.Context, to webpush.Subscription) (response, error) {
	request, err := b.signer.Request(ctx, b.cfg.Now(), to, b.message)
	if err != nil {
		return response{}, err
	}
	resp, err := b.client.Do(request)
	if wrapped, ok := errors.AsType[*url.Error](err); ok {
		err = wrapped.Err // the URL identifies a browser and must not be logged
	}
	if err != nil {
		return response{}, err
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(resp.Body, responseMax)) // the body is only logged
	return response{resp.StatusCode, delivery.RetryAfter(resp.Header.Get("Retry-After"), b.cfg.Now()), string(body[:min(len(body), 200)])}, nil
}
