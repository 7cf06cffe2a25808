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
	"rotunda/node/media/audiosocket"
	"rotunda/node/rooms/desired"
	"rotunda/node/rooms/failover"
)

// server runs one room on this node. It follows the room's log and holds the local sessions. After every change to
// either, it applies the desired state: it enables and disables microphones, subscribes to streams, and starts or stops
// mixing.
//
// mu serializes decisions. The media path never takes it: mic.packet, audience.frame, audience.voice and home have
// their own locks.
type server struct {
	id      rotunda.RoomID
	cfg     *Config
	clocks  clocks
	options []cascade.Option // subscription options for the program and the microphones; set with the first state

	audience *audience
	fanout   *media.Room // sends the program to the audience
	present  *roomPresence
	enforced *enforcement
	loaded   chan struct{} // closed when state or loadErr is set
	timeline timeline
	tally    tally

	mu              sync.Mutex // guards what follows
	state           *room.State
	loadErr         error // set if the room does not exist
	mics            map[rotunda.UserID]*mic
	oldMics         []*mic                      // microphones that are being replaced by a newer session
	programs        []*pulled                   // subscriptions to the program and its possible successor, for local listeners
	stage           pulls                       // subscriptions to the other speakers, for local speakers
	home            *home                       // nil if this node is neither the home nor the standby
	leaving         map[*home]struct{}          // replaced homes, which run until the next home's program arrives
	takeoverEpoch   rotunda.Epoch               // the epoch of a takeover that is not in the log yet; 0: none
	backoff         failover.HandoverBackoff    // backoff between handovers caused by overload
	reportingEpoch  bool                        // reportEpoch is running
	unmixed         bool                        // listeners receive the speakers' own streams
	askedToMove     []rotunda.UserID            // users on stage who were asked to move during this isolation
	awaitingProgram bool                        // a task is waiting for the program to become ready
	hadMic          map[rotunda.UserID]struct{} // users who have had a microphone session since this server started
	silenced        []rotunda.UserID            // the users in hadMic whose frames this node drops
	captions        *captions                   // nil until the room has captions or a reader of them
	hadBackstage    bool                        // stage may hold subscriptions to backstage streams
	recognition     recognition                 // the task that produces machine captions
	wait            silence                     // how long the listeners have waited for the program

	retain func() (release func()) // increments this server's reference count

	timer        *roomTimer // calls housekeep
	housekeeping housekeeping

	refs int             // guarded by Rooms.mu
	life context.Context // ends when refs drops to 0
	end  context.CancelFunc
}

// run starts following the room's log and returns immediately, so that an idle room needs no goroutine. When the last
// hold on the room is released or ctx ends, the room is shut down and done is called.
func (r *server) run(ctx context.Context, done func()) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(r.life, cancel)
	r.timer.schedule(time.Now().Add(reportEvery))
	r.follow(ctx, 0, followRetry, func() {
		stop()
		cancel()
		r.timer.stop()
		r.shutDown()
		done()
	})
}

// followRetry is the first delay before following a room's log again after an error. It doubles up to followRetryMax.
const (
	followRetry    = 100 * time.Millisecond
	followRetryMax = 5 * time.Second
)

// follow applies the room's changes after the given sequence number as they arrive, and calls done when it stops. wait
// is the delay before the next retry.
func (r *server) follow(ctx context.Context, after uint64, wait time.Duration, done func()) {
	r.cfg.Control.Attend(ctx, r.id, after, func(c control.Change) error {
		after, wait = c.State.Seq, followRetry
		r.change(c)
		return nil
	}, func(err error) {
		if ctx.Err() == nil && errors.Is(err, control.ErrUnknownRoom) {
			r.setLoadErr(err)
			done()
			return
		}
		select {
		case <-ctx.Done(): // no warning: at shutdown, the log closes slightly before the rooms do
			done()
		case <-time.After(wait):
			r.cfg.Logger.Warn("cannot follow the room's log; keeping the last known state", "room", r.id, "error", err)
			r.follow(ctx, after, min(2*wait, followRetryMax), done)
		}
	})
}

func (r *server) setLoadErr(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.state == nil && r.loadErr == nil {
		r.loadErr = err
		close(r.loaded)
	}
}

// current returns the room's state. It waits if the state has not been loaded yet.
func (r *server) current(ctx context.Context) (*room.State, error) {
	select {
	case <-ctx.Done():
		return nil, control.ErrUnavailable
	case <-r.loaded:
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.state, r.loadErr
}

// change applies one change from the room's log.
func (r *server) change(c control.Change) {
	r.mu.Lock()
	defer r.mu.Unlock()
	was := r.state
	r.advance(c.State)
	r.enforce(was, c)
	r.countTurn(c)
}

// countTurn records a finished speaking turn in the metrics. Only the room's home does so, to count each turn once.
func (r *server) countTurn(c control.Change) {
	if c.Before == nil || c.State.Home != r.cfg.Node || time.Since(c.Event.At) > historyAge {
		return
	}
	if ratio, end, ok := room.TurnOver(c.Before, c.Event); ok {
		r.cfg.Metrics.Turns.With(string(end)).Observe(ratio)
	}
}

// advance replaces the room's state with s, unless s is older. It accepts a state with the same sequence number,
// because offline decisions (made while the log is unavailable) change the state without advancing that number.
func (r *server) advance(s *room.State) {
	if r.state == nil {
		r.options = r.cfg.SubscribeOptions(s.Hitless)
		close(r.loaded)
	} else if s.Seq < r.state.Seq {
		return
	}
	r.state = s
}

// reconcile computes the desired state from the log and the sessions, and applies it. The caller holds r.mu.
func (r *server) reconcile() {
	r.unmixed = r.side().Unmixed(desiredRoom(r.state))
	view := r.view()
	r.dropBackstageStreams(view)
	r.silence(view)
	local := desired.Local{Node: r.cfg.Node, Taken: r.takeoverEpoch}
	for _, p := range *r.audience.players.Load() {
		if p.wantsMix() {
			local.Players = append(local.Players, p.user)
		} else if p.tap.receive == audiosocket.ReceiveSpeakers {
			local.Separate = true
		}
	}
	for _, m := range r.mics {
		local.Mics = append(local.Mics, m.desired())
	}
	for _, m := range r.oldMics {
		local.Mics = append(local.Mics, m.desired())
	}
	lingering := r.lingering(view)
	local.Lingers = len(lingering) > 0
	d := desired.Of(view, local)

	for user, gate := range d.Mics {
		if err := r.mics[user].apply(gate, r.cfg.Mesh.Publish); err != nil {
			r.cfg.Logger.Error("cannot publish a microphone stream", "room", r.id, "user", user, "error", err)
		}
	}
	r.replace(d)
	for _, p := range *r.audience.players.Load() {
		if !slices.Contains(lingering, p) {
			r.audience.set(p, p.hearingIn(view))
		}
		if p.tap != nil {
			r.updateTap(p)
		}
	}
	r.subscribeProgram(d.Listen)
	r.stage.set(d.Stage)
	r.mix(d)
	r.reconcileCaptions()
	r.updateRecognizer()
	if view.Live {
		r.present.setHome(view.Home)
	} else {
		r.present.setHome("")
	}
	r.reportEpoch()
}

// lingering returns the players who have left the stage but must keep receiving the speakers' streams directly, because
// the program has not reached this node yet. If there are any, it arranges for reconcile to run again when the program
// arrives, or after lingerMax.
func (r *server) lingering(view desired.Room) (players []*player) {
	now := time.Now()
	if !view.Live || r.audience.programReady(now) {
		return nil
	}
	for _, p := range *r.audience.stage.Load() {
		if p.hearingIn(view) == desired.Mixed && p.lingers(now) {
			players = append(players, p)
		}
	}
	if len(players) > 0 && !r.awaitingProgram {
		r.awaitingProgram = r.cfg.Tasks.Start(func(ctx context.Context) {
			r.audience.awaitProgram(ctx)
			r.mu.Lock()
			defer r.mu.Unlock()
			r.awaitingProgram = false
			if ctx.Err() == nil {
				r.reconcile()
			}
		})
	}
	return players
}

// desiredRoom returns the part of a room's state that package desired needs.
func desiredRoom(s *room.State) desired.Room {
	v := desired.Room{ID: s.ID, Live: s.Phase == room.Live, Home: s.Home, Epoch: s.Epoch, Standby: s.Standby.Node, Next: s.Standby.Epoch}
	for _, p := range s.Stage() {
		if s.Backstage() {
			v.Backstage = append(v.Backstage, p.User)
		}
		if p.Live && s.CanSpeak(p.User) {
			v.Speakers = append(v.Speakers, desired.Speaker{User: p.User, SSRC: p.SSRC, Node: p.Node, Epoch: p.Epoch, Muted: p.Muted})
		}
	}
	return v
}

// subscribeProgram subscribes to the programs in want, for local listeners, and unsubscribes from the others. It keeps
// an old subscription open until the new program arrives, for at most failover.LingerMax, because listeners would hear
// a gap between the two but do not hear an overlap.
func (r *server) subscribeProgram(want []desired.Pull) {
	var have, old []*pulled
	for _, w := range want {
		if i := slices.IndexFunc(r.programs, func(p *pulled) bool { return p.Pull == w }); i >= 0 {
			have = append(have, r.programs[i])
			continue
		}
		a, epoch, origin := r.audience, w.Stream.Epoch, w.Origin // copied so that the closure fits in a cache line
		sub, err := r.cfg.Mesh.Subscribe(w.Stream, w.Origin, func(f *rotunda.Frame) { a.frame(epoch, origin, f) }, r.options...)
		if err != nil {
			r.cfg.Logger.Error("cannot subscribe to the program", "room", r.id, "origin", w.Origin, "error", err)
			continue
		}
		have = append(have, &pulled{Pull: w, sub: sub})
	}
	for _, p := range r.programs {
		if !slices.Contains(have, p) {
			old = append(old, p)
		}
	}
	r.programs = have
	unsubscribe := func() {
		for _, p := range old {
			p.sub.Close()
		}
	}
	if len(old) == 0 || len(want) == 0 || !r.cfg.Tasks.Start(func(ctx context.Context) {
		r.audience.awaitEpoch(ctx, want[0].Stream.Epoch, failover.LingerMax)
		unsubscribe()
	}) {
		unsubscribe()
	}
	if len(want) == 0 {
		r.audience.pause()
	}
}

func voiceOf(p desired.Pull) voice {
	user, _ := p.Stream.Track.Speaker()
	return voice{user: user, ssrc: p.SSRC, epoch: p.Stream.Epoch}
}

// mix starts or stops this node's role as home or standby. It also removes muted and departed speakers from replaced
// homes that are still publishing.
func (r *server) mix(d desired.Duties) {
	stream, mixes := d.Mixes()
	if old := r.home; old != nil && (!mixes || old.stream != stream) {
		r.home = nil
		r.retire(old, d)
	}
	for h := range r.leaving {
		h.retainSources(r.state.Audible)
	}
	if mixes && r.home == nil {
		h, err := r.openHome(stream, d.Home)
		if err != nil {
			r.cfg.Logger.Error("cannot publish the program", "room", r.id, "error", err)
			return
		}
		r.cfg.Logger.Info("started as the room's home or standby", "room", r.id, "home", d.Home, "epoch", stream.Epoch)
		r.home = h
	}
	r.record()
	r.fanout.Mixes(d.Talkers())
	if r.home != nil {
		r.home.set(d.Mix, d.Watch)
		if d.Home {
			r.home.promote()
		}
	}
}

// shutDown releases everything that the room holds on this node.
func (r *server) shutDown() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range append(slices.Collect(maps.Values(r.mics)), r.oldMics...) {
		m.end()
	}
	for _, p := range *r.audience.players.Load() {
		p.session.Close()
	}
	r.subscribeProgram(nil)
	r.stage.set(nil)
	r.audience.rewind.expire(time.Now(), true)
	r.present.setHome("")
	r.cfg.Mesh.Silence(r.id, nil)
	if r.home != nil {
		r.home.close()
		r.home = nil
	}
}
