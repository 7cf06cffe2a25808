package edge

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/cascade/link"
	"rotunda/internal/wait"
)

// connection is an uplink to one core node.
type connection struct {
	core   rotunda.Member
	latest atomic.Pointer[rotunda.Member] // a newer record of core, which may have restarted with another URL
	stop   context.CancelCauseFunc

	transport *http.Transport // set before the first update is reported
	link      *link.Uplink    // likewise
}

// event is a report from a connection. If only from is set, the core node responds again.
type event struct {
	from    *connection
	update  *update
	overdue bool  // the core node has stopped responding
	err     error // the connection has ended
}

var (
	errStarting  = errors.New("the node is starting or stopping")
	errFeedEnded = errors.New("the node is stopping, or this edge has fallen behind its updates")
)

// dial starts a connection to a core node, which reports to u.events until running ends.
func (u *Uplink) dial(running context.Context, core rotunda.Member, patience time.Duration) *connection {
	ctx, stop := context.WithCancelCause(running)
	c := &connection{core: core, stop: stop}
	report := func(e event) {
		e.from = c
		select {
		case u.events <- e:
		case <-running.Done():
		}
	}
	u.tasks.Go(func() {
		stop(u.carry(ctx, c, patience, report))
		report(event{err: context.Cause(ctx)})
	})
	return c
}

// carry connects to the core node and reads its feed until the connection fails.
func (u *Uplink) carry(ctx context.Context, c *connection, patience time.Duration, report func(event)) error {
	uplink, err := u.mesh.DialUplink(ctx, c.core, patience)
	if err != nil {
		return err
	}
	defer uplink.Close()
	timeout := time.AfterFunc(2*patience, func() { c.stop(link.ErrBusy) })
	defer timeout.Stop()
	waiting, served := context.WithCancel(ctx)
	defer served()
	u.tasks.Go(func() { // a node that stops may acknowledge the request and never respond
		for wait.Sleep(waiting, probeEvery) && uplink.Ping() == nil {
		}
	})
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
	if errors.Is(err, io.EOF) { // the node closes all streams while its gateway is not running
		return errStarting
	} else if err != nil {
		return err
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		return fmt.Errorf("%w (status %d)", errStarting, res.StatusCode)
	}
	c.transport, c.link = transport, uplink
	for feed := json.NewDecoder(res.Body); ; {
		var next update
		if err := feed.Decode(&next); errors.Is(err, io.EOF) {
			return errFeedEnded
		} else if err != nil {
			return err
		}
		first := timeout.Stop()
		if report(event{update: &next}); first {
			served()
			u.tasks.Go(func() { c.stop(c.probe(ctx, report)) })
		}
	}
}
