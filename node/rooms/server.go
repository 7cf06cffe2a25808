package rooms

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/cascade"
	"rotunda/control"
	"rotunda/control/room"
	"rotunda/internal/wait"
	"rotunda/node/media/audiosocket"
	"rotunda/node/rooms/audience"
	"rotunda/node/rooms/desired"
	"rotunda/node/rooms/failover"
)

// server runs one room on this node. It follows the room's log and holds the local sessions. After every change to
// either, it applies the desired state: it enables and disables microphones, subscribes to streams, and starts or stops
// mixing.
//
// mu serializes decisions. The media path never takes it: mic.WritePacket, delivery.frame, receivers.voice and home have
// their own locks.
type server struct {
	// Every frame reads these three fields, so they share a cache line.
	timeline timeline
	onSpeech atomic.Pointer[SpeechFunc]
	enforced enforcement

	id      rotunda.RoomID
	rooms   *Rooms
	cfg     *Config
	clocks  clocks
	options []cascade.Option // subscription options for the program and the microphones; set with the first state

	receivers *receivers
	audience  *audience.Room
	loaded    chan struct{} // closed when state or loadErr is set
	decoded   decodedCache

	mu             sync.Mutex // guards what follows
	state          *room.State
	loadErr        error // set if the room does not exist
	mics           map[rotunda.UserID]*mic
	oldMics        []*mic                      // microphones that are being replaced by a newer session
	suspended      map[*mic]time.Time          // microphones that the log has dropped, and since when; see resume
	heldMics       map[rotunda.UserID]*heldMic // nil before the first
	stage          pulls                       // subscriptions to the other speakers, for local speakers
	home           *home                       // nil if this node is neither the home nor the standby
	leaving        map[*home]struct{}          // replaced homes and standbys that still publish or record
	takeoverEpoch  rotunda.Epoch               // the epoch of a takeover that is not in the log yet; 0: none
	backoff        failover.HandoverBackoff    // backoff between handovers caused by overload
	reportingEpoch bool                        // reportEpoch is running
	lacksLog       bool                        // at the last call of reconcile
	reported       chan struct{}               // closed when the latest report of a run is done; nil before the first
	announced      recordingStart              // like recordingStart, but a suspension does not move it
	recordingStart recordingStart
	unmixed        bool                         // listeners receive the speakers' own streams
	askedToMove    []rotunda.UserID             // users on stage who were asked to move during this isolation
	hadMic         map[rotunda.UserID]time.Time // when each recent speaker lost their microphone session; zero while they have one
	silenced       []rotunda.UserID             // the users in hadMic whose frames this node drops
	hadBackstage   bool                         // stage may hold subscriptions to backstage streams
	wait           silence                      // how long the listeners have waited for the program
	absent         absentees
	readers        map[*reader]struct{}
	whepSessions   map[string]whepSession // by ID
	closed         bool                   // shutDown has run

	timer        *roomTimer // calls housekeep
	housekeeping housekeeping

	refs int             // guarded by Rooms.mu
	life context.Context // ends when refs drops to 0
	end  context.CancelFunc
}

// Retain increments the server's reference count until release is called.
func (r *server) Retain() (release func()) {
	held := r.rooms.hold(r.id)
	return func() { r.rooms.release(held) }
}

// run starts following the room's log and returns immediately, so that an idle room needs no goroutine. When the last
// hold on the room is released or ctx ends, the room is shut down and done is called.
func (r *server) run(ctx context.Context, done func()) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(r.life, cancel)
	r.timer.schedule(time.Now().Add(audience.TickEvery))
	r.follow(ctx, 0, &wait.Backoff{Min: followRetry, Max: followRetryMax}, func() {
		stop()
		cancel()
		r.timer.stop()
		r.shutDown()
		r.rooms.stopRecorder(r.id)
		done()
	})
}

// followRetry is the first delay before following a room's log again after an error. It doubles up to followRetryMax.
const (
	followRetry    = 100 * time.Millisecond
	followRetryMax = 5 * time.Second
)

// follow applies the room's changes after the given sequence number as they arrive, and calls done when it stops.
func (r *server) follow(ctx context.Context, after uint64, retry *wait.Backoff, done func()) {
	r.cfg.Control.Attend(ctx, r.id, after, func(c control.Change) error {
		after = c.State.Seq
		retry.Reset()
		r.change(c)
		return nil
	}, func(err error) {
		if ctx.Err() == nil && errors.Is(err, control.ErrUnknownRoom) {
			r.setLoadErr(err)
			done()
			return
		}
		if !retry.Sleep(ctx) { // no warning: at shutdown, the log closes slightly before the rooms do
			done()
			return
		}
		r.cfg.Logger.Warn("cannot follow the room's log; keeping the last known state", "room", r.id, "error", err)
		r.follow(ctx, after, retry, done)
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

// loadTimeout allows for the log to time out, and for a peer to supply the room after that.
const loadTimeout = 6 * time.Second

// current returns the room's state. It waits up to loadTimeout if the state has not been loaded yet.
func (r *server) current(ctx context.Context) (*room.State, error) {
	ctx, cancel := context.WithTimeout(ctx, loadTimeout)
	defer cancel()
	if !wait.Receive(ctx, r.loaded) {
		return nil, control.ErrUnavailable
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
	if was != nil && was == c.Before && c.Event.ChangesOnlyQueue() && len(c.OfflineEvents) == 0 {
		r.notifyObservers() // thousands of hands must not each cause a pass over all listeners
		return
	}
	r.enforce(was, c)
	r.countTurn(c)
}

// applyEarly applies a change that has ended a session's access, unless the server has applied it already. The server then
// sees the decision before the session ends, and can measure it.
func (r *server) applyEarly(c control.Change) {
	r.mu.Lock()
	defer r.mu.Unlock()
	was := r.state
	if c.State == nil || c.State == was || c.State.Seq < was.Seq || c.State.Seq == was.Seq && len(c.OfflineEvents) == 0 {
		return
	}
	r.advance(r.cfg.Control.WithOverlay(c.State))
	r.enforce(was, c)
}

// catchUp applies a state that the server has not received yet, and returns the server's state.
func (r *server) catchUp(s *room.State) *room.State {
	r.mu.Lock()
	defer r.mu.Unlock()
	if s.Seq > r.state.Seq {
		r.advance(r.cfg.Control.WithOverlay(s))
		r.reconcile()
	}
	return r.state
}

// countTurn records a finished speaking turn in the metrics. Only the room's home does so, to count each turn once.
func (r *server) countTurn(c control.Change) {
	if c.Before == nil || c.State.Home != r.cfg.Node || r.cfg.Mesh.Now().Sub(c.Event.At) > historyAge {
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
	r.audience.SetState(s)
	r.checkHeldMics()
}

// reconcile computes the desired state from the log and the sessions, and applies it. The caller holds r.mu.
func (r *server) reconcile() {
	side := r.side()
	r.unmixed, r.lacksLog = side.Unmixed(desiredRoom(r.state)), !side.Log
	r.endRuns()
	r.suspendDropped()
	view := r.view()
	r.dropBackstageStreams(view)
	r.silence(view)
	local := desired.Local{Node: r.cfg.Node, Taken: r.takeoverEpoch}
	for _, p := range *r.receivers.players.load() {
		if p.wantsMix() {
			local.Players = append(local.Players, p.user)
		} else if p.tap.receive == audiosocket.ReceiveSpeakers {
			local.Separate = true
		}
		if l := p.delivery.language; l != "" && !slices.Contains(local.StageLanguages, l) && (p.hears() == desired.Stage || p.hearingIn(view) == desired.Stage) {
			local.StageLanguages = append(local.StageLanguages, l)
		}
	}
	if slices.ContainsFunc(*r.receivers.deliveries.Load(), (*delivery).kept) {
		local.Players = append(local.Players, "") // an absent listener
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
		if err := r.mics[user].apply(gate, &r.decoded, r.cfg.Mesh.Publish); err != nil {
			r.cfg.Logger.Error("cannot publish a microphone stream", "room", r.id, "user", user, "error", err)
		}
	}
	r.replace(d)
	for _, p := range *r.receivers.players.load() {
		if !slices.Contains(lingering, p) {
			r.receivers.set(p, p.hearingIn(view))
		}
		if p.tap != nil {
			r.updateTap(p)
		}
	}
	r.subscribePrograms(view, d.Listen, lingering)
	r.stage.set(d.Stage)
	r.mix(d)
	r.beginRuns()
	r.releaseOnsets(view)
	r.notifyObservers()
	r.audience.UpdateRoot()
	r.reportEpoch()
}

// notifyObservers passes the room's state to the features that observe it. The caller holds r.mu.
func (r *server) notifyObservers() {
	for _, observe := range r.cfg.observers {
		observe((*Room)(r), r.state)
	}
}

// desiredRoom returns the part of a room's state that package desired needs.
func desiredRoom(s *room.State) desired.Room {
	v := desired.Room{ID: s.ID, Live: s.Phase == room.Live, Home: s.Home, Epoch: s.Epoch, Standby: s.Standby.Node, Next: s.Standby.Epoch, Languages: s.Interpretation.Languages}
	for _, p := range s.Stage() {
		if s.Backstage() {
			v.Backstage = append(v.Backstage, p.User)
		}
		if p.Live && s.CanSpeak(p.User) {
			speaker := desired.Speaker{User: p.User, SSRC: p.SSRC, Node: p.Node, Epoch: p.Epoch, Session: p.Session, Muted: p.Muted, Ceiling: s.HasCeiling(p.User)}
			if v.Live { // backstage, interpreters take part in the sound check like other speakers
				speaker.Language = s.Interprets(p.User)
			}
			v.Speakers = append(v.Speakers, speaker)
		}
	}
	return v
}

func voiceOf(p desired.Pull) voice {
	user, _ := p.Stream.Track.Speaker()
	return voice{user: user, ssrc: p.SSRC, epoch: p.Stream.Epoch, language: p.Language}
}

// mix starts or stops this node's role as home or standby. It also removes muted and departed speakers from replaced
// homes that still publish or record.
func (r *server) mix(d desired.Duties) {
	stream, mixes := d.Mixes()
	if old := r.home; old != nil && (!mixes || old.stream != stream) {
		r.home = nil
		r.retire(old, d)
	}
	for h := range r.leaving {
		h.retainSources(desiredRoom(r.state))
	}
	if mixes && r.home == nil {
		h, err := r.openHome(stream, d.Home)
		if err != nil {
			r.cfg.Logger.Error("cannot publish the program", "room", r.id, "error", err)
			return
		}
		r.cfg.Logger.Info("started as the room's home or standby", "room", r.id, "is_home", d.Home, "epoch", stream.Epoch)
		r.home = h
	}
	r.record()
	r.receivers.floor.fan.Mixes(d.Talkers())
	encoding := r.cfg.Quality.Encoding(r.state.Details.Policy.Quality)
	for _, d := range *r.receivers.deliveries.Load() {
		d.fan.SetFramesMin(encoding.Frames)
	}
	if r.home != nil {
		r.home.deviceCaptions.Store(r.state.Captions.Devices)
		r.home.set(d.Mix, r.state.Interpretation.Languages, d.Watch)
		r.home.setEncoding(encoding)
		if d.Home {
			r.home.promote()
		}
	}
}

// shutDown releases everything that the room holds on this node.
func (r *server) shutDown() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.closed = true
	for _, m := range slices.Concat(slices.Collect(maps.Values(r.mics)), r.oldMics, slices.Collect(maps.Keys(r.suspended))) {
		m.end()
	}
	for _, h := range r.heldMics {
		h.end()
	}
	for _, p := range *r.receivers.players.load() {
		p.session.Close()
	}
	for _, d := range *r.receivers.deliveries.Load() {
		r.subscribeProgram(d, nil)
		d.rewind.expire(time.Now(), true)
	}
	r.stage.set(nil)
	r.audience.Close()
	r.cfg.Mesh.Silence(r.id, nil)
	if r.home != nil {
		r.home.close()
		r.home = nil
	}
	for h := range r.leaving {
		h.record(nil)
	}
}
