package webhook

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rotunda/control/delivery"
	"rotunda/control/eventlog"
	"rotunda/control/people"
	"rotunda/internal/dependency"
	"rotunda/internal/roomlink"
	"rotunda/internal/wait"
	"rotunda/node/feature/webhook/announce"
	"rotunda/node/feature/webhook/queue"
)

const (
	// scanEvery is how often a node looks for announcements that are due.
	scanEvery = time.Second
	// attemptsMax is the maximum number of endpoints that a node calls concurrently.
	attemptsMax = 256
	// statusEvery is how often a node reads the state of an idle endpoint in its configuration.
	statusEvery = 10 * time.Second
)

// announcer sends announcements to the endpoints that have a format.
//
// Users may have many endpoints, so these have no cursor into the rooms' logs. Every node derives the announcements that are due from
// the room directory instead. A node claims the endpoint's row before a request, and records the result there. If it dies in between,
// another node repeats the request with the same idempotency key.
type announcer struct {
	cfg    Config
	table  eventlog.Table
	people *people.Store
	links  func() roomlink.Base
	client *http.Client   // for the endpoints of users; it connects only to public addresses
	peers  delivery.Peers // set by run

	configured atomic.Pointer[[]*target]
	statuses   sync.Map // the latest known connection of each configured endpoint, by key
}

func newAnnouncer(cfg Config, users *people.Store, links func() roomlink.Base) *announcer {
	n := &announcer{cfg: cfg, table: cfg.Log.Table(AnnouncementTable), people: users, links: links, client: cfg.newTarget("", Target{}, false).client}
	n.configured.Store(new([]*target))
	return n
}

// task is this node's work for one row. Its fields belong to its attempt while running is set.
type task struct {
	running    atomic.Bool
	configured *target         // nil for a user's endpoint
	settled    map[string]bool // the announcements that the endpoint has received or does not want
	triedAt    time.Time
}

// next returns the first of the due announcements that the endpoint c has yet to receive, or the zero value. It updates settled.
func (t *task) next(c connection, due []announce.Announcement) (first announce.Announcement) {
	settled := map[string]bool{}
	for _, a := range slices.Backward(due) {
		if t.settled[a.ID()] || !c.wants(a) {
			settled[a.ID()] = true
		} else {
			first = a
		}
	}
	t.settled = settled
	return first
}

// run sends announcements until ctx ends.
func (n *announcer) run(ctx context.Context) {
	defer n.client.CloseIdleConnections()
	n.peers = delivery.Peers{Self: n.cfg.Node, Members: n.cfg.Members, Now: n.cfg.Now, Started: n.cfg.Now()}
	if !wait.Receive(ctx, n.people.Ready()) {
		return
	}
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { n.sweep(ctx) })
	tasks, slots := map[string]*task{}, make(chan struct{}, attemptsMax)
	for wait.Sleep(ctx, scanEvery) {
		now := n.cfg.Now()
		due, configured := n.due(now)
		maps.DeleteFunc(tasks, func(key string, t *task) bool { _, needed := due[key]; return !needed && !t.running.Load() })
		for key, announcements := range due {
			if tasks[key] == nil {
				tasks[key] = &task{}
			}
			t := tasks[key]
			if t.running.Load() || len(slots) == attemptsMax {
				continue
			}
			t.configured = configured[key]
			pending := slices.ContainsFunc(announcements, func(a announce.Announcement) bool { return !t.settled[a.ID()] })
			if !pending && (t.configured == nil || now.Sub(t.triedAt) < statusEvery) {
				continue
			}
			slots <- struct{}{}
			t.triedAt = now
			t.running.Store(true)
			running.Go(func() {
				defer func() { t.running.Store(false); <-slots }()
				if err := n.attempt(ctx, key, t, announcements); err != nil && !errors.Is(err, errNoChange) && ctx.Err() == nil && n.cfg.Rooms.Available() {
					n.cfg.Logger.Warn("webhook: failed to read or save the state of an announcement; will retry", "error", err)
				}
			})
		}
	}
}

// due returns the announcements that this node should try and its configured endpoints, both by row. A user's endpoints are left to the
// node that maintains the room. The configured ones are not, because that node's configuration may lack them.
func (n *announcer) due(now time.Time) (due map[string][]announce.Announcement, configured map[string]*target) {
	due, configured = map[string][]announce.Announcement{}, map[string]*target{}
	var all []announce.Announcement
	rooms := n.cfg.Rooms.Directory.List("")
	for _, e := range rooms.Entries() {
		if a, ok := announce.Due(&e.Summary, now); ok && !n.people.Banned(e.Host) {
			all = append(all, a)
		}
	}
	slices.SortFunc(all, func(a, b announce.Announcement) int { return a.At.Compare(b.At) })
	for _, a := range all {
		if n.cfg.Rooms.Maintains(a.Room.ID) {
			for _, format := range announce.Formats {
				due[userKey(a.Owner, format)] = append(due[userKey(a.Owner, format)], a)
			}
		}
	}
	for _, t := range *n.configured.Load() {
		due[t.rowKey()], configured[t.rowKey()] = all, t
	}
	return due, configured
}

// attempt sends the oldest announcement that an endpoint has yet to receive, if this node can claim the endpoint.
func (n *announcer) attempt(ctx context.Context, key string, t *task, due []announce.Announcement) error {
	var a announce.Announcement
	c, err := n.update(ctx, key, func(c *connection) error {
		view := *c
		if t.configured != nil {
			n.statuses.Store(key, *c)
			view.Endpoint = t.configured.Announce
		}
		if a = t.next(view, due); a.Room == nil || !c.Claim(n.cfg.Now(), n.cfg.Node, n.peers.Up) {
			return errNoChange
		}
		return n.confirm(ctx, t, &a)
	})
	if err != nil {
		return err
	}
	response, cause := n.post(ctx, t.configured, c, a, roomlink.Room(n.links().Of(a.Room.Origin), a.Room.ID))
	if cause != nil && ctx.Err() != nil {
		return cause // the claim ends with this node
	}
	for { // without the record, a node would send the message again
		err = n.record(context.WithoutCancel(ctx), key, t.configured, c, a, response, cause)
		if err == nil || n.cfg.Now().Sub(a.At) >= announce.Window || !wait.Sleep(ctx, scanEvery) {
			return err
		}
	}
}

// confirm updates a from the room's log, because the directory may not show yet that the room has ended or is no longer public. It
// returns errNoChange if a is no longer due.
func (n *announcer) confirm(ctx context.Context, t *task, a *announce.Announcement) error {
	s, err := n.cfg.Rooms.Sync(ctx, a.Room.ID)
	if err != nil {
		return err
	}
	current, due := announce.Due(new(s.Summary()), n.cfg.Now())
	if !due || current.Kind != a.Kind || current.Owner != a.Owner {
		return errNoChange
	}
	if t.configured == nil && current.Inherited(s) {
		t.settled[a.ID()] = true
		return errNoChange
	}
	*a = current
	return nil
}

// post makes one request to the configured endpoint to, or to the user's endpoint c if to is nil. The error contains the URL.
func (n *announcer) post(ctx context.Context, to *target, c connection, a announce.Announcement, link string) (queue.Response, error) {
	if to == nil {
		to = &target{URL: c.URL, Announce: c.Endpoint, client: n.client}
	}
	header, body := to.Announce.Request(a, link)
	return to.post(ctx, n.cfg.Now(), message{header: header, body: body})
}

// record saves the result of a request to the endpoint that the row had in the state before. Only the failures of configured endpoints
// are reported to the operator.
func (n *announcer) record(
	ctx context.Context, key string, to *target, before connection, a announce.Announcement, response queue.Response, cause error,
) error {
	c, err := n.update(ctx, key, func(c *connection) error {
		if !c.Since.Equal(before.Since) {
			return errNoChange // the user has removed or replaced the endpoint
		}
		c.Record(n.cfg.Now().UTC(), rand.Float64(), n.cfg.Node, a, response)
		if c.Reason = ""; c.Failure != "" && to != nil {
			c.Reason = explain(response, cause)
		}
		return nil
	})
	if errors.Is(err, errNoChange) {
		return nil
	}
	if err == nil && to != nil {
		n.statuses.Store(key, c)
		n.cfg.Dependencies.Record(dependency.Webhook, to.name(), fault(response, cause))
		if c.Failures == 1 {
			n.cfg.Logger.Warn("webhook: announcement failed", "endpoint", to.id, "reason", c.Reason)
		}
	}
	return err
}
