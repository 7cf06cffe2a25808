// Package mix makes a room's program from its speakers' frames (RFC 3550 §7.1).
//
// Its invariant: a voice that is speaking keeps its timeline, to the sample. The program is a grid of 20 ms slots, and each
// speaker's frames map to slots by an offset that changes in that speaker's pauses (schedule.go). A slot with one voice is that
// speaker's own packet. A slot with several is their sum, aligned so that the two kinds can follow each other (program.go).
// A slot leaves as soon as its frames have arrived, so only the listener has a jitter buffer.
//
// The package is pure: the clock is an argument, and the codec an interface. A Mixer is not safe for concurrent use.
package mix

import (
	"cmp"
	"slices"
	"time"

	"rotunda"
)

// Decoder decodes one speaker's packets at 48 kHz. Its results count the samples of one channel.
type Decoder interface {
	Decode(packet []byte, pcm []float32) (samples int, err error)
	DecodeLost(next []byte, pcm []float32) (samples int, err error) // fills pcm with the packet before next
	Conceal(pcm []float32) (samples int, err error)                 // fills pcm
	Pitch() int                                                     // the pitch period of the last packet in samples, or 0 if it has none
}

// Encoder encodes 20 ms at a time.
type Encoder interface {
	Encode(pcm []float32, packet []byte) (length int, err error)
	Independent(yes bool) // makes packets that do not depend on earlier ones
	LowVoices(yes bool)   // selects cheaper encoding for low-pitched voices
	Delay() int           // the samples by which the decoded audio lags behind the input
}

// Codecs creates codecs for one channel, or for two interleaved ones. The mixer replaces a codec that has returned an error.
type Codecs struct {
	NewDecoder func(channels int) (Decoder, error)
	NewEncoder func(channels, bitrate int) (Encoder, error)
	// Cached fills pcm with the mono audio of a speaker's packet, if that was just decoded to measure its rotunda.Frame.Loudness. It may be nil.
	Cached func(speaker rotunda.SSRC, packet []byte, loudness uint8, pcm []float32) (pitch int, ok bool)
}

// Options holds a mixer's bitrates in bit/s. The zero value is the default.
type Options struct {
	Bitrate    int // of a mono mix; 0 means 64,000
	Music      int // of a stereo mix; 0 means 128,000
	ForwardMax int // a speaker whose mean bitrate is higher is re-encoded; 0 means 200,000
}

// SpeakersMax is the capacity of a mixer. It equals room.StageMax.
const SpeakersMax = 100

const (
	window = rotunda.FrameTicks
	// releaseAfter is for how many slots an unused codec is kept: 30 s. Each holds a few hundred kilobytes.
	releaseAfter = 1500
)

// Stats counts what a mixer did.
type Stats struct {
	Forwarded, Mixed uint64 // frames of the program
	Decoded          uint64 // packets
	Late             uint64 // frames of speech that came after their successors were mixed
	CodecFailures    uint64
	Refused          uint64 // frames of unknown speakers, or that are not 20 ms of Opus
}

// Mixer makes one room's program. Create it with New.
type Mixer struct {
	out      rotunda.FrameWriter
	opt      Options
	speakers []*speaker // by SSRC
	lead     *speaker   // whose packets are forwarded, also in pauses; may be nil
	schedule
	program
	loudest    peak
	overloaded bool
	stats      Stats

	scratch []*speaker // has room for all speakers
	codecs  Codecs
	duck    ducking
}

// New returns a mixer without speakers. Sequence numbers start at 1 and timestamps at 0. Push and Tick pass each frame of the
// program to out, which may change the frame and must not call the mixer.
func New(o Options, c Codecs, out rotunda.FrameWriter) *Mixer {
	m := &Mixer{codecs: c, out: out}
	m.SetOptions(o)
	return m
}

// SetOptions changes the bitrates.
func (m *Mixer) SetOptions(o Options) {
	o = Options{cmp.Or(o.Bitrate, 64_000), cmp.Or(o.Music, 128_000), cmp.Or(o.ForwardMax, 200_000)}
	if o.ForwardMax > m.opt.ForwardMax {
		for _, s := range m.speakers {
			s.rate = rateMeter{}
		}
	}
	m.opt = o
}

// SetOverloaded sets whether the node is overloaded. An overloaded mixer forwards only the loudest speaker.
func (m *Mixer) SetOverloaded(on bool) { m.overloaded = on }

// Add adds a speaker, or starts a new stream of one who is known. It reports false if the mixer is full.
func (m *Mixer) Add(ssrc rotunda.SSRC) bool { return m.addSpeaker(ssrc, false) }

func (m *Mixer) addSpeaker(ssrc rotunda.SSRC, interpreter bool) bool {
	m.Remove(ssrc)
	if len(m.speakers) >= SpeakersMax {
		return false
	}
	if len(m.speakers) == 1 && !m.zero.IsZero() { // a Replay has no clock
		m.catchUpClock()
	}
	i, _ := m.find(ssrc)
	m.speakers = slices.Insert(m.speakers, i, newSpeaker(ssrc, interpreter))
	m.scratch = make([]*speaker, len(m.speakers))
	m.updateInterpreters()
	return true
}

// Remove removes a speaker, and discards their waiting audio.
func (m *Mixer) Remove(ssrc rotunda.SSRC) {
	if i, ok := m.find(ssrc); ok {
		m.withdraw(m.speakers[i])
		m.speakers = slices.Delete(m.speakers, i, i+1)
		m.wake = m.now // the others may have waited for this speaker
		m.updateInterpreters()
	}
}

// Has reports whether a speaker was added and not removed.
func (m *Mixer) Has(ssrc rotunda.SSRC) bool {
	_, ok := m.find(ssrc)
	return ok
}

func (m *Mixer) find(ssrc rotunda.SSRC) (int, bool) {
	return slices.BinarySearchFunc(m.speakers, ssrc, func(s *speaker, id rotunda.SSRC) int { return cmp.Compare(s.ssrc, id) })
}

// Pause discards all codecs and waiting audio. Sequence numbers and timestamps continue afterwards.
func (m *Mixer) Pause() {
	for i, s := range m.speakers {
		m.withdraw(s)
		m.speakers[i] = newSpeaker(s.ssrc, s.interpreter)
	}
	m.dropHeld()
	m.bus, m.tail = nil, 0
}

// Push adds a speaker's frame that has just arrived, and emits the slots that it completes. Next may be earlier afterwards.
func (m *Mixer) Push(now time.Time, ssrc rotunda.SSRC, f *rotunda.Frame) {
	m.setClock(now)
	s, in := m.classify(ssrc, f)
	if s == nil {
		return
	}
	if in.index = s.path.observe(m.now, f); !s.enqueue(in) && !m.forwardLate(s, &in) && in.voice {
		m.stats.Late++
	}
	m.pump()
}

// Tick emits the frames that are due.
func (m *Mixer) Tick(now time.Time) {
	m.setClock(now)
	if m.pump(); m.now >= m.idleAt() {
		m.idle()
	}
	if m.bus != nil && m.cursor-m.bus.used > releaseAfter {
		m.bus = nil
	}
	for _, s := range m.speakers {
		if s.track != nil && m.cursor-s.track.slot > releaseAfter {
			s.track = nil
		}
	}
}

// Next returns when Tick is due. The zero time means at once. Call Tick until Next is in the future.
func (m *Mixer) Next() time.Time {
	if m.zero.IsZero() {
		return m.zero
	}
	return m.zero.Add(min(m.wake, m.idleAt()))
}

// Urgent reports whether audio waits for the next Tick. Otherwise that Tick may be a few milliseconds late.
func (m *Mixer) Urgent() bool { return m.wake != never || m.held.mixed || m.ends() }

// Stats returns the counts so far.
func (m *Mixer) Stats() Stats { return m.stats }

// TakeStats returns the counts and resets them.
func (m *Mixer) TakeStats() (s Stats) {
	s, m.stats = m.stats, Stats{}
	return s
}
