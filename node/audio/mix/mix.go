// Package mix makes a room's program out of its speakers' microphones, at the room's home: it decodes who talks, mixes with
// a limiter, and encodes one frame every 20 ms that lists the active speakers (RFC 3550 §7.1, a mixer and its CSRC list).
//
// Its invariant: what a frame says is true of its sound. Sources are those who are in it, loudest first; the timestamp runs
// with the wall clock, silence included; nothing that is mixed clips. Silence costs next to nothing: who is silent is not decoded, and
// while all are, one small frame every 400 ms is all that is made. A crowd that talks at once costs no more than a few of them do: the
// loudest are mixed (places.go). While one person alone is heard, the program is that person's own
// packets, each the moment it comes (solo.go): nothing is buffered, decoded or encoded. After an overlap, gaps between
// words may be shortened to keep the program on time (overlap.go). An interpreter's voice attenuates the others (duck.go).
//
// The package is pure: the clock is an argument, the codec an interface. A Mixer is not safe for concurrent use. Push and
// Tick allocate nothing of their own; a codec's state is made when somebody speaks for the first time in a long while.
package mix

import (
	"slices"
	"time"

	"rotunda"
	"rotunda/node/audio/jitter"
	"rotunda/node/audio/pcm"
)

// Decoder makes 48 kHz mono audio of one speaker's packets. Errors are those of the packet; the decoder stays usable.
type Decoder interface {
	Decode(packet []byte, pcm []float32) (samples int, err error)
	DecodeLost(next []byte, pcm []float32) (samples int, err error) // fills pcm with the packet before next
	Conceal(pcm []float32) (samples int, err error)                 // fills pcm
}

// Encoder makes one packet of rotunda.FrameTicks samples and returns its length. Reset makes the next packet one that needs none before it.
type Encoder interface {
	Encode(pcm []float32, packet []byte) (int, error)
	Reset()
	Independent(yes bool)
	SetFast(fast bool) // trades in-band error correction for CPU time
}

// Codecs makes codecs when they are needed: a decoder holds a fifth of a megabyte and an encoder two, so those who are silent
// for long have none.
type Codecs struct {
	NewDecoder func() (Decoder, error)
	NewEncoder func(Options) (Encoder, error)
}

// Options are the mixer's settings; the zero value is the default.
type Options struct {
	Bitrate     int           // of the program, bit/s; 0 means 32,000
	ForwardMax  int           // the highest mean bitrate of a speaker that is forwarded, bit/s; 0 means 200,000
	LossPercent int           // loss that its in-band error correction is sized for; 0 means 10, negative: no error correction
	Complexity  int           // how hard the encoder tries, 1 to 10; 0 means 2: more costs a tenth of the mixing for what measures the same
	Threshold   uint8         // level in -dBov up to which a speaker is heard; 0 means 55
	Hangover    time.Duration // how long a voice counts as going on after it fell below the threshold; 0 means 400 ms
	Refresh     time.Duration // from one frame to the next while all are silent; 0 means 400 ms, as Opus' DTX
	Release     time.Duration // silence after which a codec's memory is given back; 0 means 30 s
}

func (o Options) filled() Options {
	if o.Bitrate == 0 {
		o.Bitrate = 32000
	}
	if o.ForwardMax == 0 {
		o.ForwardMax = forwardBitrateMax
	}
	if o.LossPercent == 0 {
		o.LossPercent = 10
	}
	if o.Complexity == 0 {
		o.Complexity = 2
	}
	if o.Threshold == 0 {
		o.Threshold = 55
	}
	if o.Hangover == 0 {
		o.Hangover = 400 * time.Millisecond
	}
	if o.Refresh == 0 {
		o.Refresh = 400 * time.Millisecond
	}
	if o.Release == 0 {
		o.Release = 30 * time.Second
	}
	return o
}

// SpeakersMax bounds the stage of one mixer: everybody on stage (room.StageMax).
const SpeakersMax = 100

const (
	window = rotunda.FrameTicks
	// tail is how many frames follow the last voice: they carry what look-ahead still holds, and leave the players' decoders on silence.
	tail = 3
	// early is how much before its time a tick is taken for a timer's inaccuracy.
	early = rotunda.FrameDuration / 2
	// jump is how far the caller may fall behind and catch up, frame by frame; beyond it the frames are left out.
	jump = 200 * time.Millisecond
	// idleAfter is how long the mixer keeps running after the last audible packet, to cover the hangover and background noise.
	idleAfter = behindMax + time.Second
	// behindMax is how long the rooms behind several people who pause are heard together. After that one is enough: it is softer by 3 dB at most.
	behindMax = 4 * time.Second
	// lagTicks is for how many ticks a caller who does not catch up may lag a whole frame before the clock moves on.
	lagTicks = 25
)

// stillness is an Opus packet of 20 ms digital silence (one CELT frame with the silence flag; RFC 6716 §4.3), for when the encoder is
// gone. A decoder starts afresh behind it, as the next encoder does.
var stillness = [...]byte{0xf8, 0xff, 0xfe}

// Stats counts what a mixer did.
type Stats struct {
	Frames, Refreshes     uint64       // frames with sound, and in silence
	Passed                uint64       // of the former, a speaker's own packets
	Decoded, Skipped      uint64       // packets decoded, and left alone because they were silent
	Corrupt, EncodeFailed uint64       // packets that would not decode, frames that could not be made
	Unknown               uint64       // frames pushed for somebody who was not added
	Shortened, Stretched  uint64       // samples taken out of and put into voices to hold their delay
	Jitter                jitter.Stats // of all speakers so far
}

// Mixer makes one room's program. Make it with New.
type Mixer struct {
	// A forwarded packet needs the fields from here to solo, so they share cache lines.
	last  *speaker // the speaker who was active most recently
	out   rotunda.FrameWriter
	opt   Options
	seq   rotunda.Seq
	clock time.Time     // start of the window mixed last; zero before the first tick
	heard time.Time     // the last window with an active speaker
	made  rotunda.Frame // the frame passed to out
	stats Stats
	solo  solo

	codecs   Codecs
	speakers []*speaker // by SSRC

	lag        int       // ticks in a row that came a frame or more late
	ts         uint32    // timestamp of the window mixed last
	sent       time.Time // window of the frame sent last
	stir       time.Time // when a packet came last that may be heard
	overloaded bool      // see SetOverloaded
	rest       int       // frames still to follow the last voice

	crowd time.Time // window in which more than one was active last
	duck  ducking
	// For this many more frames, the current overlap counts as short and is encoded in the fast mode.
	shortLeft, fastLeft int

	enc      Encoder
	encoded  time.Time // window in which it had sound to encode last
	*work              // nil: nothing is mixed
	limit    limiter
	packet   [rotunda.PayloadMax]byte
	gone     jitter.Stats // of speakers who were removed, and of forwarded frames
	reported uint64       // see TakeLate
}

// work is what mixing needs, and passing on does not.
type work struct {
	sum     [window]float32
	part    [window]float32 // one speaker's share of it
	scratch [scratchSize]float32
}

// begin makes what mixing needs.
func (m *Mixer) begin() {
	if m.work == nil {
		m.work = new(work)
	}
}

// New makes a mixer of nobody. Sequence numbers start at 1 and timestamps at 0; a new program epoch is a new mixer. Push and Tick give each
// frame of the program to out, which must not call back; out may change the frame.
func New(o Options, c Codecs, out rotunda.FrameWriter) *Mixer {
	return &Mixer{opt: o.filled(), codecs: c, out: out, limit: newLimiter()}
}

// Add puts a speaker on stage, or begins a new epoch of the microphone of one who is: what is still buffered is forgotten.
// It reports false when SpeakersMax are there already.
func (m *Mixer) Add(ssrc rotunda.SSRC) bool { return m.addSpeaker(ssrc, false) }

func (m *Mixer) addSpeaker(ssrc rotunda.SSRC, interpreter bool) bool {
	defer m.updateInterpreters()
	i, ok := m.find(ssrc)
	if ok {
		m.solo.endFor(m, m.speakers[i])
		m.speakers[i].restart()
		m.speakers[i].interpreter = interpreter
		return true
	}
	if len(m.speakers) >= SpeakersMax {
		return false
	}
	m.speakers = slices.Insert(m.speakers, i, newSpeaker(ssrc))
	m.speakers[i].interpreter = interpreter
	return true
}

// Remove takes a speaker off stage: nothing of theirs is in the next frame.
func (m *Mixer) Remove(ssrc rotunda.SSRC) {
	if i, ok := m.find(ssrc); ok {
		m.solo.endFor(m, m.speakers[i])
		add(&m.gone, m.speakers[i].jit.Stats())
		if m.last == m.speakers[i] {
			m.last = nil
		}
		m.speakers = slices.Delete(m.speakers, i, i+1)
		m.updateInterpreters()
	}
}

func (m *Mixer) find(ssrc rotunda.SSRC) (int, bool) {
	return slices.BinarySearchFunc(m.speakers, ssrc, func(s *speaker, id rotunda.SSRC) int {
		switch {
		case s.ssrc < id:
			return -1
		case s.ssrc > id:
			return 1
		}
		return 0
	})
}

// Push takes a frame of a speaker that arrived now. It is the program's next one, or kept until its time. Frames of somebody who was not
// added are dropped. Afterwards Next may be earlier than it was.
func (m *Mixer) Push(now time.Time, ssrc rotunda.SSRC, f *rotunda.Frame) {
	s := m.last // usually the same, which saves the search
	if s == nil || s.ssrc != ssrc {
		i, ok := m.find(ssrc)
		if !ok {
			m.stats.Unknown++
			return
		}
		s = m.speakers[i]
	}
	level := m.levelOf(s, f)
	s.noise.observe(f.Payload, level)
	plain := s.arriving.observe(f.Payload, level, m.opt.ForwardMax)
	if m.solo.speaker == s && plain {
		m.forward(now, s, f, level)
		return
	}
	if plain && m.mayForward(now, s) && (m.startsSolo(s, level) || m.overloaded && m.displacesSolo(s, level)) {
		if m.solo.speaker != nil { // who pauses
			m.solo.end(m, now)
		}
		m.solo.begin(m, now, s, f.Seq, f.Timestamp)
		m.forward(now, s, f, level)
		return
	}
	voice := level <= m.threshold(s) && !s.arriving.paused && !m.overloaded
	if voice {
		s.spoke = now
	}
	if m.solo.speaker == s || m.solo.speaker != nil && voice {
		if m.solo.speaker != s {
			m.beginOverlap(now, s)
		}
		m.resumeMixing(now)
	}
	if level < skipLevel {
		m.stir = now
	}
	if voice {
		s.jit.PushSpeech(now, f)
	} else {
		s.jit.Push(now, f)
	}
}

// Next is when the next Tick is due; the zero time means at once. A caller that woke late calls Tick until Next is after now.
func (m *Mixer) Next() time.Time {
	switch {
	case m.clock.IsZero():
		return time.Time{}
	case m.solo.speaker != nil:
		return m.solo.due(m)
	case !m.Mixes():
		return m.sent.Add(m.opt.Refresh)
	}
	return m.clock.Add(rotunda.FrameDuration)
}

// Mixes reports whether there may be something to mix. Else Next may be some milliseconds later, and nobody hears it.
func (m *Mixer) Mixes() bool {
	return m.solo.speaker == nil && (m.rest > 0 || m.clock.Sub(m.stir) <= idleAfter)
}

// Tick mixes the next 20 ms, if it is time. In silence, and while somebody is heard alone, it only says now and then that the room is
// still there.
func (m *Mixer) Tick(now time.Time) {
	if m.solo.speaker != nil {
		m.solo.tick(m, now)
		return
	}
	if !m.advance(now) {
		return
	}
	if m.enc == nil && m.clock.Sub(m.stir) > idleAfter { // there is nothing to mix
		m.release(m.clock)
		m.work = nil
		if m.rest == 0 {
			m.emitRefresh(now)
			return
		}
		m.rest--
		m.emitSilence(now)
		return
	}
	if m.overloaded && m.forwardLoudest(now) {
		return
	}
	m.begin()
	m.sum = [window]float32{}
	active := m.mixSpeakers(now)
	if m.solo.speaker != nil { // one of them is alone from here on
		return
	}
	if active {
		m.heard, m.rest = m.clock, tail
	}
	m.release(m.clock)
	switch {
	case active:
		m.encoded = m.clock
	case m.rest == 0:
		m.emitRefresh(now)
		return
	default:
		m.rest--
	}
	m.encode(now, active)
}

// release gives back the codecs that nobody has needed for long.
func (m *Mixer) release(now time.Time) {
	if m.enc != nil && now.Sub(m.encoded) > m.opt.Release {
		m.enc = nil
	}
	for _, s := range m.speakers {
		if s.dec != nil && now.Sub(s.used) > m.opt.Release {
			s.dec, s.fifo, s.n = nil, nil, 0
		}
	}
}

// Pause lets go of all codecs and of everything buffered, for as long as nobody takes the program; sequence and timestamps go on at the next Tick.
func (m *Mixer) Pause() {
	if m.solo.speaker != nil {
		m.solo.end(m, m.solo.sent)
	}
	m.enc = nil
	m.rest = 0
	for _, s := range m.speakers {
		s.restart()
		s.dec = nil
	}
}

// Active appends the speakers heard in the last frame, loudest first, to dst.
func (m *Mixer) Active(dst []rotunda.SSRC) []rotunda.SSRC {
	var s rotunda.Sources
	m.listSpeakers(&s)
	for i := range s.Len() {
		dst = append(dst, s.At(i))
	}
	return dst
}

// Target is the delay that a speaker's jitter buffer aims at, 0 for somebody unknown.
func (m *Mixer) Target(ssrc rotunda.SSRC) time.Duration {
	if i, ok := m.find(ssrc); ok {
		return m.speakers[i].jit.Target()
	}
	return 0
}

// Stats returns the counts so far.
func (m *Mixer) Stats() Stats {
	st := m.stats
	st.Jitter = m.gone
	for _, s := range m.speakers {
		add(&st.Jitter, s.jit.Stats())
	}
	return st
}

// TakeLate returns how many frames of speech have come too late to be played since the previous call.
func (m *Mixer) TakeLate() uint64 {
	before := m.reported
	m.reported = m.Stats().Jitter.Missed
	return m.reported - before
}

func add(to *jitter.Stats, s jitter.Stats) {
	to.Played += s.Played
	to.Repaired += s.Repaired
	to.Concealed += s.Concealed
	to.Late += s.Late
	to.Duplicate += s.Duplicate
	to.Discarded += s.Discarded
	to.Missed += s.Missed
	to.Restarts += s.Restarts
}

// advance moves the clock on by one window and reports false when it is not time yet. The clock is the grid of 20 ms that
// the earliest ticks define: a tick that comes late does not move it.
func (m *Mixer) advance(now time.Time) bool {
	if m.clock.IsZero() {
		m.clock = now
		return true
	}
	ahead := now.Sub(m.clock) - rotunda.FrameDuration
	if ahead < -early {
		return false
	}
	m.clock = m.clock.Add(rotunda.FrameDuration)
	m.ts += window
	m.lag++
	switch {
	case ahead < 0:
		m.clock, m.lag = now, 0
	case ahead < rotunda.FrameDuration:
		m.lag = 0
	case ahead > jump || m.lag > lagTicks:
		whole := ahead.Truncate(rotunda.FrameDuration)
		m.clock = m.clock.Add(whole)
		m.ts += uint32(whole/rotunda.FrameDuration) * window
		m.lag = 0
	}
	return true
}

// mixSpeakers adds everybody's next 20 ms to sum and reports whether anybody is active.
func (m *Mixer) mixSpeakers(now time.Time) (active bool) {
	heard := 0
	m.adaptDucking()
	for _, s := range m.speakers {
		s.loud = max(0, s.loud-loudFall)
		m.fill(now, s)
		if m.solo.speaker != nil {
			return true
		}
		m.add(s)
		if s.active {
			heard++
			m.last = s
		}
	}
	if heard > 1 {
		m.crowd = m.clock
	}
	return heard > 0
}

// add adds what is in a speaker's fifo for this window to sum, if they are heard.
func (m *Mixer) add(s *speaker) {
	sounds := s.take(&m.part)
	if sounds && !s.playing.paused {
		s.hear(m.clock, pcm.Level(m.part[:]), m.threshold(s))
		m.measureLoudness(s)
		m.trackInterpreter(s)
	}
	talks := !s.voice.IsZero() && m.clock.Sub(s.voice) < m.opt.Hangover
	s.aside = s.aside && talks
	s.active = talks && !s.aside
	to, over := float32(0), window
	if s.active {
		if to = m.gainOf(s); to >= s.gain { // ducking takes a whole window, to avoid a click
			over = limitBlock
		}
	} else if m.behind(s) {
		to, m.rest = m.gainOf(s), tail
	}
	if sounds && (to > 0 || s.gain > 0) {
		addRamp(m.sum[:], m.part[:], s.gain, to, over)
	}
	s.gain = to
}

// behind reports whether the room behind a speaker who pauses is heard: until one of them can be passed on, or has been away for too long.
func (m *Mixer) behind(s *speaker) bool {
	return s.playing.paused && s.playing.sound < skipLevel && s.gain > 0 && m.clock.Sub(s.voice) < m.opt.Hangover+behindMax
}
