package rooms

import (
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/cascade"
	"rotunda/control/room"
	"rotunda/metrics"
	"rotunda/node/audio/mix"
	"rotunda/node/audio/opus"
	"rotunda/node/recording"
	"rotunda/node/recording/segment"
	"rotunda/node/rooms/desired"
	"rotunda/node/rooms/failover"
)

// The mixer has room for everybody on stage: this does not compile if the limits differ.
var _ = [1]struct{}{}[mix.SpeakersMax-room.StageMax]

// home writes one room's program. It pulls and mixes only while somebody takes the program. The room's standby is a home too; it writes nothing
// until the home's program stops. What it does at a time it does on one of the node's clocks.
type home struct {
	stream  rotunda.StreamID
	pub     *cascade.Publication
	mesh    *cascade.Mesh
	metrics *metrics.Set
	logger  *slog.Logger
	hand    *hand
	took    func()                       // called when this standby begins to mix; must not block
	doubt   func(h *home, handOver bool) // called when this process stood still, to ask the log who is home; must not block
	report  func(h *home)                // called when talk times are due; must not block

	roomTime func(time.Time) time.Time // converts a reading of time.Now to the room's timeline
	start    recordingStart            // guarded by server.mu

	mu       sync.Mutex // guards what follows
	sources  []desired.Pull
	mixing   bool
	closed   bool
	pulls    pulls
	other    *desired.Pull // the stream to watch: the home's, or the standby's; nil: none
	watching *pulled       // the subscription to other
	watches  atomic.Bool   // there is one

	taping atomic.Pointer[taping] // nil: nothing is recorded

	reporting sync.Mutex // held while talk times are reported, so that one report follows the other

	patient bool // Config.Patient

	mixMu    sync.Mutex // guards what follows; taken for each frame
	mixer    *mix.Mixer
	part     failover.Home
	rests    bool                             // nobody takes the program
	now      time.Time                        // of the frame or the step that the mixer is given
	armed    time.Time                        // when step is called next; zero: it is being called, or nobody takes the program
	reported time.Time                        // when talk times were
	users    map[rotunda.SSRC]rotunda.UserID  // everybody who was ever mixed
	talk     map[rotunda.UserID]time.Duration // how long each person was heard since the last report
	spell    spell                            // not yet in talk
}

func (r *server) openHome(stream rotunda.StreamID, active bool) (*home, error) {
	pub, err := r.cfg.Mesh.Publish(stream)
	if err != nil {
		return nil, err
	}
	now := time.Now()
	h := &home{
		stream: stream, pub: pub, mesh: r.cfg.Mesh, metrics: r.cfg.Metrics, logger: r.cfg.Logger, roomTime: r.roomTime,
		took: func() { r.claim(stream.Epoch) }, doubt: r.doubt, report: r.reportTalk, part: failover.New(now, stream.Epoch, active, r.terms.Least(now)), patient: r.cfg.Patient, rests: true, reported: now.Add(-rand.N(talkEvery)), // rooms that open together do not report together

		users: map[rotunda.SSRC]rotunda.UserID{}, talk: map[rotunda.UserID]time.Duration{},
	}
	h.hand = r.clocks.hand(h.step)
	h.mixer = mix.New(mix.Options{}, opus.Codecs(), h.write)
	h.pulls = pulls{mesh: r.cfg.Mesh, ways: r.ways, logger: r.cfg.Logger, sink: h.frame, tap: h.keep, begin: h.add, gone: h.gone}
	pub.OnWanted(func() { h.hand.soon(time.Now()) })
	return h, nil
}

// close takes the program out of the mesh.
func (h *home) close() {
	h.mu.Lock()
	h.closed = true
	h.review()
	h.pull()
	h.mu.Unlock()
	h.hand.stop()
	h.pub.Close()
}

// set replaces the people who are mixed and the stream to watch.
func (h *home) set(sources []desired.Pull, other *desired.Pull) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.sources, h.other = sources, other
	h.mixMu.Lock()
	h.part.Alone(other == nil)
	h.mixMu.Unlock()
	h.review()
	h.pull()
}

// countFrom is the number of speakers from which their talk time is counted even if nobody listens.
const countFrom = 2

// review begins to mix, or ends that. It is called after everything that may change whether anybody takes the program: speakers hear each other
// without it, but their talk time is counted from it. The caller holds h.mu.
func (h *home) review() {
	wanted := !h.closed && (h.pub.Wanted() || h.writes() && len(h.sources) >= countFrom)
	if wanted == h.mixing {
		return
	}
	h.mixing = wanted
	h.mixMu.Lock()
	h.rests = !wanted
	if h.rests {
		h.mixer.Pause()
		h.part.Rest()
	}
	h.mixMu.Unlock()
	h.pull()
	if wanted {
		h.hand.soon(time.Now())
	}
}

// only drops the sources that may not be heard, for good, with everything already received from them. It is for a home that is
// being replaced.
func (h *home) only(heard func(rotunda.UserID) bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.sources = slices.DeleteFunc(slices.Clone(h.sources), func(p desired.Pull) bool { return !heard(voiceOf(p).user) })
	h.pull()
}

// pull adjusts the subscriptions. The caller holds h.mu.
func (h *home) pull() {
	if h.mixing || h.taping.Load() != nil && !h.closed {
		h.pulls.set(h.sources)
	} else {
		h.pulls.set(nil)
	}
	h.pullOther()
}

// taping is what is recorded of a room.
type taping struct {
	tape   *recording.Tape
	from   time.Time             // what is said before is not recorded
	agreed map[rotunda.SSRC]bool // who is recorded
}

// record starts or updates the recording, and takes ownership of t. A nil t stops it. The caller holds server.mu.
func (h *home) record(t *taping) {
	if t != nil {
		now := time.Now()
		t.from = h.start.update(t.from, h.mesh.Correct(now), h.roomTime(now))
	}
	if h.taping.Swap(t) == nil && t == nil {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.pull()
}

// keep records the frames of each session as they were sent. The start is compared with the frame's origin, so that home and standby record
// the same frames. It is also compared with the local timeline, so that a wrong origin cannot start the recording before it was announced.
func (h *home) keep(now time.Time, p *pulled, f *rotunda.Frame) {
	t := h.taping.Load()
	if t != nil && t.agreed[p.SSRC] && f.Origin >= t.from.UnixMicro() && h.roomTime(now).After(t.from.Add(-recordAfter/2)) && p.voice.audible() {
		packet := segment.Packet{Seq: f.Seq, Timestamp: f.Timestamp, Origin: f.Origin, Level: f.Level, Payload: f.Payload}
		t.tape.Add(now, segment.Voice{SSRC: p.SSRC, Epoch: p.Stream.Epoch}, &packet)
	}
}

// frame receives a speaker's frames. What is heard alone is written at once.
func (h *home) frame(now time.Time, p desired.Pull, f *rotunda.Frame) {
	h.mixMu.Lock()
	defer h.mixMu.Unlock()
	if h.rests || !h.part.Writes() {
		return
	}
	if h.part.Late(now) { // somebody else may be home by now: step finds out
		return
	}
	h.now = now
	h.mixer.Push(now, p.SSRC, f)
	h.rearm(now)
}

// rearm has step called sooner, if something is due sooner than it was. The caller holds h.mixMu.
func (h *home) rearm(now time.Time) {
	next := h.mixer.Next()
	if next.Before(now) { // in silence the mixer's clock lags: that does not make this node late
		next = now
	}
	if !h.armed.IsZero() && next.Before(h.armed) {
		h.armed = next
		h.part.Due(next)
		h.hand.soon(next)
	}
}

func (h *home) add(p desired.Pull) {
	h.mixMu.Lock()
	defer h.mixMu.Unlock()
	h.mixer.Add(p.SSRC)
	h.users[p.SSRC] = voiceOf(p).user
}

func (h *home) gone(p desired.Pull) {
	h.mixMu.Lock()
	defer h.mixMu.Unlock()
	h.mixer.Remove(p.SSRC)
	if h.part.Writes() {
		h.rearm(time.Now())
	}
}

// tick has the mixer do what is due and returns the time of the next one. The caller holds h.mixMu.
func (h *home) tick() time.Time {
	for {
		h.now = time.Now()
		if next := h.mixer.Next(); next.After(h.now) {
			return next
		}
		h.mixer.Tick(h.now)
	}
}

// write receives the mixer's frames. The caller holds h.mixMu.
func (h *home) write(f *rotunda.Frame) {
	if !h.part.Worth(h.now, f.Sources.Len() == 0) {
		return
	}
	h.metrics.MixedFrames.Inc()
	h.pub.Write(f)
	for i := range f.Sources.Len() {
		h.countTalk(f.Sources.At(i))
	}
}
