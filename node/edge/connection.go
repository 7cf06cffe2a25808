package edge

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/cascade/link"
)

// connection is an uplink to one core node.
type connection struct {
	core   rotunda.Member
	latest atomic.Pointer[rotunda.Member] // a newer record of core, which may have restarted with another URL
	stop   context.CancelCauseFunc

	established chan struct{}   // closed after the first update, or when the connection fails before it
	first       update          // valid once established is closed
	transport   *http.Transport // likewise; nil if the connection failed before the first update
	link        *link.Uplink    // likewise
	updates     chan update     // the updates after the first; closed when the connection ends
	err         error           // why it ended; valid once updates is closed, or established with a nil transport

	activity activity
}

// dial starts a connection to a core node.
func (u *Uplink) dial(ctx context.Context, core rotunda.Member) *connection {
	ctx, stop := context.WithCancelCause(ctx)
	c := &connection{core: core, stop: stop, established: make(chan struct{}), updates: make(chan update)}
	c.activity.wake = make(chan struct{}, 1)
	u.tasks.Go(func() {
		defer stop(nil)
		err := u.carry(ctx, c)
		c.err = cmp.Or(context.Cause(ctx), err)
		if close(c.updates); c.transport == nil {
			close(c.established)
		}
	})
	return c
}

// carry connects to the core node and reads its feed until the connection fails.
func (u *Uplink) carry(ctx context.Context, c *connection) error {
	timeout := time.AfterFunc(connectTimeout, func() { c.stop(context.DeadlineExceeded) })
	defer timeout.Stop()
	uplink, err := u.mesh.DialUplink(ctx, c.core)
	if err != nil {
		return err
	}
	defer uplink.Close()
	transport := &http.Transport{
		DialContext:        func(ctx context.Context, _, _ string) (net.Conn, error) { return uplink.Open(ctx) },
		DisableCompression: true, MaxIdleConnsPerHost: 64, IdleConnTimeout: streamIdleMax / 2,
	}
	defer transport.CloseIdleConnections()
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://core/feed", nil)
	if err != nil {
		return err
	}
	res, err := transport.RoundTrip(q)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		return fmt.Errorf("the feed has the status %d", res.StatusCode)
	}
	feed := json.NewDecoder(res.Body)
	if err := feed.Decode(&c.first); err != nil {
		return err
	}
	timeout.Stop()
	c.transport, c.link = transport, uplink
	close(c.established)
	u.tasks.Go(func() { u.monitor(ctx, c) })
	for {
		var next update
		if err := feed.Decode(&next); err != nil {
			return err
		}
		select {
		case c.updates <- next:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

var errReplaced = errors.New("another core node is better")

// retire closes a connection that has been replaced, after the requests in flight have had time to finish.
func (c *connection) retire() {
	grace := time.AfterFunc(callTimeout, func() { c.stop(errReplaced) })
	defer grace.Stop()
	for range c.updates { // the new core node sends the same
	}
}
