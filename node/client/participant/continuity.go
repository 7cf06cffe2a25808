package participant

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"rotunda/node/client/api"
	"rotunda/node/client/rtc"
	"rotunda/node/client/vigil"
)

const (
	// deafMax is how long a live node may send nothing before the client tries another one. The node's program may have lost its home,
	// and the mesh mends that by itself.
	deafMax = 5 * time.Second
	// uselessMax is how long the next session may take to open, and then how long it may bring nothing. A node sends whoever connects
	// the newest packet at once.
	uselessMax = 3 * time.Second
	// stoodMax is how long this process may stand still, as in a closed laptop, before it opens a new session. A node stops sending to a
	// client after 8 s of silence, and ends the session after 30.
	stoodMax = 5 * time.Second
	// lostMax is how long a client without a session keeps trying.
	lostMax = 30 * time.Second
)

// opened is the outcome of an attempt to open a session.
type opened struct {
	base string
	h    *hearing
	err  error
}

// final reports whether another attempt, here or at another node, would fail in the same way.
func final(err error) bool {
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

// want is the reason for another session.
type want string

const (
	content   want = ""          // none: the present session is good
	silent    want = "silent"    // the node sends nothing; if it is heard again first, the client stays
	lost      want = "lost"      // the node is gone, or useless
	moved     want = "moved"     // the node named another one, which is the route's first now
	nearer    want = "nearer"    // the finder proposes a nearer node; if that fails, the client stays
	elsewhere want = "elsewhere" // none: the same person speaks from another device now
)

// continuity keeps a listener at a live node. It owns the session that is heard and the one that is to take its place. It belongs to one
// goroutine. Attempts to open a session or to reach a node run on others and answer through openings and checked.
type continuity struct {
	l        *listener
	cur      *hearing
	sentry   *sentry  // watches cur
	next     *hearing // open, but its packets are not joined to cur's yet; nil: none
	done     <-chan struct{}
	wanted   want
	target   string               // the nearer node, while wanted is nearer
	bad      map[string]time.Time // nodes that failed since a session was heard, and when they may be tried again
	opening  bool
	checking bool
	looked   time.Time // when step was called last
	tries    int
	retryAt  time.Time
	lostAt   time.Time // when the session ended; zero: there is one
	openings chan opened
	checked  chan bool
	leaving  sync.WaitGroup
}

func newContinuity(l *listener, first *hearing) *continuity {
	first.session = l.ear.Follow(first.player)
	return &continuity{
		l: l, cur: first, sentry: watchOver(first.player), done: first.player.Done(), bad: map[string]time.Time{},
		openings: make(chan opened, 1), checked: make(chan bool, 1),
	}
}

// coming returns the channel of the next session's packets; nil if there is none.
func (c *continuity) coming() <-chan rtc.Received {
	if c.next == nil {
		return nil
	}
	return c.next.came
}

// leave ends a session without waiting for the node's answer.
func (c *continuity) leave(h *hearing) { c.leaving.Go(h.close) }

// end ends everything and waits.
func (c *continuity) end() {
	if c.opening {
		if o := <-c.openings; o.h != nil {
			c.leave(o.h)
		}
	}
	if c.checking {
		<-c.checked
	}
	for _, h := range []*hearing{c.cur, c.next} {
		if h != nil {
			c.leave(h)
		}
	}
	c.leaving.Wait()
}

// take takes a packet of the present session or of the next one.
func (c *continuity) take(h *hearing, r rtc.Received) {
	if c.l.ear.Take(h.session, r) {
		c.turn()
		c.l.log.Info("listening", "room", c.l.room, "title", c.cur.title, "node", c.l.served(c.cur))
	}
}

// turn puts the next session in the place of the present one and leaves that.
func (c *continuity) turn() {
	c.leave(c.cur)
	c.cur, c.next, c.done = c.next, nil, c.next.player.Done()
	c.sentry = watchOver(c.cur.player)
	c.l.finder.arrived(c.cur.at.Base, c.wanted)
	c.wanted, c.tries, c.lostAt, c.bad = content, 0, time.Time{}, map[string]time.Time{}
	c.l.route.move([]string{c.cur.at.Base})
	c.l.sessions++
}

// gone notes that the present session has ended.
func (c *continuity) gone(now time.Time) {
	c.done, c.lostAt = nil, now
	c.want(lost)
}

// want asks for another session. A reason stays until that session is heard; only silence and a nearer node give way to a worse one.
func (c *continuity) want(why want) {
	if c.wanted == content || c.wanted == silent || c.wanted == nearer {
		c.wanted = why
	}
}

// approach asks for a session at a nearer node, unless the client is changing nodes already.
func (c *continuity) approach(to api.Edge) {
	if c.wanted == content && !c.opening && c.next == nil {
		c.l.log.Info("moving to a nearer node", "node", to.Node, "region", to.Region)
		c.wanted, c.target, c.l.edges = nearer, originOf(to.URL), append(c.l.edges, to)
	}
}

// stay ends the search for another node, because the silent one is heard again.
func (c *continuity) stay() {
	if c.wanted != silent {
		return
	}
	c.wanted = content
	if c.next != nil {
		c.leave(c.next)
		c.next = nil
	}
}

// step does what is due. It asks for another session if the node is silent or useless, and opens the one that is wanted.
func (c *continuity) step(ctx context.Context, now time.Time) error {
	stood := now.Round(0).Sub(c.looked.Round(0)) // the wall clock goes on while a machine sleeps
	if stood > stoodMax && !c.looked.IsZero() {
		c.l.log.Warn("this machine stood still: connecting anew", "seconds", int(stood.Seconds()))
		c.want(lost)
		if !c.lostAt.IsZero() {
			c.lostAt = now // nothing was tried meanwhile
		}
	}
	c.looked = now
	if !c.lostAt.IsZero() && now.Sub(c.lostAt) > lostMax {
		return errLost
	}
	switch c.sentry.look(now) {
	case vigil.Silent:
		c.l.log.Warn("the node has fallen silent: reconnecting", "node", c.l.served(c.cur))
		c.want(silent)
	case vigil.Back:
		c.stay()
	}
	if now.Sub(c.l.ear.Heard(c.cur.since)) > deafMax {
		c.want(lost)
	}
	if c.next != nil && now.Sub(c.next.since) > uselessMax {
		c.leave(c.next)
		c.failed(c.next.at.Base, now, nil)
		c.next = nil
	}
	if c.wanted != content && c.next == nil && !c.opening && !now.Before(c.retryAt) {
		c.open(ctx, now)
	}
	return nil
}

// open opens a session: at the route's node if the present one named it, else at another node that has the room. The present node is the
// last resort.
func (c *continuity) open(ctx context.Context, now time.Time) {
	c.opening = true
	l, base, here := c.l, "", c.cur.at.Base
	why, pinned := c.wanted, l.route.pinned
	switch why {
	case moved:
		base = l.route.base()
	case nearer:
		base = c.target
	}
	nodes := slices.DeleteFunc(l.route.candidates(l.edges), func(n vigil.Node) bool { return n.Base != here && now.Before(c.bad[n.Base]) })
	again := c.wanted == lost || c.tries > 0 // the node may have restarted and forgotten this session
	go func() {
		if base == "" {
			base = another(ctx, l.Client, l.room, nodes, here)
		}
		if base == "" && again {
			base = here
		}
		if base == "" {
			c.openings <- opened{err: errNobody}
			return
		}
		h, err := l.open(ctx, base, sessionQuery(pinned, why, here, base), uselessMax)
		c.openings <- opened{base, h, err}
	}()
}

// check asks the node whether it lives, unless a check is under way.
func (c *continuity) check(ctx context.Context) {
	if c.checking || c.wanted != content && c.wanted != nearer {
		return
	}
	c.checking = true
	at := c.cur.at
	go func() { c.checked <- alive(ctx, at) }()
}

// answered takes the outcome of an attempt to open a session.
func (c *continuity) answered(o opened, now time.Time) error {
	c.opening = false
	switch {
	case o.err == nil && c.wanted == content: // the old one is good again
		c.leave(o.h)
		return nil
	case o.err == nil:
		c.next = o.h
		c.next.session = c.l.ear.Follow(c.next.player)
		return nil
	case final(o.err) && !c.lostAt.IsZero(), c.l.route.pinned && c.wanted == lost:
		return o.err
	}
	c.failed(o.base, now, o.err)
	return nil
}

// failed notes that a node was of no use, and says when to try again: at once if there are other nodes, else after a pause.
func (c *continuity) failed(base string, now time.Time, err error) {
	if c.wanted == nearer {
		c.l.log.Info("the nearer node cannot serve the room: staying", "node", base, "error", err)
		c.wanted = content
		return
	}
	c.l.route.failed(base)
	c.tries++
	again := now.Add(pause(c.tries, err))
	c.bad[base] = again
	c.retryAt = now
	switch {
	case c.wanted == moved:
		c.retryAt = again
	case base == "" || base == c.cur.at.Base:
		c.retryAt = now.Add(pauseAway(now.Sub(c.l.ear.Heard(c.cur.since)), err))
	}
}
