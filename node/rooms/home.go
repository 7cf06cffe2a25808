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
	"rotunda/internal/wait"
	"rotunda/metrics"
	"rotunda/node/audio/mix"
	"rotunda/node/audio/opus"
	"rotunda/node/rooms/desired"
	"rotunda/node/rooms/failover"
)

// This fails to compile unless the mixer's capacity equals the size of the stage.
var _ = [1]struct{}{}[mix.SpeakersMax-room.StageMax]

// home produces one room's program and its interpretation channels.
//
// It subscribes to the speakers and mixes only while the program is needed. The
// room's standby also has a home value, which writes nothing until the active home's program stops. Periodic work runs
// on one of the node's clocks.
type home struct {
	// Every frame reads the fields from here to role, so they share cache lines.
	pub          *cascade.Publication
	metrics      *metrics.Set
	recordTarget atomic.Pointer[recordingTarget] // nil while the room is not recorded
	onSpeech     *atomic.Pointer[SpeechFunc]     // the server's
	lastWords    *lastWords                      // nil unless reports keep audio

	mixMu      sync.Mutex // guards the fields up to talk; taken for each frame
	idle       bool       // the program is not needed
	mixer      *mix.Mixer // of the floor
	channels   []*channel // written with mu held too
	now        time.Time  // time of the frame or tick that the mixer is processing
	nextStep   time.Time  // when step runs next; zero before the first step and while idle
	run        talkRun    // talk time not yet added to talk
	role       failover.Home
	channelSeq rotunda.Seq                      // the highest sequence number that any channel has written
	reported   time.Time                        // when talk times were last reported
	users      map[rotunda.SSRC]rotunda.UserID  // every speaker who has been mixed
	talk       map[rotunda.UserID]time.Duration // talk time per user since the last report

	stream         rotunda.StreamID
	mesh           *cascade.Mesh
	logger         *slog.Logger
	timer          *roomTimer
	onTakeover     func()                       // called when this standby takes over; must not block
	onStall        func(h *home, handOver bool) // called after a stall, to check in the log who is home; must not block
	report         func(h *home)                // called when talk times are due; must not block
	ignoreOverload bool                         // see Config.IgnoreOverload

	timeline *timeline

	reporting wait.Mutex // serializes talk time reports

	mu       sync.Mutex // guards what follows
	sources  []desired.Pull
	mixing   bool
	closed   bool
	pulls    pulls
	other    *desired.Pull // the program to watch, of the active home or of the standby; may be nil
	watching *pulled       // the subscription to other
	watches  atomic.Bool   // whether watching is set

	deviceCaptions atomic.Bool // room.Captions.Devices; stored before set is called
}

func (r *server) openHome(stream rotunda.StreamID, active bool) (*home, error) {
	pub, err := r.cfg.Mesh.Publish(stream)
	if err != nil {
		return nil, err
	}
	now := time.Now()
	h := &home{
		stream: stream, pub: pub, mesh: r.cfg.Mesh, metrics: r.cfg.Metrics, logger: r.cfg.Logger, timeline: &r.timeline, onSpeech: &r.onSpeech,
		onTakeover: func() { r.claim(stream.Epoch) }, onStall: r.verifyHome, report: r.reportTalk, role: failover.New(now, stream.Epoch, active, r.backoff.MinTenure(now)), ignoreOverload: r.cfg.IgnoreOverload, idle: true, reported: now.Add(-rand.N(talkEvery)), // rooms that open together do not report together

		lastWords: r.cfg.lastWords, users: map[rotunda.SSRC]rotunda.UserID{}, talk: map[rotunda.UserID]time.Duration{},
	}
	h.timer = r.clocks.newTimer(h.step)
	codecs := opus.Codecs()
	codecs.Cached = func(speaker rotunda.SSRC, packet []byte, loudness uint8, pcm []float32) (pitch int, ok bool) {
		return r.decoded.get(h.users[speaker], packet, loudness, pcm) // the mixer's caller holds h.mixMu
	}
	h.mixer = mix.New(mix.Options{}, codecs, h)
	h.pulls = pulls{mesh: r.cfg.Mesh, options: r.options, logger: r.cfg.Logger, sink: h}
	pub.OnWanted(func() { h.timer.schedule(time.Now()) })
	return h, nil
}

// close stops the program and the recording.
func (h *home) close() {
	h.recordTarget.Store(nil)
	h.stopProgram()
}

// stopProgram stops mixing and unpublishes the program. A recording continues until record stops it.
func (h *home) stopProgram() {
	h.mu.Lock()
	h.closed = true
	h.setLanguages(nil)
	h.updateMixing()
	h.updateSubscriptions()
	h.mu.Unlock()
	h.timer.stop()
	h.pub.Close()
}

// set replaces the speakers to mix, the interpretation languages and the stream to watch.
func (h *home) set(sources []desired.Pull, languages []string, other *desired.Pull) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.sources, h.other = sources, other
	h.setLanguages(languages)
	h.mixMu.Lock()
	h.role.SetAlone(other == nil)
	h.mixMu.Unlock()
	h.updateMixing()
	h.updateSubscriptions()
}

// setEncoding sets the bitrates of the floor and of the channels.
func (h *home) setEncoding(e room.Encoding) {
	h.mixMu.Lock()
	defer h.mixMu.Unlock()
	o := mix.Options{Bitrate: e.Mix, Music: e.Music, ForwardMax: e.ForwardMax}
	h.mixer.SetOptions(o)
	for _, c := range h.channels {
		c.mixer.SetOptions(o)
	}
}

// talkCountSpeakersMin is the number of speakers from which a home mixes even if the program has no subscribers, in
// order to count each speaker's talk time.
const talkCountSpeakersMin = 2

// updateMixing starts or stops mixing. Call it after anything that may change whether the program is needed. The
// program is needed if it or a channel has subscribers, or if the room is recorded or has at least talkCountSpeakersMin speakers.
// Speakers hear each other without the program, but their talk time is counted from its frames. So is the time that earns a
// speaker's device its captions. The caller holds h.mu.
func (h *home) updateMixing() {
	channels, changed := h.updateChannels()
	countsTalk := len(h.sources) >= talkCountSpeakersMin || len(h.sources) > 0 && (h.recordTarget.Load() != nil || h.deviceCaptions.Load())
	wanted := !h.closed && (channels || h.pub.Wanted() || h.writes() && countsTalk)
	if wanted == h.mixing && !changed {
		return
	}
	h.mixing = wanted
	h.mixMu.Lock()
	h.idle = !wanted
	if h.idle {
		h.mixer.Pause()
		h.role.Pause()
	}
	h.mixMu.Unlock()
	h.updateSubscriptions()
	if wanted {
		h.timer.schedule(time.Now())
	}
}

// retainSources updates the mix of a replaced home that is still publishing. It permanently removes every speaker who is
// inaudible or reassigned in v, with their buffered frames, so that mutes and removals apply to the old program too. The
// others follow their speaker's newest session, because a moving host takes the room along.
func (h *home) retainSources(v desired.Room) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.sources = slices.DeleteFunc(v.Pulls(), func(p desired.Pull) bool {
		return p.Muted || !slices.ContainsFunc(h.sources, func(o desired.Pull) bool { return o.SSRC == p.SSRC && o.Language == p.Language })
	})
	h.updateSubscriptions()
}

// updateSubscriptions subscribes to the streams that mixing, recording and failover need, and unsubscribes from the
// others. The caller holds h.mu.
func (h *home) updateSubscriptions() {
	stores := h.recordTarget.Load() != nil || h.lastWords != nil && !h.closed
	switch {
	case stores:
		h.pulls.set(h.sources)
	case h.mixing:
		h.pulls.set(h.mixedSources())
	default:
		h.pulls.set(nil)
	}
	h.pulls.setSpare(!h.writes() && !stores) // a standby discards the frames unless it stores them
	h.watchOther()
}

// frame passes a speaker's frame to the mixers that carry that speaker.
func (h *home) frame(now time.Time, p *desired.Pull, f *rotunda.Frame) {
	h.mixMu.Lock()
	defer h.mixMu.Unlock()
	if h.idle || !h.role.Writes() {
		return
	}
	if h.role.Late(now) {
		// This process has stalled, so another node may have taken over. Drop frames until step has checked.
		return
	}
	h.now = now
	for language, m := range h.mixers {
		if desired.Carries(language, p.Language) {
			m.Push(now, p.SSRC, f)
			h.rearm(now, m)
		}
	}
}

// rearm reschedules step if a mixer's next deadline has moved earlier. The caller holds h.mixMu.
func (h *home) rearm(now time.Time, m *mix.Mixer) {
	next := m.Next()
	if next.Before(now) {
		// During silence, the mixer's deadline can lie in the past. Passing it to role.Due would look like a stall.
		next = now
	}
	if !h.nextStep.IsZero() && next.Before(h.nextStep) {
		h.nextStep = next
		h.role.Due(next)
		h.timer.schedule(next)
	}
}

func (h *home) add(p desired.Pull) {
	h.mixMu.Lock()
	defer h.mixMu.Unlock()
	if p.Language == "" {
		h.mixer.Add(p.SSRC)
	}
	for _, c := range h.channels {
		c.add(p)
	}
	h.users[p.SSRC] = voiceOf(p).user
}

func (h *home) remove(p desired.Pull) {
	h.mixMu.Lock()
	defer h.mixMu.Unlock()
	h.mixer.Remove(p.SSRC)
	for _, c := range h.channels {
		c.mixer.Remove(p.SSRC)
	}
	if h.role.Writes() {
		for _, m := range h.mixers {
			h.rearm(time.Now(), m)
		}
	}
}

// tick runs the mixer ticks that are due and returns the time of the next one. The caller holds h.mixMu.
func (h *home) tick() (next time.Time) {
	for language, m := range h.mixers {
		for h.now = time.Now(); !m.Next().After(h.now); h.now = time.Now() {
			m.Tick(h.now)
		}
		stats := m.TakeStats()
		if stats.Late > 0 && language == "" {
			h.metrics.MixLate.Add(float64(stats.Late))
		}
		if stats.CodecFailures > 0 {
			h.metrics.MixCodecFailures.Add(float64(stats.CodecFailures))
		}
		due := m.Next()
		if !m.Urgent() {
			due = h.timer.onGrid(due)
		}
		if next.IsZero() || due.Before(next) {
			next = due
		}
	}
	return next
}

// WriteFrame publishes a frame from the mixer and adds it to its speakers' talk times. The caller holds h.mixMu.
func (h *home) WriteFrame(f *rotunda.Frame) {
	if !h.role.ShouldWrite(h.now, f.Sources.Len() == 0) {
		return
	}
	h.metrics.MixedFrames.Inc()
	f.Origin = rotunda.Micros(h.timeline.at(h.now)) // the mixer knows only this node's clock
	h.pub.Write(f)
	for i := range f.Sources.Len() {
		h.countTalk(f.Sources.At(i))
		if spoke := h.onSpeech.Load(); spoke != nil {
			(*spoke)(h.users[f.Sources.At(i)], h.now)
		}
	}
}
