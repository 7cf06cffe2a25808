// Package participant puts one person into a room from a terminal: they speak or they listen. If their node dies, falls silent or is being
// emptied, they go on at another one.
//
// A client starts at the node that its link names, searches for the nearest one in the background, and moves there.
//
// A change of nodes opens the new session before it leaves the old one, so it loses nothing while both nodes live. The package decides
// when to change by package vigil, as the web page does. Speak and Listen may run concurrently.
package participant

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/client/api"
	"rotunda/node/client/hear"
)

// ListenOptions say who listens where, and what becomes of the sound.
type ListenOptions struct {
	At       api.Place // a room
	Name     string    // of a guest, if At has no token
	Ear      hear.Options
	Duration time.Duration // 0: until ctx or the room ends
	Rewind   time.Duration // begin the file with the room's last seconds, at most 60; needs a file
	Log      *slog.Logger
	Placement
}

// Listen hears a room and sums up. The summary is nil if nothing was heard because the listener did not get in. The error for a file that
// must not be overwritten is hear.ErrExists, for a bad token an api.TokenError.
func Listen(ctx context.Context, o ListenOptions) (heard *hear.Summary, err error) {
	e, err := hear.New(o.Ear)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, e.Close()) }()
	c, err := api.Enter(ctx, o.At, o.Name)
	if err != nil {
		return nil, err
	}
	l := &listener{Client: c, room: o.At.Room, rewind: o.Rewind, log: o.Log, ear: e}
	asked := time.Now()
	node, err := l.listen(ctx, o.Duration, o.Placement)
	s := e.Finish(asked)
	if err != nil && s.Join == nil {
		return nil, unlessAsked(ctx, err)
	}
	s.Node, s.Sessions = node, l.sessions
	return &s, err
}

// listener is a person listening to a room.
type listener struct {
	*api.Client
	room   rotunda.RoomID
	rewind time.Duration // how far back the file begins
	log    *slog.Logger
	ear    *hear.Ear

	news     news
	route    route
	finder   *finder
	edges    []api.Edge                // the nodes that serve the room
	removal  atomic.Pointer[time.Time] // when a host last removed the listener before they came; zero: never. The first open sets it
	pass     string                    // into the locked room; owned by open, which runs once at a time
	sessions int
}

// errLost says that the audio ended although nobody asked for that.
var errLost = errors.New("the media connection was lost")

// receivedMax is how many packets may wait between the network and the file: two seconds. If the disk is slower, packets are dropped and
// count as missing.
const receivedMax = 100

// listen hears the room until ctx, the duration or the room ends. It returns the last node that served.
func (l *listener) listen(ctx context.Context, duration time.Duration, p Placement) (node string, err error) {
	l.news, l.sessions = newNews(), 1
	first, err := l.open(ctx, l.Base, sessionQuery(p.Pin, content, "", l.Base), connectTime)
	if err != nil {
		return "", err
	}
	l.route = route{bases: []string{first.at.Base}, pinned: p.Pin}
	l.finder = newFinder(l.Client, l.room, p, first.at.Base)
	defer l.finder.start(ctx)()
	if edges, err := first.at.Edges(ctx, l.room); err == nil { // without an answer there is one node
		l.edges = edges
		l.route.learn(basesOf(edges))
	}
	l.log.Info("listening", "room", l.room, "title", first.title, "node", l.served(first))
	if l.rewind > 0 { // new packets wait meanwhile
		if err := rewind(ctx, first.at, l.room, l.rewind, l.ear); err != nil {
			l.log.Warn("the last seconds cannot be heard again", "error", err)
		}
	}
	c := newContinuity(l, first)
	err = l.hear(ctx, c, duration)
	node = l.served(c.cur)
	c.end()
	return node, err
}

// hear takes the packets of one session after another. It owns the ear and the sessions while it runs.
func (l *listener) hear(ctx context.Context, c *continuity, duration time.Duration) error {
	var over <-chan time.Time
	if duration > 0 {
		t := time.NewTimer(duration)
		defer t.Stop()
		over = t.C
	}
	look := time.NewTicker(lookEvery)
	defer look.Stop()
	defer l.ear.Clear()
	var v room.View
	for {
		select {
		case r := <-c.cur.came:
			c.take(c.cur, r)
		case r := <-c.coming():
			c.take(c.next, r)
		case v = <-l.news.views:
			if l.removed(v) {
				return errRemoved
			}
		case bases := <-l.news.moves:
			if l.route.move(bases) {
				l.log.Info("the node is being emptied: going on at another", "node", l.route.base())
				c.want(moved)
			}
		case to := <-l.finder.nearer:
			c.approach(to)
		case base := <-l.news.lost:
			if base == c.cur.at.Base {
				c.check(ctx)
			}
		case alive := <-c.checked:
			if c.checking = false; !alive {
				l.log.Warn("the node does not answer: reconnecting", "node", l.served(c.cur))
				c.want(lost)
			}
		case o := <-c.openings:
			if err := c.answered(o, time.Now()); err != nil {
				return l.whyDone(err)
			}
		case <-c.done:
			c.gone(time.Now())
		case l.edges = <-l.news.edges:
			l.route.learn(basesOf(l.edges))
		case <-over:
			return nil
		case <-ctx.Done():
			return nil
		case now := <-look.C:
			l.ear.Show(v)
			if err := c.step(ctx, now); err != nil {
				return err
			}
		}
	}
}

// whyDone returns the error that a refused session ends with: none if the room has ended.
func (l *listener) whyDone(err error) error {
	switch {
	case errors.Is(err, errEnded):
		l.log.Info("the room has ended")
		return nil
	case errors.Is(err, errRemoved):
		return err
	case errors.Is(err, api.ErrPrivate):
		return errors.New("you no longer have access to this private room: ask the host for a new invitation link")
	}
	return fmt.Errorf("%w: %w", errLost, err)
}

// served returns the id of a session's node, or its address if the mesh has not named it.
func (l *listener) served(h *hearing) string {
	for _, e := range l.edges {
		if originOf(e.URL) == h.at.Base {
			return e.Node
		}
	}
	return h.at.Base
}
