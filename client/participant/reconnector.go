package participant

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"sync"
	"time"

	"rotunda/client/api"
	"rotunda/client/liveness"
	"rotunda/client/rtc"
	"rotunda/node/media/whip"
)

const (
	// noAudioMax is how long a live node may send no audio before the client tries another one. It is long because the
	// room may have lost its home, which the mesh repairs by itself.
	noAudioMax = 5 * time.Second
	// nextSessionMax is the timeout for opening the next session, and also for that session to take over. A node sends
	// the newest packet as soon as a client connects.
	nextSessionMax = 3 * time.Second
	// suspendMax is how long this process may be suspended, as in a closed laptop, before it opens a new session. A
	// node stops sending to a client after 8 s of silence, and ends the session after 30 s.
	suspendMax = 5 * time.Second
	// lostMax is how long a client without a session keeps trying by default.
	lostMax = 30 * time.Second
)

// opened is the outcome of an attempt to open a session.
type opened struct {
	base string
	h    *playback
	err  error
}

// permanent reports whether a retry, at this or another node, would fail in the same way.
func permanent(err error) bool {
	var media *rtc.HTTPError
	var refusal *api.Error
	switch {
	case errors.Is(err, errEnded), errors.Is(err, errRemoved), errors.Is(err, api.ErrPrivate):
		return true
	case errors.As(err, &media):
		return media.Status >= 400 && media.Status < 500
	case errors.As(err, &refusal):
		return refusal.Status >= 400 && refusal.Status < 500
	}
	return false
}

// reason is why a client needs another session.
type reason string

const (
	healthy   reason = ""          // the current session is healthy
	silent    reason = "silent"    // the node sends nothing; if it recovers first, the client stays
	lost      reason = "lost"      // the session has ended, or the node is unreachable or sends no audio
	moved     reason = "moved"     // the node is draining; the route now starts with its replacement
	nearer    reason = "nearer"    // the finder proposes a nearer node; if that fails, the client stays
	elsewhere reason = "elsewhere" // the user now speaks from another device, so the client stops
)

// reconnector keeps a listener connected to a live node. It owns the current session and its replacement, and belongs
// to one goroutine. Connection attempts and health checks run on other goroutines and report through openings and
// checked.
type reconnector struct {
	l        *listener
	cur      *playback
	monitor  *monitor  // watches cur
	next     *playback // the replacement session, which has not taken over from cur yet; nil: none
	done     <-chan struct{}
	reason   reason
	target   string               // the nearer node, while reason is nearer
	line     string               // the full node in whose line the client waits
	bad      map[string]time.Time // nodes that failed since the last switchover, and when to retry them
	opening  bool
	checking bool
	stepped  time.Time // time of the last call to step
	tries    int
	churn    churn
	retryAt  time.Time
	lostAt   time.Time // when the current session ended; zero while it is open
	openings chan opened
	checked  chan bool
	leaving  sync.WaitGroup
}

func newReconnector(l *listener, first *playback) *reconnector {
	first.session = l.sink.AddSession(first.player)
	return &reconnector{
		l: l, cur: first, monitor: newMonitor(first.player), done: first.player.Done(), bad: map[string]time.Time{},
		openings: make(chan opened, 1), checked: make(chan bool, 1),
	}
}

// nextPackets returns the next session's packet channel, or nil if there is no next session.
func (c *reconnector) nextPackets() <-chan rtc.Received {
	if c.next == nil {
		return nil
	}
	return c.next.packets
}

// leave closes a session in the background.
func (c *reconnector) leave(h *playback) { c.leaving.Go(h.close) }

// end closes all sessions and waits for background work.
func (c *reconnector) end() {
	if c.opening {
		if o := <-c.openings; o.h != nil {
			c.leave(o.h)
		}
	}
	if c.checking {
		<-c.checked
	}
	for _, h := range []*playback{c.cur, c.next} {
		if h != nil {
			c.leave(h)
		}
	}
	c.leaving.Wait()
}

// take processes a packet of the current or the next session.
func (c *reconnector) take(h *playback, r rtc.Received) {
	if c.l.sink.Receive(h.session, r) {
		c.switchOver()
		c.l.log.Info("listening", "room", c.l.room, "title", c.cur.title, "node", c.l.nodeName(c.cur))
	}
}

// switchOver makes the next session the current one and closes the old one.
func (c *reconnector) switchOver() {
	c.leave(c.cur)
	c.cur, c.next, c.done = c.next, nil, c.next.player.Done()
	c.monitor = newMonitor(c.cur.player)
	c.l.finder.arrived(c.cur.at.Base, c.reason)
	c.reason, c.tries, c.lostAt, c.bad = healthy, 0, time.Time{}, map[string]time.Time{}
	c.l.route.move([]string{c.cur.at.Base})
	c.l.sessions++
}

// sessionEnded records that the current session has ended.
func (c *reconnector) sessionEnded(now time.Time) {
	c.done, c.lostAt = nil, now
	if delay := c.churn.lost(now); delay > 0 {
		c.retryAt = now.Add(delay)
	}
	c.request(lost)
}

// request records that the client needs another session for the reason why. If a reason is already recorded, it is kept
// until the switchover, except that any new reason replaces the reasons silent and nearer.
func (c *reconnector) request(why reason) {
	if c.reason == healthy || c.reason == silent || c.reason == nearer {
		c.reason = why
	}
}

// moveNearer requests a session at a nearer node, unless the client is already changing nodes.
func (c *reconnector) moveNearer(to api.Edge) {
	if c.reason == healthy && !c.opening && c.next == nil {
		c.l.log.Info("moving to a nearer node", "node", to.Node, "region", to.Region)
		c.reason, c.target, c.l.edges = nearer, originOf(to.URL), append(c.l.edges, to)
	}
}

// stay cancels the search for another node, because the silent node has recovered.
func (c *reconnector) stay() {
	if c.reason != silent {
		return
	}
	c.reason = healthy
	if c.next != nil {
		c.leave(c.next)
		c.next = nil
	}
}

// step runs the periodic checks. It requests another session if the node is silent or sends no audio, and starts a
// connection attempt when one is due.
func (c *reconnector) step(ctx context.Context, now time.Time) error {
	gap := now.Round(0).Sub(c.stepped.Round(0)) // the wall clock keeps running while a machine sleeps
	if gap > suspendMax && !c.stepped.IsZero() {
		c.l.log.Warn("the process was suspended: reconnecting", "seconds", int(gap.Seconds()))
		c.request(lost)
		if !c.lostAt.IsZero() {
			c.lostAt = now // no attempts were made during the suspension
		}
	}
	c.stepped = now
	if !c.lostAt.IsZero() && now.Sub(c.lostAt) > c.l.placement.retryLimit() {
		return fmt.Errorf("%w, and no node accepted a new one within %v", errLost, c.l.placement.retryLimit())
	}
	switch c.monitor.poll(now) {
	case liveness.Silent:
		c.l.log.Warn("the node stopped sending: reconnecting", "node", c.l.nodeName(c.cur))
		c.request(silent)
	case liveness.Back:
		c.stay()
	}
	if now.Sub(c.l.sink.LastReceived(c.cur.since)) > noAudioMax {
		c.request(lost)
	}
	if c.next != nil && now.Sub(c.next.since) > nextSessionMax {
		c.leave(c.next)
		c.failed(c.next.at.Base, now, nil)
		c.next = nil
	}
	if c.reason != healthy && c.next == nil && !c.opening && !now.Before(c.retryAt) {
		c.open(ctx, now)
	}
	return nil
}

// open starts a connection attempt. After a drain notice or a finder's proposal it uses that node; otherwise it looks
// for another node that has the room. The current node is the last resort.
func (c *reconnector) open(ctx context.Context, now time.Time) {
	c.opening = true
	l, base, here := c.l, "", c.cur.at.Base
	why, pinned := c.reason, l.route.pinned
	switch {
	case why == nearer:
		base = c.target
	case c.line != "":
		base = c.line
	case why == moved:
		base = l.route.base()
	}
	nodes := slices.DeleteFunc(l.route.candidates(l.edges), func(n liveness.Node) bool { return n.Base != here && now.Before(c.bad[n.Base]) })
	session := path.Base(c.cur.player.SessionURL())
	again := c.reason == lost || c.tries > 0 // the node may have restarted and forgotten this session
	go func() {
		if base == "" {
			base = findNode(ctx, l.Client, l.room, nodes, here)
		}
		if base == "" && again {
			base = here
		}
		if base == "" {
			c.openings <- opened{err: errNoNode}
			return
		}
		query := sessionQuery(pinned, why, here, base)
		if base == here {
			query.Set(whip.ReplacesParameter, session) // keeps the place on a full node
		}
		h, err := l.open(ctx, attempt{base: base, query: query, within: nextSessionMax})
		c.openings <- opened{base, h, err}
	}()
}

// check starts a health check of the current node, unless one is running or a failover has already begun.
func (c *reconnector) check(ctx context.Context) {
	if c.checking || c.reason != healthy && c.reason != nearer {
		return
	}
	c.checking = true
	at := c.cur.at
	go func() { c.checked <- alive(ctx, at) }()
}

// handleOpened processes the outcome of a connection attempt.
func (c *reconnector) handleOpened(o opened, now time.Time) error {
	line, position := positionIn(o.err)
	if position > 0 && c.line == "" {
		c.l.log.Info("the node is full: waiting in line", "position", position)
	}
	c.opening, c.line = false, line
	switch {
	case position > 0: // the limit for an outage does not apply to waiting
		if c.retryAt = now.Add(withRetryAfter(time.Second, o.err)); !c.lostAt.IsZero() {
			c.lostAt = c.retryAt
		}
		return nil
	case o.err == nil && c.reason == healthy: // the current session has recovered
		c.leave(o.h)
		return nil
	case o.err == nil:
		c.next = o.h
		c.next.session = c.l.sink.AddSession(c.next.player)
		c.l.sink.SetPlanned(c.reason == moved || c.reason == nearer)
		return nil
	case permanent(o.err) && !c.lostAt.IsZero(), c.reason == lost && c.l.placement.givesUp(0):
		return o.err
	}
	c.failed(o.base, now, o.err)
	return nil
}

// failed records a failed attempt and schedules the next: at once if other nodes remain, otherwise after a backoff.
func (c *reconnector) failed(base string, now time.Time, err error) {
	if c.reason == nearer {
		c.l.log.Info("the nearer node cannot serve the room: staying", "node", base, "error", err)
		c.reason = healthy
		return
	}
	c.l.route.failed(base)
	c.tries++
	again := now.Add(backoff(c.tries, err))
	c.bad[base] = again
	c.retryAt = now
	switch {
	case c.reason == moved:
		c.retryAt = again
	case base == "" || base == c.cur.at.Base:
		c.retryAt = now.Add(outageBackoff(now.Sub(c.l.sink.LastReceived(c.cur.since)), err))
	}
}
