package edge

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"rotunda/internal/wait"
)

const (
	// A busy edge sends a request every probeEvery, and replaces the uplink if the response takes longer than probeTimeout.
	probeEvery, probeTimeout = 5 * time.Second, 4 * time.Second
	// checkTimeout, plus three round trips, replaces probeTimeout when a client waits for the check of an idle uplink.
	checkTimeout = 500 * time.Millisecond
	// probeSize makes the request and the response fill a packet each, because a path may drop only large ones.
	probeSize = 1200
)

var errStalled = errors.New("the uplink passes keepalives but no requests")

// monitor stops c if it fails while the edge is busy. It sends nothing while the edge is idle. It returns when ctx ends.
func (u *Uplink) monitor(ctx context.Context, c *connection) {
	defer c.activity.close()
	for {
		select {
		case <-c.activity.wake:
		case <-ctx.Done():
			return
		}
		if c.activity.checking() {
			if err := c.echo(ctx, checkTimeout+3*c.link.RoundTrip()); err != nil {
				if current := u.current.Load(); current == c || current == nil { // otherwise the edge has already moved
					u.idleFailedAt.Store(new(time.Now()))
				}
				c.stop(fmt.Errorf("check the idle uplink: %w", err))
				return
			}
			c.activity.endCheck()
		}
		if err := u.probeWhileBusy(ctx, c); err != nil {
			c.stop(err)
			return
		}
	}
}

// probeWhileBusy returns nil when the edge has become idle, and an error when the core node stops answering requests.
func (u *Uplink) probeWhileBusy(ctx context.Context, c *connection) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	u.tasks.Go(func() {
		if err := c.link.Watch(ctx); err != nil {
			c.stop(err)
		}
	})
	for wait.Sleep(ctx, probeEvery) {
		if !u.log.hasRooms() && c.activity.rest(u.requested) {
			return nil
		}
		if errors.Is(c.echo(ctx, probeTimeout), context.DeadlineExceeded) { // the feed reports the other failures
			return errStalled
		}
	}
	return ctx.Err()
}

// echo makes one request. Any status counts as an answer, because older core nodes lack the route.
func (c *connection) echo(ctx context.Context, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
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
