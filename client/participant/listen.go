// Package participant joins a room from the command line, as a speaker or a listener. If the node fails, stops sending
// or is drained, the client continues at another node.
//
// A client starts at the node that its link names, searches for the nearest one in the background, and moves there.
//
// When it changes nodes, a client opens the new session before it closes the old one, so no audio is lost while both
// nodes are up. Like the web client, it detects failures with the rules of package liveness. Speak and Listen may run
// concurrently.
package participant

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/client/sink"
	"rotunda/control/room"
)

// ListenOptions configure Listen.
type ListenOptions struct {
	At       api.Target // must name a room
	Name     string     // guest name, used if At has no token
	Language string     // the interpretation channel; empty: the original audio
	Sink     sink.Options
	Duration time.Duration // 0: until ctx or the room ends
	Rewind   time.Duration // start the file with this much earlier audio, at most 60 s; requires a file
	Log      *slog.Logger
	Placement
}

// ErrNoAudio means that the listener joined the room but received no audio. Even a room in which no one speaks
// sends a few packets per second, but a user with a microphone session receives only the other speakers.
var ErrNoAudio = errors.New("no audio arrived: the room may not have started, you may be its only speaker, or its audio does not reach this node")

// Listen receives a room's audio and returns a summary. The summary is nil if the listener failed before receiving any
// audio. Listen returns [sink.ErrExists] if the file must not be overwritten, an [api.TokenError] for a malformed
// token, and a summary with [ErrNoAudio] if nothing arrived.
func Listen(ctx context.Context, o ListenOptions) (summary *sink.Summary, err error) {
	e, err := sink.New(o.Sink)
	if err != nil {
		return nil, err
	}
	defer func() {
		err = errors.Join(err, e.Drain(ctx), e.Close())
		if summary != nil {
			summary.Dropped = e.Dropped()
		}
	}()
	c, err := api.SignIn(ctx, o.At, o.Name)
	if api.HasStatus(err, http.StatusServiceUnavailable) && !o.At.Room.Private() {
		o.Log.Warn("the node cannot create a guest now: listening anonymously", "error", err)
		c, err = api.Connect(o.At), nil
	}
	if err != nil {
		return nil, err
	}
	l := &listener{Client: c, room: o.At.Room, language: o.Language, rewind: o.Rewind, log: o.Log, sink: e}
	requested := time.Now()
	node, err := l.listen(ctx, o.Duration, o.Placement)
	s := e.Finish(requested, l.stopped)
	if err != nil && s.Join == nil {
		return nil, unlessCanceled(ctx, err)
	}
	if e.Empty() {
		err = ErrNoAudio
	}
	s.Node, s.Sessions = node, l.sessions
	return &s, err
}

// listener is the state of one call to Listen.
type listener struct {
	*api.Client
	room     rotunda.RoomID
	language string
	rewind   time.Duration // how far back the file begins
	log      *slog.Logger
	sink     *sink.Sink

	placement Placement
	updates   updates
	route     route
	finder    *finder
	edges     []api.Edge                // the nodes that serve the room
	removal   atomic.Pointer[time.Time] // time of the user's last removal before this join, or zero; set when the first session opens
	pass      string                    // token that readmits the user to a locked room; owned by open, which never runs concurrently
	opened    bool                      // a session has been opened; owned by open
	sessions  int
	stopped   time.Time // when listening ended
}

// errLost means that the media connection ended unexpectedly.
var errLost = errors.New("the media connection was lost")

// receivedMax is how many packets may be queued between the network and the file, during a burst, a rewind or a slow
// write. Further packets are dropped and count as missing.
const receivedMax = int(sink.BacklogMax / rotunda.FrameDuration)

// listen receives the room's audio until ctx, the duration or the room ends. It returns the last node used.
func (l *listener) listen(ctx context.Context, duration time.Duration, p Placement) (node string, err error) {
	l.placement, l.updates, l.sessions = p, newUpdates(), 1
	listing, stopListing := context.WithCancel(ctx)
	var listed sync.WaitGroup
	defer listed.Wait()
	defer stopListing()
	listed.Go(func() { l.edges, _ = l.Edges(listing, l.room) }) // on error, only this node is known
	waits, entered := appear(ctx, l.Client, l.room)
	first, err := openFirst(ctx, l.Client, l.room, p.Pin, l.log, func(a attempt) (*playback, error) { return openInTurn(ctx, l.log, a, l.open, waits) })
	entered()
	if err != nil {
		return "", err
	}
	l.route = route{bases: []string{first.at.Base}, pinned: p.Pin}
	l.finder = newFinder(l.Client, l.room, p, first.at.Base)
	defer l.finder.start(ctx)()
	if first.at.Base != l.Base {
		stopListing()
	}
	if listed.Wait(); first.at.Base != l.Base || l.edges == nil {
		l.edges, _ = first.at.Edges(ctx, l.room)
	}
	l.route.learn(basesOf(l.edges))
	l.log.Info("listening", "room", l.room, "title", first.title, "node", l.nodeName(first))
	if l.rewind > 0 { // live packets are queued meanwhile
		if err := rewind(ctx, first.at, l.room, l.language, l.rewind, l.sink); err != nil {
			l.log.Warn("cannot fetch the audio for --rewind", "error", err)
		}
	}
	c := newReconnector(l, first)
	err = l.receive(ctx, c, duration)
	l.stopped = time.Now()
	last := c.cur
	for range len(last.packets) {
		c.take(last, <-last.packets)
	}
	node = l.nodeName(c.cur)
	c.end()
	return node, err
}

// receive is the listener's event loop. It owns the sink and the sessions while it runs.
func (l *listener) receive(ctx context.Context, c *reconnector, duration time.Duration) error {
	var over <-chan time.Time
	if duration > 0 {
		t := time.NewTimer(duration)
		defer t.Stop()
		over = t.C
	}
	look := time.NewTicker(checkEvery)
	defer look.Stop()
	defer l.sink.Clear()
	l.sink.Advance(time.Now())
	var v room.View
	for {
		select {
		case r := <-c.cur.packets:
			c.take(c.cur, r)
		case r := <-c.nextPackets():
			c.take(c.next, r)
		case v = <-l.updates.views:
			if l.removed(v) {
				return errRemoved
			}
		case bases := <-l.updates.moves:
			if l.route.move(bases) {
				l.log.Info("the node is draining: moving to another node", "node", l.route.base())
				c.request(moved)
			}
		case to := <-l.finder.nearer:
			c.moveNearer(to)
		case base := <-l.updates.lost:
			if base == c.cur.at.Base {
				c.check(ctx)
			}
		case alive := <-c.checked:
			if c.checking = false; !alive {
				l.log.Warn("the node does not answer: reconnecting", "node", l.nodeName(c.cur))
				c.request(lost)
			}
		case o := <-c.openings:
			if err := c.handleOpened(o, time.Now()); err != nil {
				return l.exitError(err)
			}
		case <-c.done:
			c.sessionEnded(time.Now())
		case l.edges = <-l.updates.edges:
			l.route.learn(basesOf(l.edges))
		case <-over:
			return nil
		case <-ctx.Done():
			return nil
		case now := <-look.C:
			l.sink.Show(v)
			if len(c.cur.packets) == 0 { // queued packets advance the sink themselves, at their arrival times
				l.sink.Advance(now)
			}
			if err := c.step(ctx, now); err != nil {
				return err
			}
		}
	}
}

// exitError converts the error of a refused session to the result of Listen. It returns nil if the room has ended.
func (l *listener) exitError(err error) error {
	switch {
	case errors.Is(err, errEnded):
		l.log.Info("the room has ended")
		return nil
	case errors.Is(err, errRemoved):
		return err
	case errors.Is(err, api.ErrPrivate):
		return errors.New("you no longer have access to this private room: ask the host for a new invitation link")
	case permanent(err): // a ban, for example
		return fmt.Errorf("cannot continue listening: %w", err)
	}
	return fmt.Errorf("%w: %w", errLost, err)
}

// nodeName returns the ID of a session's node, or its URL if the ID is unknown.
func (l *listener) nodeName(h *playback) string {
	for _, e := range l.edges {
		if originOf(e.URL) == h.at.Base {
			return e.Node
		}
	}
	return h.at.Base
}
