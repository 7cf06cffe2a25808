package mix

import (
	"time"

	"rotunda"
	"rotunda/node/audio/jitter"
	"rotunda/node/audio/loudness"
	"rotunda/node/audio/pcm"
)

const (
	longest = 3 * window // a packet of the mesh
	// scratchSize holds the longest packet that decodes, and what stretching adds.
	scratchSize = 5760 + lagMax
	// skipLevel is the level the sender gives to silence; such packets are decoded only directly after a voice.
	skipLevel = 70
	// fadeTicks is over how much audio is faded out where it ends in silence: 2.5 ms.
	fadeTicks = 120
	// far is how many samples from its time a voice is brought back twice as fast: 60 ms.
	far = 3 * window
	// loudFall is by how many dB a speaker's remembered loudness falls in one frame.
	loudFall = .4
	// popsMax bounds the pieces that one window is made of; pieces are at least 2.5 ms.
	popsMax = window/fadeTicks + 2
)

// speaker is one person's way into the mix.
type speaker struct {
	// A forwarded packet needs the fields from here to jit, so they share cache lines.
	ssrc        rotunda.SSRC
	says        bool // the sender reports its audio levels
	interpreter bool // added with AddInterpreter
	active      bool
	loud        float64     // level in dB above silence, falling slowly
	voice       time.Time   // the last window above the threshold; zero: none
	arriving    packetStats // of the packets as they arrive
	noise       noiseFloor
	jit         jitter.Buffer

	dec  Decoder   // nil until needed, and again after a long silence
	used time.Time // window in which it decoded last

	adjusted time.Time // window in which its delay was corrected last

	fifo *[window + longest + lagMax]float32 // decoded and not yet mixed; nil until needed
	n    int                                 // samples in it

	playing packetStats // of the packets as they leave the jitter buffer
	spoke   time.Time   // when a packet with a voice last went into the jitter buffer
	level   uint8       // as measured here last, if says is false
	guess   int         // counts the packets without a level, to measure one in measureEvery

	meter *loudness.Meter // nil until ducking needs it
	aside bool            // active but not mixed, because the mix is full
	gain  float32         // at the end of the last window

	primer  [rotunda.PayloadMax]byte // the last packet that was not decoded: the decoder's run-up
	primerN int
}

func newSpeaker(ssrc rotunda.SSRC) *speaker {
	return &speaker{ssrc: ssrc, jit: *jitter.New(), level: pcm.Silence, guess: -1}
}

// restart forgets the audio on its way. The decoder stays: what follows is usually the same voice.
func (s *speaker) restart() {
	s.jit.Reset()
	s.n, s.primerN = 0, 0
}

// fill gets the speaker's next window into the fifo, or as much of it as there is.
func (m *Mixer) fill(now time.Time, s *speaker) {
	if s.fifo == nil {
		s.fifo = new([window + longest + lagMax]float32)
	}
	for range popsMax {
		if s.n >= window {
			return
		}
		it := s.jit.Pop(m.clock, s.n)
		if it.Kind == jitter.Silence {
			s.playing.paused = s.playing.paused || s.playing.level > onsetLevel // the packet that says so may be lost
			if !m.pause(s) {
				s.fadeOut()
			}
			return
		}
		x := m.measure(s, &it)
		if m.trySolo(now, s, it) {
			return
		}
		s.silence(it.Offset)
		if it.Kind == jitter.Play && m.skip(s, it) {
			if x != nil {
				s.primerN = 0
			}
			continue
		}
		if x == nil {
			x = m.decode(s, it)
		}
		if it.Kind == jitter.Play {
			x = m.adjust(s, x, it.Adjust)
		}
		s.n += copy(s.fifo[s.n:], x)
	}
}

// measure decodes a packet whose sender does not say how loud it is, and finds out; x is nil where the sender says.
func (m *Mixer) measure(s *speaker, it *jitter.Item) (x []float32) {
	if it.Kind != jitter.Play || s.says {
		return nil
	}
	x = m.decode(s, *it)
	it.Level = pcm.Level(x)
	s.level = it.Level
	return x
}

// pause fills the window of a speaker who pauses while the others talk with the noise of the room behind them, and reports whether it did.
func (m *Mixer) pause(s *speaker) bool {
	if !s.playing.paused || s.playing.sound >= skipLevel || s.dec == nil || !s.active && !m.behind(s) {
		return false
	}
	s.n += copy(s.fifo[s.n:window], m.decode(s, jitter.Item{Kind: jitter.Conceal, Ticks: window}))
	return true
}

// skip leaves a packet alone that nobody is to hear, and reports whether it did.
func (m *Mixer) skip(s *speaker, it jitter.Item) bool {
	// An active speaker's first silent packet is decoded, because the codec delays the end of the voice into it.
	if s.active && min(it.Level, s.playing.previous) < skipLevel || m.behind(s) {
		return false
	}
	noise := s.noise.level != 0 && it.Level > m.threshold(s) && s.gain == 0 // it would be decoded and then not mixed
	if it.Level < skipLevel && !s.playing.paused && !noise {
		if s.aside = !m.place(s, it.Level); !s.aside || s.gain > 0 { // who has just lost the place is faded out
			return false
		}
		s.hear(m.clock, it.Level, m.threshold(s))
	}
	s.primerN = copy(s.primer[:], it.Payload)
	m.stats.Skipped++
	s.silence(m.adjustSilence(it))
	return true
}

// adjustSilence is the length of a silent packet after correcting the delay, which nobody hears here.
func (m *Mixer) adjustSilence(it jitter.Item) int {
	take := max(-lagMax, min(it.Adjust, it.Ticks-fadeTicks))
	m.count(take)
	return it.Ticks - take
}

// decode makes the audio of an item; a packet that does not decode is silence.
func (m *Mixer) decode(s *speaker, it jitter.Item) []float32 {
	m.begin()
	x := m.scratch[:it.Ticks]
	if !m.decoder(s) {
		m.stats.Corrupt++
		clear(x)
		return x
	}
	if s.primerN > 0 {
		_, _ = s.dec.Decode(s.primer[:s.primerN], m.scratch[:]) // only for the state it leaves
		s.primerN = 0
	}
	s.used = m.clock
	var n int
	var err error
	switch it.Kind {
	case jitter.Play:
		m.stats.Decoded++
		n, err = s.dec.Decode(it.Payload, m.scratch[:])
	case jitter.Repair:
		n, err = s.dec.DecodeLost(it.Payload, x)
	case jitter.Conceal:
		n, err = s.dec.Conceal(x)
	default:
		panic("mix: nothing to decode")
	}
	if err != nil || n > longest || !sound(pcm.Power(m.scratch[:n])) {
		m.stats.Corrupt++
		clear(x)
		return x
	}
	return m.scratch[:n]
}

func (m *Mixer) decoder(s *speaker) bool {
	if s.dec == nil {
		dec, err := m.codecs.NewDecoder()
		if err != nil {
			return false
		}
		s.dec = dec
	}
	return true
}

// adjust shortens or stretches a decoded packet by up to the given number of samples. In a voice it does so seldom enough
// that speech gets faster or slower by a sixth or so, twice that when it is far from its time.
func (m *Mixer) adjust(s *speaker, x []float32, by int) []float32 {
	rest := 3 * rotunda.FrameDuration
	if by > far || by < -far {
		rest = 2 * rotunda.FrameDuration
	}
	if by == 0 || m.clock.Sub(s.adjusted) < rest && pcm.Power(x) > faint {
		return x
	}
	before := len(x)
	if by > 0 {
		x = shorten(x, by)
	} else {
		x = stretch(x, -by)
	}
	if len(x) != before {
		s.adjusted = m.clock
	}
	m.count(before - len(x))
	return x
}

func (m *Mixer) count(taken int) {
	if taken > 0 {
		m.stats.Shortened += uint64(taken)
	} else {
		m.stats.Stretched += uint64(-taken)
	}
}

func (s *speaker) silence(n int) {
	n = max(0, min(n, len(s.fifo)-s.n))
	clear(s.fifo[s.n : s.n+n])
	s.n += n
}

// fadeOut ends what is in the fifo softly and fills the window with silence.
func (s *speaker) fadeOut() {
	if s.n == 0 {
		return
	}
	end := s.fifo[:s.n]
	end = end[max(0, len(end)-fadeTicks):]
	for i := range end {
		end[i] *= 1 - float32(i+1)/float32(len(end))
	}
	s.silence(window - s.n)
}

// take moves one window from the fifo to x; it reports false when the speaker has nothing to say.
func (s *speaker) take(x *[window]float32) bool {
	if s.n == 0 {
		return false
	}
	copy(x[:], s.fifo[:window])
	s.n = copy(s.fifo[:], s.fifo[window:max(s.n, window)])
	return true
}

// hear judges a window by its level: is it a voice, and how loud.
func (s *speaker) hear(now time.Time, level, threshold uint8) {
	s.loud = max(s.loud, float64(pcm.Silence-min(level, pcm.Silence)))
	if level <= threshold {
		s.voice = now
	}
}
