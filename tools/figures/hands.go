package main

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"
)

// handsRaised listeners ask to speak within handsWithin, while the host makes a decision every decisionEvery. The
// benchmark is repeated handsRuns times. Over HTTPS, a crowd must reconnect first. Two cores cannot run both ends of
// that many handshakes, so the crowd has only secureHands.
const (
	handsRaised   = 5000
	secureHands   = 1000
	handsWithin   = 2 * time.Second
	decisionEvery = 50 * time.Millisecond
	handsRuns     = 5
)

// latencies collects response times and the last error.
type latencies struct {
	mu      sync.Mutex // guards the fields below
	samples []time.Duration
	refused int
	lastErr error
}

func (a *latencies) measure(ask func() error) {
	began := time.Now()
	err := ask()
	a.mu.Lock()
	defer a.mu.Unlock()
	if err != nil {
		a.refused++
		a.lastErr = err
		return
	}
	a.samples = append(a.samples, time.Since(began))
}

// handsResult is the result of one burst of requests to speak.
type handsResult struct {
	raised, decided *latencies
	waiting         int // queue length at the end
}

// hands measures thousands of simultaneous requests to speak on three nodes while the host keeps deciding. Each run
// uses a new mesh.
func hands(ctx context.Context, root string) ([]figure, error) {
	return handsOver(ctx, root, secureHands, httpsFlags())
}

// plainHands is like hands over plain HTTP, where the nodes keep all idle connections.
func plainHands(ctx context.Context, root string) ([]figure, error) {
	figures, err := handsOver(ctx, root, handsRaised, nil)
	for i := range figures {
		figures[i].name += ", over plain HTTP"
	}
	return figures, err
}

func handsOver(ctx context.Context, root string, count int, flags []string) ([]figure, error) {
	var runs []handsResult
	for range handsRuns {
		q, err := runHandsBurst(ctx, root, count, flags)
		if err != nil {
			return nil, err
		}
		runs = append(runs, q)
	}
	refused, waiting := 0, count
	for _, q := range runs {
		refused += q.raised.refused + q.decided.refused
		waiting = min(waiting, q.waiting)
		if err := cmp.Or(q.raised.lastErr, q.decided.lastErr); err != nil {
			return nil, fmt.Errorf("refused: %w", err)
		}
	}
	line := func(what, goal, how string, of func(handsResult) *latencies) figure {
		slices.SortFunc(runs, func(a, b handsResult) int {
			return cmp.Compare(percentile(of(a).samples, .99), percentile(of(b).samples, .99))
		})
		p99 := func(i int) float64 { return percentile(of(runs[i]).samples, .99) }
		return figure{what, fmt.Sprintf("%.0f ms (p50 %.0f)", p99(handsRuns/2), percentile(of(runs[handsRuns/2]).samples, .5)), goal,
			fmt.Sprintf("median of %d runs (%.0f to %.0f); %s", handsRuns, p99(0), p99(handsRuns-1), how)}
	}
	return []figure{
		line(fmt.Sprintf("hands: %d raised within %v, response time, p99", count, handsWithin), "≤ 1 s, none refused",
			fmt.Sprintf("three nodes and the clients share two cores; %d queued, %d refused", waiting, refused), func(q handsResult) *latencies { return q.raised }),
		line("hands: response time of the host's commands during the burst, p99", "≤ 250 ms, none refused", "the same runs", func(q handsResult) *latencies { return q.decided }),
	}, nil
}

func runHandsBurst(ctx context.Context, root string, count int, flags []string) (q handsResult, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	m, err := startPlainMesh(ctx, root, "", flags...)
	if err != nil {
		return q, err
	}
	defer m.stop()
	host, err := newGuest(ctx, m.nodes[0].url, "Ada")
	if err != nil {
		return q, err
	}
	var room struct{ ID string }
	if err := host.call(ctx, "POST", "/v1/rooms", map[string]string{"title": "Questions"}, &room); err != nil {
		return q, err
	}
	people, err := newGuests(ctx, m, count)
	if err != nil {
		return q, err
	}
	path := "/v1/rooms/" + room.ID
	var raised, decided latencies
	var all, deciding sync.WaitGroup
	began, over := time.Now(), make(chan struct{})
	deciding.Go(func() {
		tick := time.NewTicker(decisionEvery)
		defer tick.Stop()
		for i := 0; ; i++ {
			select {
			case <-over:
				return
			case <-tick.C:
			}
			deciding.Go(func() {
				decided.measure(func() error {
					return host.call(ctx, "PATCH", path, map[string]string{"title": fmt.Sprint("Question ", i)}, nil)
				})
			})
		}
	})
	for i, g := range people {
		time.Sleep(time.Until(began.Add(handsWithin * time.Duration(i) / time.Duration(count))))
		all.Go(func() {
			raised.measure(func() error { return g.call(ctx, "POST", path+"/requests?brief=true", nil, nil) })
		})
	}
	all.Wait()
	close(over)
	deciding.Wait()
	var now struct{ Queue struct{ Waiting int } }
	if err := host.call(ctx, "GET", path, nil, &now); err != nil {
		return q, err
	}
	return handsResult{&raised, &decided, now.Queue.Waiting}, nil
}

// newGuests creates n guests spread over the nodes. Each has already connected, as a loaded page has. The
// connections close when ctx ends.
func newGuests(ctx context.Context, m *mesh, n int) ([]*guest, error) {
	all := make([]*guest, n)
	for i := range all {
		all[i] = &guest{url: m.nodes[i%len(m.nodes)].url, http: &http.Client{Transport: &oneConnection{life: ctx, sessions: tls.NewLRUClientSessionCache(1)}}}
	}
	return all, forEachGuest(all, func(g *guest) error { return g.call(ctx, "POST", "/v1/guests", map[string]string{"name": "Person"}, g) })
}

// oneConnection sends requests over one connection, one at a time. Unlike http.Transport, it starts no goroutines, so that
// thousands of clients take less CPU time from the nodes. Like a browser, it resumes its TLS session on a new connection if
// the node has closed the idle one.
type oneConnection struct {
	life     context.Context
	sessions tls.ClientSessionCache
	conn     *bufio.ReadWriter // nil until the first request
}

func (c *oneConnection) RoundTrip(r *http.Request) (*http.Response, error) {
	if c.conn != nil {
		if res, err := c.send(r); err == nil || r.Body != nil {
			return res, err
		}
	}
	dial := new(net.Dialer).DialContext
	if r.URL.Scheme == "https" {
		dial = (&tls.Dialer{Config: &tls.Config{ClientSessionCache: c.sessions}}).DialContext
	}
	conn, err := dial(r.Context(), "tcp", r.URL.Host)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(c.life, func() { conn.Close() })
	c.conn = bufio.NewReadWriter(bufio.NewReaderSize(conn, 1<<10), bufio.NewWriterSize(conn, 1<<10))
	return c.send(r)
}

func (c *oneConnection) send(r *http.Request) (*http.Response, error) {
	if err := errors.Join(r.Write(c.conn.Writer), c.conn.Flush()); err != nil {
		return nil, err
	}
	return http.ReadResponse(c.conn.Reader, r)
}

// forEachGuest calls do for every guest with limited concurrency, and returns an error if any call fails.
func forEachGuest(people []*guest, do func(*guest) error) error {
	const atOnce = 32
	var workers sync.WaitGroup
	var failed latencies
	for worker := range atOnce {
		workers.Go(func() {
			for i := worker; i < len(people); i += atOnce {
				failed.measure(func() error { return do(people[i]) })
			}
		})
	}
	workers.Wait()
	return failed.lastErr
}
