package main

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"
)

// How many listeners ask to speak in a burst, over what period, and how often the host decides meanwhile.
const (
	handsRaised   = 5000
	handsWithin   = 2 * time.Second
	decisionEvery = 50 * time.Millisecond
	handsRuns     = 5
)

// answers collects response times and the first error.
type answers struct {
	mu      sync.Mutex // guards the rest
	took    []time.Duration
	refused int
	example error
}

func (a *answers) time(ask func() error) {
	began := time.Now()
	err := ask()
	a.mu.Lock()
	defer a.mu.Unlock()
	if err != nil {
		a.refused++
		a.example = err
		return
	}
	a.took = append(a.took, time.Since(began))
}

// questions is the result of one burst of requests to speak.
type questions struct {
	raised, decided *answers
	waiting         int // queue length at the end
}

// hands measures thousands of simultaneous requests to speak on three nodes while the host keeps deciding. Each run
// uses a new mesh.
func hands(ctx context.Context, root string) ([]figure, error) {
	var runs []questions
	for range handsRuns {
		q, err := anyQuestions(ctx, root)
		if err != nil {
			return nil, err
		}
		runs = append(runs, q)
	}
	refused, waiting := 0, handsRaised
	for _, q := range runs {
		refused += q.raised.refused + q.decided.refused
		waiting = min(waiting, q.waiting)
		if err := cmp.Or(q.raised.example, q.decided.example); err != nil {
			return nil, fmt.Errorf("refused: %w", err)
		}
	}
	line := func(what, goal, how string, of func(questions) *answers) figure {
		slices.SortFunc(runs, func(a, b questions) int { return cmp.Compare(percentile(of(a).took, .99), percentile(of(b).took, .99)) })
		p99 := func(i int) float64 { return percentile(of(runs[i]).took, .99) }
		return figure{what, fmt.Sprintf("%.0f ms (p50 %.0f)", p99(handsRuns/2), percentile(of(runs[handsRuns/2]).took, .5)), goal,
			fmt.Sprintf("the middle of %d runs (%.0f to %.0f); %s", handsRuns, p99(0), p99(handsRuns-1), how)}
	}
	return []figure{
		line(fmt.Sprintf("hands: %d raised within %v, until the answer, p99", handsRaised, handsWithin), "≤ 1 s, none refused",
			fmt.Sprintf("over three nodes that share two cores with those who ask; %d in line, %d refused", waiting, refused), func(q questions) *answers { return q.raised }),
		line("hands: the host's decisions meanwhile, p99", "≤ 250 ms, none refused", "the same runs", func(q questions) *answers { return q.decided }),
	}, nil
}

func anyQuestions(ctx context.Context, root string) (q questions, err error) {
	m, err := startMesh(ctx, root)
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
	people, err := guests(ctx, m, handsRaised)
	if err != nil {
		return q, err
	}
	path := "/v1/rooms/" + room.ID
	var raised, decided answers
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
				decided.time(func() error {
					return host.call(ctx, "PATCH", path, map[string]string{"title": fmt.Sprint("Question ", i)}, nil)
				})
			})
		}
	})
	for i, g := range people {
		time.Sleep(time.Until(began.Add(handsWithin * time.Duration(i) / handsRaised)))
		all.Go(func() {
			raised.time(func() error { return g.call(ctx, "POST", path+"/requests?brief=true", nil, nil) })
		})
	}
	all.Wait()
	close(over)
	deciding.Wait()
	var now struct{ Queue struct{ Waiting int } }
	if err := host.call(ctx, "GET", path, nil, &now); err != nil {
		return q, err
	}
	return questions{&raised, &decided, now.Queue.Waiting}, nil
}

// guests creates n guests spread over the nodes. Each already has an open connection, as a loaded page does.
func guests(ctx context.Context, m *mesh, n int) ([]*guest, error) {
	all := make([]*guest, n)
	for i := range all {
		all[i] = &guest{url: m.nodes[i%len(m.nodes)].url, http: &http.Client{Transport: &http.Transport{ReadBufferSize: 1 << 10, WriteBufferSize: 1 << 10}}}
	}
	return all, each(all, func(g *guest) error { return g.call(ctx, "POST", "/v1/guests", map[string]string{"name": "Person"}, g) })
}

// each calls do for every guest with limited concurrency, and returns an error if any call fails.
func each(people []*guest, do func(*guest) error) error {
	const atOnce = 32
	var workers sync.WaitGroup
	var failed answers
	for worker := range atOnce {
		workers.Go(func() {
			for i := worker; i < len(people); i += atOnce {
				failed.time(func() error { return do(people[i]) })
			}
		})
	}
	workers.Wait()
	return failed.example
}
