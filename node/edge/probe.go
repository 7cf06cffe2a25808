package edge

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"time"

	"rotunda/internal/wait"
)

const (
	// An edge sends a request every probeEvery, and replaces the uplink if the response takes longer than probeTimeout.
	probeEvery, probeTimeout = 5 * time.Second, 4 * time.Second
	// probeSize makes the request and the response fill a packet each, because a path may drop only large ones.
	probeSize = 1200
)

var errStalled = errors.New("the uplink passes keepalives but no requests")

// probe returns when the core node stops answering requests, or when ctx ends.
func (c *connection) probe(ctx context.Context) error {
	for wait.Sleep(ctx, probeEvery) {
		if errors.Is(c.echo(ctx), context.DeadlineExceeded) { // the feed reports the other failures
			return errStalled
		}
	}
	return ctx.Err()
}

// echo makes one request. Any status counts as an answer, because older core nodes lack the route.
func (c *connection) echo(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://core/echo?"+strings.Repeat("x", probeSize), nil)
	if err != nil {
		return err
	}
	res, err := c.transport.RoundTrip(q)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	_, err = io.Copy(io.Discard, res.Body)
	return err
}

func serveEcho(w http.ResponseWriter, _ *http.Request) {
	_, _ = w.Write(make([]byte, probeSize)) // the edge detects a failure
}
