package participant

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"rotunda/node/client/api"
	"rotunda/node/client/liveness"
	"rotunda/node/client/rtc"
	"rotunda/node/client/source"
	"rotunda/node/media/whip"
)

const (
	// besideMax is how long a speaker sends into two sessions while one takes the other's place. The old node ends its session when the new
	// one is heard. The new node ends its own if the room's log does not take it.
	besideMax = 4 * time.Second
	// strayMax is how long an attempt that the speaker gave up can still end their session. The room's log has 3 s to take it, and the
	// session that it replaces goes on for up to 3 s.
	strayMax = 10 * time.Second
)

// errNotTaken says that the room's log did not take a session that was open.
var errNotTaken = errors.New("the microphone was not taken")

// errElsewhere says that the same person speaks from another device now.
var errElsewhere = errors.New("you speak from another device now; start this again to speak from here")

// mouth is a say.Microphone that keeps a speaker's session at a live node. During a change it sends every packet into both sessions, so that
// nothing is missing. It keeps no speech: what is said while there is no session is lost.
type mouth struct {
	p       *speaker
	news    news
	finder  *finder
	target  api.Edge   // the nearer node that the finder proposed; owned by keep
	route   route      // owned by keep
	edges   []api.Edge // owned by keep
	strayed time.Time  // when an attempt was last given up that the room's log may have taken; owned by keep
	leaving sync.WaitGroup

	mu   sync.Mutex // guards pub and next
	pub  *rtc.Publisher
	next *rtc.Publisher // is taking pub's place; nil: none
}

func newMouth(ctx context.Context, p *speaker, first *rtc.Publisher) *mouth {
	v := &mouth{p: p, news: newNews(), pub: first, route: route{bases: origins([]string{first.NodeURL()}), pinned: p.placement.Pin}}
	v.finder = newFinder(p.Client, p.room, p.placement, v.route.base())
	if edges, err := p.Edges(ctx, p.room); err == nil { // without an answer there is one node
		v.edges = edges
		v.route.learn(basesOf(edges))
	}
	return v
}

func (v *mouth) session() *rtc.Publisher {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.pub
}

// Write sends a packet, or drops it if there is no session.
func (v *mouth) Write(opus []byte, duration time.Duration, level uint8, speech bool) error {
	for _, pub := range v.sessions() {
		if pub == nil {
			continue
		}
		if err := pub.Write(opus, duration, level, speech); err != nil && !errors.Is(err, rtc.ErrDone) {
			return err
		}
	}
	return nil
}

// Skip lets time pass without a packet.
func (v *mouth) Skip(duration time.Duration) {
	for _, pub := range v.sessions() {
		if pub != nil {
			pub.Skip(duration)
		}
	}
}

func (v *mouth) sessions() [2]*rtc.Publisher {
	v.mu.Lock()
	defer v.mu.Unlock()
	return [...]*rtc.Publisher{v.pub, v.next}
}

func (v *mouth) set(pub, next *rtc.Publisher) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.pub, v.next = pub, next
}

// turn puts next in the place of the present session and reports whether the room's log took it. It sends into both until one of them ends,
// and leaves one open.
func (v *mouth) turn(ctx context.Context, next *rtc.Publisher) bool {
	old := v.session()
	v.set(old, next)
	limit := time.NewTimer(besideMax)
	defer limit.Stop()
	select {
	case <-old.Done():
	case <-next.Done():
		v.set(old, nil)
		v.leave(next)
		v.strayed = time.Now()
		return false
	case <-limit.C:
	case <-ctx.Done():
	}
	v.set(next, nil)
	v.leave(old)
	return true
}

// say says a sound through one session after another.
func (v *mouth) say(ctx context.Context, s source.Sound) (said time.Duration, err error) {
	kctx, stop := context.WithCancelCause(ctx)
	defer v.finder.start(kctx)()
	kept := make(chan struct{})
	go func() {
		defer close(kept)
		if err := v.keep(kctx); err != nil {
			stop(err)
		}
	}()
	said, err = source.Play(kctx, s, v)
	cause := context.Cause(kctx)
	stop(context.Canceled)
	<-kept
	if err == nil && ctx.Err() == nil && cause != nil {
		err = cause
	}
	return said, err
}

// keep replaces the session whenever that is due, until ctx ends. It fails when no node lets the speaker in.
func (v *mouth) keep(ctx context.Context) error {
	var over *sentry
	for ctx.Err() == nil {
		at := v.p.At(v.route.base())
		if session := v.session(); over == nil || over.over != session { // the same session keeps its sentry, which remembers false alarms
			over = watchOver(session)
		}
		fctx, stop := context.WithCancel(ctx)
		var feeds sync.WaitGroup
		feeds.Go(func() { v.news.follow(fctx, at, v.p.room) })
		feeds.Go(func() { v.news.relist(fctx, at, v.p.room) })
		why, what := v.hold(ctx, at, over)
		stop()
		feeds.Wait()
		if why == content {
			return nil
		}
		if why == elsewhere {
			return errElsewhere
		}
		if why == nearer {
			v.approach(ctx)
			continue
		}
		v.p.log.Warn(what+": reconnecting", "node", at.Base)
		if err := v.replace(ctx, why, over); err != nil {
			return err
		}
	}
	return nil
}

// hold waits until the session must be replaced and says why. The reason is content when ctx has ended.
func (v *mouth) hold(ctx context.Context, at *api.Client, over *sentry) (why want, what string) {
	look := time.NewTicker(lookEvery)
	defer look.Stop()
	session := v.session()
	for {
		select {
		case <-ctx.Done():
			return content, ""
		case view := <-v.news.views:
			v.p.warnIfLeftOut(view)
		case v.edges = <-v.news.edges:
			v.route.learn(basesOf(v.edges))
		case bases := <-v.news.moves:
			if v.route.move(bases) {
				return moved, "the node is being emptied"
			}
		case v.target = <-v.finder.nearer:
			return nearer, ""
		case <-session.Done():
			if session.Why(ctx) != whip.Replaced {
				return lost, "the media connection was lost"
			}
			if time.Since(v.strayed) > strayMax {
				return elsewhere, ""
			}
			v.strayed = time.Time{} // one attempt explains one end, so two devices cannot fight for ever
			return lost, "an abandoned connection replaced the present one"
		case <-v.news.lost:
			if !alive(ctx, at) && ctx.Err() == nil {
				return lost, "the node does not answer"
			}
		case now := <-look.C:
			switch {
			case over.look(now) != liveness.Silent:
			case over.shows:
				return silent, "the node has fallen silent"
			case !alive(ctx, at) && ctx.Err() == nil: // the session is too young to judge, or the node too old to send signs of life
				return lost, "the node does not answer"
			}
		}
	}
}

// approach moves the speaker to the nearer node. If that fails, the speaker stays. A host's room moves its home along.
func (v *mouth) approach(ctx context.Context) {
	v.p.log.Info("moving to a nearer node", "node", v.target.Node, "region", v.target.Region)
	var pub *rtc.Publisher
	base := originOf(v.target.URL)
	// An isolated node refuses listeners but still admits speakers, so a session there proves nothing.
	err := v.p.At(base).Call(ctx, http.MethodHead, api.RoomPath(v.p.room, "/listen.opus?pin"), nil, nil)
	if err == nil {
		pub, err = v.publish(ctx, base, nearer)
	}
	if err == nil && !v.turn(ctx, pub) {
		err = errNotTaken
	}
	switch {
	case err == nil:
		v.arrived(pub, nearer)
	case ctx.Err() == nil:
		v.p.log.Info("the nearer node cannot serve the room: staying", "node", v.target.Node, "error", err)
	}
}

// arrived records that pub has replaced the previous session.
func (v *mouth) arrived(pub *rtc.Publisher, why want) {
	v.route.move([]string{pub.NodeURL()})
	v.finder.arrived(v.route.base(), why)
	v.p.log.Info("speaking", "room", v.p.room, "node", pub.NodeURL())
}

// replace opens a session at another node and leaves the old one. If a silent node is heard again first, the speaker stays there.
func (v *mouth) replace(ctx context.Context, why want, over *sentry) error {
	began, here := time.Now(), v.route.base()
	if why == moved {
		here = "" // the route has gone on
	}
	bad := map[string]time.Time{}
	for n := 1; ; n++ {
		tctx, stop := context.WithCancel(ctx)
		back := func() bool { return false }
		if why == silent {
			back = over.untilBack(tctx, stop)
		}
		pub, base, err := v.another(tctx, why, here, bad)
		stop()
		stayed := back()
		switch {
		case ctx.Err() != nil && err != nil, stayed && err != nil:
			return nil
		case err == nil && v.turn(ctx, pub):
			v.arrived(pub, why)
			return nil
		case err == nil:
			err = errNotTaken
		case final(err):
			return fmt.Errorf("the stage is closed: %w", err)
		case v.route.pinned, (why != silent || over.ended()) && time.Since(began) > lostMax:
			return fmt.Errorf("%w: %w", errLost, err)
		}
		v.route.failed(base)
		wait := pause(n, err)
		bad[base] = time.Now().Add(wait)
		switch {
		case why == moved:
		case base != "" && base != here:
			wait = 0 // others are tried meanwhile
		default:
			wait = pauseAway(time.Since(began), err)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(wait):
		}
	}
}

// another opens a session at a node other than here that has the room. If there is none, it tries here again. If here is "", it uses the
// route's node.
func (v *mouth) another(ctx context.Context, why want, here string, bad map[string]time.Time) (pub *rtc.Publisher, base string, err error) {
	base = v.route.base()
	if here != "" {
		now := time.Now()
		nodes := slices.DeleteFunc(v.route.candidates(v.edges), func(n liveness.Node) bool { return n.Base != here && now.Before(bad[n.Base]) })
		if base = another(ctx, v.p.Client, v.p.room, nodes, here); base == "" {
			base = here
		}
	}
	pub, err = v.publish(ctx, base, why)
	return pub, base, err
}

// publish opens a session at base that is to replace the present one.
func (v *mouth) publish(ctx context.Context, base string, why want) (*rtc.Publisher, error) {
	ctx, cancel := context.WithTimeout(ctx, besideMax)
	defer cancel()
	pub, err := v.p.publish(ctx, base, sessionQuery(v.route.pinned, why, originOf(v.session().NodeURL()), base))
	if _, refused := errors.AsType[*rtc.HTTPError](err); err != nil && !refused {
		v.strayed = time.Now()
	}
	return pub, err
}

// leave ends a session without waiting for the node's answer.
func (v *mouth) leave(pub *rtc.Publisher) {
	v.leaving.Go(func() {
		ctx, cancel := context.WithTimeout(context.Background(), goodbye)
		defer cancel()
		_ = pub.Close(ctx) // the node notices
	})
}
