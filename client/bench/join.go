package bench

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"rotunda/client/whip"
	"rotunda/internal/backoff"
)

// Limits of a join. Checks are repeated faster than RFC 8445 §14.3 says: a listener tries one pair at a time.
const (
	joinMax      = 30 * time.Second // including the waits for a busy server
	connectMax   = 10 * time.Second // from the answer to audio
	checkFirst   = 100 * time.Millisecond
	checksMax    = 4 // for one candidate: 100, 200, 400, 800 ms
	deferralsMax = 20
	waitMax      = time.Minute // the longest wait that a server may ask for
	goodbyeMax   = 5 * time.Second
)

// stage is how far a failed join came.
type stage string

// The stages.
const (
	following stage = "feed"      // no guest, or no event feed
	answering stage = "answer"    // the endpoint refused or gave an unusable answer
	checking  stage = "ice"       // no candidate answered
	shaking   stage = "dtls"      // the handshake failed
	hearing   stage = "no_audio"  // connected, but no packet came
	missed    stage = "too_late"  // did not get a turn or an answer before listening began
	stopping  stage = "cancelled" // the load was stopped
)

// joinError says how far a join came.
type joinError struct {
	at  stage
	err error
}

func (e *joinError) Error() string { return string(e.at) + ": " + e.err.Error() }
func (e *joinError) Unwrap() error { return e.err }

// joins are all joins of a load.
type joins struct {
	crowd *crowd

	mu       sync.Mutex // guards what follows
	took     histogram
	joined   int
	failed   map[stage]int
	examples map[stage]string // the first error of each
	deferred int
}

func newJoins(c *crowd) *joins {
	return &joins{crowd: c, failed: map[stage]int{}, examples: map[stage]string{}}
}

// run has so many members of the crowd join from the first one on, at most Concurrency at once and Ramp a second. It returns when all have joined or failed,
// JoinWithin is over, or ctx ends.
func (j *joins) run(stopped context.Context, first, number int) {
	cfg := j.crowd.cfg
	ctx, cancel := context.WithTimeout(stopped, cfg.JoinWithin)
	defer cancel()
	limit := rate.Inf
	if cfg.Ramp > 0 {
		limit = rate.Limit(cfg.Ramp)
	}
	pace := rate.NewLimiter(limit, 1)
	next := make(chan int) // closed here
	var workers sync.WaitGroup
	for range min(cfg.Concurrency, number) {
		workers.Go(func() {
			for i := range next {
				j.one(ctx, stopped, i)
			}
		})
	}
	turns := 0
	for ; turns < number && pace.Wait(ctx) == nil; turns++ {
		select {
		case next <- first + turns:
			continue
		case <-ctx.Done():
		}
		break
	}
	close(next)
	workers.Wait()
	if left := number - turns; left > 0 {
		j.fail(j.end(stopped), fmt.Errorf("the join did not start within %v", cfg.JoinWithin), left)
	}
}

// end returns why a join ended that was neither answered nor refused.
func (j *joins) end(stopped context.Context) stage {
	if stopped.Err() != nil {
		return stopping
	}
	return missed
}

// fail counts failures.
func (j *joins) fail(at stage, err error, n int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.failed[at] += n
	if j.examples[at] == "" {
		j.examples[at] = err.Error()
	}
}

// one has a listener join and records the result.
func (j *joins) one(phase, stopped context.Context, i int) {
	ctx, cancel := context.WithTimeout(phase, joinMax)
	defer cancel()
	took, err := j.crowd.join(ctx, i, func() {
		j.mu.Lock()
		defer j.mu.Unlock()
		j.deferred++
	})
	if err == nil {
		j.mu.Lock()
		defer j.mu.Unlock()
		j.joined++
		j.took.add(took)
		return
	}
	at := answering
	if e := (*joinError)(nil); errors.As(err, &e) {
		at = e.at
	}
	if phase.Err() != nil {
		at = j.end(stopped)
	}
	j.fail(at, err, 1)
}

// join takes a listener from the request to the first audio packet and returns how long that took.
func (c *crowd) join(ctx context.Context, i int, deferred func()) (time.Duration, error) {
	if c.pages != nil {
		if err := c.pages.enter(ctx, i, deferred); err != nil {
			return 0, &joinError{following, err}
		}
	}
	began := c.now()
	l := &c.listeners[i]
	l.session = newSession()
	offer := offerOf(l.session.ufrag, l.session.pwd, c.identity.fingerprint, c.cfg.PacketMax)
	if c.rooms.speaks(i) {
		offer = speakingOffer(offer, l.session.ssrc)
	} else {
		offer = repairingOffer(offer)
	}
	opened, err := request(ctx, c.client(i), offer, deferred)
	if err != nil {
		return 0, &joinError{answering, err}
	}
	l.session.resource = opened.Resource
	if l.session.remote, err = parseAnswer(opened.Answer, hostOf(opened.Endpoint)); err != nil {
		return 0, &joinError{answering, err}
	}
	ctx, cancel := context.WithTimeout(ctx, connectMax)
	defer cancel()
	j := &joining{check: newCheck(), paths: make(chan struct{}, 1), first: make(chan time.Duration, 1)}
	if err := c.connect(ctx, i, j); err != nil {
		return 0, err
	}
	defer l.joining.Store(nil)
	k, end, err := c.identity.handshake(ctx, j.wire, l.session.remote)
	if err != nil {
		return 0, &joinError{shaking, err}
	}
	defer end()
	l.keys.Store(k)
	if c.cfg.Wait {
		return c.now() - began, nil
	}
	select {
	case first := <-j.first:
		if c.rooms.speaks(i) {
			return first - began, c.rooms.begin(ctx, i, l)
		}
		return first - began, nil
	case <-ctx.Done():
		return 0, &joinError{hearing, ctx.Err()}
	}
}

// client opens and ends the session of listener i.
func (c *crowd) client(i int) *whip.Client {
	if c.pages == nil && c.rooms == nil {
		return c.http
	}
	own := *c.http
	if c.rooms != nil {
		own.Endpoint, own.Token = c.rooms.endpoint(i)
		return &own
	}
	if own.Token = c.pages.open[i].token; c.pages.secure {
		own.HTTP = c.pages.client(i)
	}
	return &own
}

// request posts the offer, and repeats it when a busy server says so (RFC 9110 §10.2.3).
func request(ctx context.Context, client *whip.Client, offer string, deferred func()) (opened whip.Opened, err error) {
	err = patiently(ctx, deferred, func() (err error) {
		opened, err = client.Open(ctx, offer)
		return err
	})
	return opened, err
}

// patiently repeats a request when the server says when. deferred is called each time.
func patiently(ctx context.Context, deferred func(), ask func() error) error {
	for n := 0; ; n++ {
		err := ask()
		var refusal *whip.Error
		if !errors.As(err, &refusal) || refusal.RetryAfter == 0 || n == deferralsMax ||
			refusal.Status != http.StatusServiceUnavailable && refusal.Status != http.StatusTooManyRequests {
			return err
		}
		deferred()
		select {
		case <-ctx.Done():
			return fmt.Errorf("%w; and then %w", err, ctx.Err())
		case <-time.After(min(refusal.RetryAfter, waitMax)):
		}
	}
}

// connect opens the listener's socket and finds a candidate that answers. The listener keeps the socket in any case.
func (c *crowd) connect(ctx context.Context, i int, j *joining) error {
	l := &c.listeners[i]
	first := l.session.remote.candidates[0]
	fd, err := c.sockets.open(first)
	if err != nil {
		return &joinError{checking, err}
	}
	l.fd = fd
	j.wire = newWire(first, func(b []byte) error { return c.sockets.write(fd, b) })
	l.joining.Store(j)
	l.open.Store(true)
	if err := c.sockets.watch(fd, i); err != nil {
		return &joinError{checking, err}
	}
	check, err := l.session.check(j.check)
	if err != nil {
		return &joinError{checking, err}
	}
	for _, to := range l.session.remote.candidates {
		if to != first {
			if err := c.sockets.connect(fd, to); err != nil {
				continue
			}
			j.wire.to = to
		}
		for n := range checksMax {
			_ = c.sockets.write(fd, check) // if it is refused, the answer does not come either
			select {
			case <-j.paths:
				return nil
			case <-ctx.Done():
				return &joinError{checking, ctx.Err()}
			case <-time.After(backoff.Policy{Min: checkFirst, Max: time.Second}.Step(n + 1)):
			}
		}
	}
	return &joinError{checking, fmt.Errorf("no answer from %v", l.session.remote.candidates)}
}

// leave ends all sessions. It returns how many requests failed, and one of the errors.
func (c *crowd) leave(ctx context.Context) (failed int, example error) {
	next := make(chan int) // closed here
	var mu sync.Mutex
	var workers sync.WaitGroup
	for range c.cfg.Concurrency {
		workers.Go(func() {
			for i := range next {
				ctx, cancel := context.WithTimeout(ctx, goodbyeMax)
				err := patiently(ctx, func() {}, func() error { return c.client(i).Delete(ctx, c.listeners[i].session.resource) })
				cancel()
				if err != nil {
					mu.Lock()
					failed++
					example = err
					mu.Unlock()
				}
			}
		})
	}
	for i := range c.listeners {
		if c.listeners[i].session.resource != "" {
			next <- i
		}
	}
	close(next)
	workers.Wait()
	return failed, example
}

// hostOf returns an endpoint's address if its URL has a number.
func hostOf(endpoint string) netip.Addr {
	u, err := url.Parse(endpoint)
	if err != nil {
		return netip.Addr{}
	}
	ip, _ := netip.ParseAddr(u.Hostname())
	return ip.Unmap()
}
