package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda/client/bench"
)

const (
	coreRuns, coreRequests = 3, 1000
	// prefetchMax is how long a page gets after its first audio to fetch the rest of its files.
	prefetchMax = 15 * time.Second
)

// coreNode measures the CPU time that arriving listeners cost a core node whose edge serves their audio.
func coreNode(ctx context.Context, root string) (figures []figure, err error) {
	keepTo(loadCore)
	defer keepTo("0-" + strconv.Itoa(runtime.NumCPU()-1))
	m, err := startMeshOn(ctx, root, serverCore, "--regions", "eu-west", "--edges", "eu-west")
	if err != nil {
		return nil, err
	}
	defer m.stop()
	core := m.nodes[0]
	room, stop, err := talk(ctx, core.url, 1)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, stop()) }()
	files, err := filesOfPage(ctx, core.url, room)
	if err = errors.Join(err, referListeners(m)); err != nil {
		return nil, err
	}
	users := make(chan *guest, coreRequests/10) // they take turns, because each user's requests are limited
	for range cap(users) {
		g, err := newGuest(ctx, core.url, "Bob")
		if err != nil {
			return nil, err
		}
		users <- g
	}
	var sent atomic.Int64
	for _, kind := range []struct {
		name string
		run  func() error
	}{
		{"page loads", func() error {
			return onNewConnections(func(c *http.Client) error { return fetchAll(ctx, c, core.url, files, &sent) })
		}},
		{"new guests", func() error {
			return onNewConnections(func(c *http.Client) error {
				return (&guest{url: core.url, http: c}).call(ctx, "POST", "/v1/guests", map[string]string{"name": "Bob"}, nil)
			})
		}},
		{"room tokens", func() error {
			return onNewConnections(func(c *http.Client) error {
				g := <-users
				users <- g
				return (&guest{url: core.url, http: c, Token: g.Token}).call(ctx, "POST", "/v1/room-tokens", map[string]string{"room": room, "scope": "media"}, nil)
			})
		}},
		{"referred listeners", func() error {
			r, err := load(ctx, loadMax, root, core, room, "--listeners", strconv.Itoa(coreRequests), "--raw=false", "--hands", "0", "--churn", "0", "--duration", "1s")
			if err == nil && r.Nodes[m.nodes[1].url] < coreRequests-1 {
				err = fmt.Errorf("the edge served too few listeners: %+v", r)
			}
			return err
		}},
	} {
		each, err := cpuOfEach(core, kind.run)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", kind.name, err)
		}
		figures = append(figures, figure{"core node: " + kind.name, fmt.Sprintf("%.0f (%.1f ms of CPU each)", 1000/each, each), "–",
			fmt.Sprintf("each second on one core; median of %d runs of %d", coreRuns, coreRequests)})
	}
	return append(figures, figure{"core node: traffic of a page load", fmt.Sprintf("%d kB in %d files", sent.Load()/coreRuns/coreRequests/1000, len(files)), "–",
		"compressed bodies, with the parts that load after the first audio"}), nil
}

// referListeners leaves the first node one place, so that it refers further listeners to the others.
func referListeners(m *mesh) error {
	f, err := os.OpenFile(filepath.Join(m.dir, "eu-west-1", "node.yaml"), os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteString("limits: {listeners: 1}\n")
	return errors.Join(err, f.Close(), syscall.Kill(m.nodes[0].pid, syscall.SIGHUP))
}

// filesOfPage returns the paths outside the API that Chromium fetches when it listens to a room with an empty cache.
func filesOfPage(ctx context.Context, node, room string) (files []string, err error) {
	target, err := url.Parse(node)
	if err != nil {
		return nil, err
	}
	var mu sync.Mutex // guards files until the proxy is closed
	proxy := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		mu.Lock()
		defer mu.Unlock()
		if r.SetURL(target); !strings.HasPrefix(r.In.URL.Path, "/v1/") {
			files = append(files, r.In.URL.Path)
		}
	}})
	_, _, err = visit(ctx, proxy.URL, room, false, prefetchMax)
	proxy.Close()
	return files, err
}

// fetchAll fetches files as a browser does, and adds their compressed sizes to sent.
func fetchAll(ctx context.Context, c *http.Client, node string, files []string, sent *atomic.Int64) error {
	for _, file := range files {
		q, err := http.NewRequestWithContext(ctx, "GET", node+file, nil)
		if err != nil {
			return err
		}
		q.Header.Set("Accept-Encoding", "gzip")
		a, err := c.Do(q)
		if err != nil {
			return err
		}
		n, err := io.Copy(io.Discard, a.Body)
		if err = errors.Join(err, a.Body.Close()); err != nil || a.StatusCode != http.StatusOK {
			return errors.Join(err, fmt.Errorf("GET %s: %s", file, a.Status))
		}
		sent.Add(n)
	}
	return nil
}

// onNewConnections calls request coreRequests times, each with a TLS connection of its own.
func onNewConnections(request func(*http.Client) error) error {
	var g errgroup.Group
	g.SetLimit(32)
	for range coreRequests {
		g.Go(func() error {
			c := &http.Client{Transport: &http.Transport{ForceAttemptHTTP2: true}}
			defer c.CloseIdleConnections()
			return request(c)
		})
	}
	return g.Wait()
}

// cpuOfEach returns the median of a node's CPU time for each of the coreRequests of a run, in milliseconds.
func cpuOfEach(n node, run func() error) (float64, error) {
	var used []time.Duration
	for range coreRuns {
		before, err1 := bench.UsageOf(n.pid)
		err2 := run()
		after, err3 := bench.UsageOf(n.pid)
		if err := errors.Join(err1, err2, err3); err != nil {
			return 0, err
		}
		used = append(used, after.CPU-before.CPU)
	}
	slices.Sort(used)
	return used[coreRuns/2].Seconds() * 1000 / coreRequests, nil
}
