package rooms

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"rotunda"
	"rotunda/cascade"
	"rotunda/control"
	"rotunda/control/room"
	"rotunda/node/media"
	"rotunda/node/rooms/desired"
	"rotunda/node/rooms/failover"
)

// server is this node's part in one room. It follows the room's log and holds the sessions on this node. After every change of
// either it does what package duty says: it opens and shuts gates, pulls and releases streams, and starts or stops mixing.
//
// mu serialises decisions. The media path never takes it: mic.packet, audience.frame, audience.voice and home have their own
// locks.
type server struct {
	id     rotunda.RoomID
	cfg    *Config
	clocks clocks
	ways   []cascade.Option // how the program and the microphones travel; set with the first state

	audience *audience
	fan      *media.Room // sends the program to the audience
	present  *present
	enforced *enforcement
	known    chan struct{} // closed when state or gone is set
	timeline timeline

	mu      sync.Mutex // guards what follows
	state   *room.State
	gone    error // why the room cannot be followed: it does not exist
	mics    map[rotunda.UserID]*mic
	old     []*mic                      // being replaced by another session
	listen  []*pulled                   // the program, and its possible successor, for listeners here
	stage   pulls                       // the other speakers, for speakers here
	home    *home                       // nil if this node neither mixes nor stands by
	leaving map[*home]struct{}          // replaced by the log; they go on until the next home is heard
	taken   rotunda.Epoch               // the epoch with which this node mixes before the log says so; 0: none
	terms   failover.Terms              // how often this node gave the room away
	vouches bool                        // vouch is running
	unmixed bool                        // listeners receive the speakers' own streams
	invited []rotunda.UserID            // users on stage who were asked to move during this isolation
	awaits  bool                        // somebody waits to change over to the program
	voices  map[rotunda.UserID]struct{} // everybody who had a microphone session since this node follows the room
	silent  []rotunda.UserID            // those of them whose frames this node drops

	keep func() (release func()) // holds this server

	hand       *hand // has attend called
	attendance attendance

	refs int             // guarded by Rooms.mu
	life context.Context // ends when refs is back at 0
	end  context.CancelFunc
}

// run follows the room until nobody holds it or ctx ends, and then ends everything and calls done. While nothing happens in the room it has no goroutine.
func (r *server) run(ctx context.Context, done func()) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(r.life, cancel)
	r.hand.soon(time.Now().Add(reportEvery))
	r.follow(ctx, 0, followAgain, func() {
		stop()
		cancel()
		r.hand.stop()
		r.takeDown()
		done()
	})
}

// followAgain is how long a room is not followed after its log could not be, at first; the wait doubles, up to followAgainMax.
const (
	followAgain    = 100 * time.Millisecond
	followAgainMax = 5 * time.Second
)

// follow takes the changes after one as they come, and calls over when there will be no more.
func (r *server) follow(ctx context.Context, after uint64, wait time.Duration, over func()) {
	r.cfg.Control.Attend(ctx, r.id, after, func(c control.Change) error {
		after, wait = c.State.Seq, followAgain
		r.change(c)
		return nil
	}, func(err error) {
		if ctx.Err() == nil && errors.Is(err, control.ErrUnknownRoom) {
			r.setGone(err)
			over()
			return
		}
		select {
		case <-ctx.Done(): // the log ends a moment before the rooms do
			over()
		case <-time.After(wait):
			r.cfg.Logger.Warn("the room's log cannot be followed; the last state stands", "room", r.id, "error", err)
			r.follow(ctx, after, min(2*wait, followAgainMax), over)
		}
	})
}

func (r *server) setGone(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.state == nil && r.gone == nil {
		r.gone = err
		close(r.known)
	}
}

// current waits for the room's state.
func (r *server) current(ctx context.Context) (*room.State, error) {
	select {
	case <-ctx.Done():
		return nil, control.ErrUnavailable
	case <-r.known:
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.state, r.gone
}

// change receives each change from the log.
func (r *server) change(c control.Change) {
	r.mu.Lock()
	defer r.mu.Unlock()
	was := r.state
	r.advance(c.State)
	r.enforce(was, c)
	r.countTurn(c)
}

// countTurn counts a finished turn if this node is the room's home, so that one node counts it.
func (r *server) countTurn(c control.Change) {
	if c.Before == nil || c.State.Home != r.cfg.Node || time.Since(c.Event.At) > historyAge {
		return
	}
	if ratio, end, ok := room.TurnOver(c.Before, c.Event); ok {
		r.cfg.Metrics.Turns.With(string(end)).Observe(ratio)
	}
}

// advance takes a newer state and ignores an older one. Two states with the same number can differ: decisions may have arrived
// that are not in the log yet.
func (r *server) advance(s *room.State) {
	if r.state == nil {
		r.ways = r.cfg.Ways(s.Hitless)
		close(r.known)
	} else if s.Seq < r.state.Seq {
		return
	}
	r.state = s
}

// reconcile does what the log and the sessions ask for.
func (r *server) reconcile() {
	r.unmixed = r.side().Unmixed(audible(r.state))
	view := r.view()
	r.silence(view)
	local := desired.Local{Node: r.cfg.Node, Players: r.audience.users(), Taken: r.taken}
	for _, m := range r.mics {
		local.Mics = append(local.Mics, m.duty())
	}
	for _, m := range r.old {
		local.Mics = append(local.Mics, m.duty())
	}
	lingering := r.lingering(view)
	local.Lingers = len(lingering) > 0
	d := desired.Of(view, local)

	for user, gate := range d.Mics {
		if err := r.mics[user].apply(gate, r.cfg.Mesh.Publish); err != nil {
			r.cfg.Logger.Error("a microphone cannot be published", "room", r.id, "user", user, "error", err)
		}
	}
	r.replace(d)
	for _, p := range *r.audience.players.Load() {
		if !slices.Contains(lingering, p) {
			r.audience.set(p, view.Hears(p.user))
		}
	}
	r.pullProgram(d.Listen)
	r.stage.set(d.Stage)
	r.mix(d)
	if view.Live {
		r.present.place(view.Home)
	} else {
		r.present.place("")
	}
	r.vouch()
}

// lingering lists the players who left the stage and still hear it because the program has not arrived. The room is reconciled
// again when it arrives, or after lingerMax.
func (r *server) lingering(view desired.Room) (who []*player) {
	now := time.Now()
	if !view.Live || r.audience.flows(now) {
		return nil
	}
	for _, p := range *r.audience.stage.Load() {
		if view.Hears(p.user) == desired.Mixed && p.lingers(now) {
			who = append(who, p)
		}
	}
	if len(who) > 0 && !r.awaits {
		r.awaits = r.cfg.Tasks.Start(func(ctx context.Context) {
			r.audience.flow(ctx)
			r.mu.Lock()
			defer r.mu.Unlock()
			r.awaits = false
			if ctx.Err() == nil {
				r.reconcile()
			}
		})
	}
	return who
}

// audible is the part of a room's state that package duty needs.
func audible(s *room.State) desired.Room {
	v := desired.Room{ID: s.ID, Live: s.Phase == room.Live, Home: s.Home, Epoch: s.Epoch, Standby: s.Standby.Node, Next: s.Standby.Epoch}
	for _, p := range s.Stage() {
		if p.Live && s.CanSpeak(p.User) {
			v.Speakers = append(v.Speakers, desired.Speaker{User: p.User, SSRC: p.SSRC, Node: p.Node, Epoch: p.Epoch, Muted: p.Muted})
		}
	}
	return v
}

// pullProgram subscribes to the programs that the listeners here need. It keeps an old subscription until the new program is
// heard, or for takeover.AfterMax: listeners do not hear an overlap, but would hear a gap.
func (r *server) pullProgram(want []desired.Pull) {
	var have, old []*pulled
	for _, w := range want {
		if i := slices.IndexFunc(r.listen, func(p *pulled) bool { return p.Pull == w }); i >= 0 {
			have = append(have, r.listen[i])
			continue
		}
		a, epoch, origin := r.audience, w.Stream.Epoch, w.Origin // the closure stays within a cache line
		sub, err := r.cfg.Mesh.Subscribe(w.Stream, w.Origin, func(f *rotunda.Frame) { a.frame(epoch, origin, f) }, r.ways...)
		if err != nil {
			r.cfg.Logger.Error("the program cannot be pulled", "room", r.id, "origin", w.Origin, "error", err)
			continue
		}
		have = append(have, &pulled{Pull: w, sub: sub})
	}
	for _, p := range r.listen {
		if !slices.Contains(have, p) {
			old = append(old, p)
		}
	}
	r.listen = have
	letGo := func() {
		for _, p := range old {
			p.sub.Close()
		}
	}
	if len(old) == 0 || len(want) == 0 || !r.cfg.Tasks.Start(func(ctx context.Context) {
		r.audience.reach(ctx, want[0].Stream.Epoch, failover.AfterMax)
		letGo()
	}) {
		letGo()
	}
	if len(want) == 0 {
		r.audience.rest()
	}
}

func voiceOf(p desired.Pull) voice {
	user, _ := p.Stream.Track.Speaker()
	return voice{user: user, ssrc: p.SSRC, epoch: p.Stream.Epoch}
}

// mix makes this node the room's home or standby, or ends that. Homes that are being replaced obey the new state too.
func (r *server) mix(d desired.Duties) {
	stream, mixes := d.Mixes()
	if old := r.home; old != nil && (!mixes || old.stream != stream) {
		r.home = nil
		r.retire(old, d)
	}
	for h := range r.leaving {
		h.only(r.state.Audible)
	}
	if mixes && r.home == nil {
		h, err := r.openHome(stream, d.Home)
		if err != nil {
			r.cfg.Logger.Error("the program cannot be published", "room", r.id, "error", err)
			return
		}
		r.cfg.Logger.Info("home or standby of a room", "room", r.id, "home", d.Home, "epoch", stream.Epoch)
		r.home = h
	}
	r.record()
	r.fan.Mixes(d.Talkers())
	if r.home != nil {
		r.home.set(d.Mix, d.Watch)
		if d.Home {
			r.home.begin()
		}
	}
}

// takeDown ends everything that the room holds on this node.
func (r *server) takeDown() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range append(slices.Collect(maps.Values(r.mics)), r.old...) {
		m.end()
	}
	for _, p := range *r.audience.players.Load() {
		p.session.Close()
	}
	r.pullProgram(nil)
	r.stage.set(nil)
	r.audience.tape.expire(time.Now(), true)
	r.present.place("")
	r.cfg.Mesh.Silence(r.id, nil)
	if r.home != nil {
		r.home.close()
		r.home = nil
	}
}
