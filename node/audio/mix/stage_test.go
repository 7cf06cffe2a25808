package mix_test

import (
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"rotunda"
	"rotunda/node/audio/mix"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
)

// amount returns all with ROTUNDA_THOROUGH, and quick otherwise.
func amount[T any](all, quick T) T {
	if os.Getenv("ROTUNDA_THOROUGH") == "" {
		return quick
	}
	return all
}

// start is when every scene begins; only differences matter.
var start = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

const frame = rotunda.FrameTicks

// talker is a speaker with a microphone, an encoder, a clock of their own and a path to the mixer.
type talker struct {
	ssrc   rotunda.SSRC
	audio  []float32 // what they say, 48 kHz of their own clock
	from   time.Duration
	ppm    float64                                            // how much their clock runs fast
	delay  func(r *rand.Rand, at time.Duration) time.Duration // transit of a packet sent at; negative: lost
	dtx    bool
	stereo bool // audio is interleaved music

	interpreter bool
	unmutesLate bool          // the interpreter is added at from, not at the start
	mutes       time.Duration // when the talker is removed; 0: never
}

type arrival struct {
	at    time.Duration
	ssrc  rotunda.SSRC
	frame rotunda.Frame
	do    func() // replaces the frame
}

// utterance is what one encoder makes of some samples.
type utterance struct {
	first  *float32
	length int
	dtx    bool
}

// encoded remembers utterances: the same words go over many paths, and encoding is what these tests take their time for.
var encoded sync.Map // of utterance: func() ([][]byte, error)

// samples returns the audio of a frame.
func (k talker) samples(i int) []float32 {
	if k.stereo {
		return k.audio[2*i*frame:][:2*frame]
	}
	return k.audio[i*frame:][:frame]
}

// packets encodes what a talker says, one packet a frame.
func (k talker) packets(t testing.TB) [][]byte {
	t.Helper()
	encode, _ := encoded.LoadOrStore(utterance{&k.audio[0], len(k.audio), k.dtx}, sync.OnceValues(func() (out [][]byte, err error) {
		config := opus.EncoderConfig{DTX: k.dtx, Bitrate: 40000}
		if k.stereo {
			config = opus.EncoderConfig{Application: opus.Music, Bitrate: 128_000, LossPercent: -1, Stereo: true}
		}
		enc, err := opus.NewEncoder(config)
		buf := make([]byte, opus.PacketMax)
		for i := 0; err == nil && (i+1)*len(k.samples(0)) <= len(k.audio); i++ {
			var n int
			n, err = enc.Encode(k.samples(i), buf)
			out = append(out, slices.Clone(buf[:n]))
		}
		return out, err
	}))
	out, err := encode.(func() ([][]byte, error))()
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// arrivals sends what a talker says over their path.
func (k talker) arrivals(t testing.TB, r *rand.Rand) (out []arrival) {
	t.Helper()
	seq, pauses := rotunda.Seq(0), false
	for i, payload := range k.packets(t) {
		was := pauses
		if pauses = k.dtx && len(payload) <= 2; pauses && was {
			continue // browsers send the first of them: it tells players to go on with noise
		}
		seq++
		sent := k.from + time.Duration(float64(i+1)*float64(rotunda.FrameDuration)/(1+k.ppm*1e-6))
		late := time.Duration(0)
		if k.delay != nil {
			late = k.delay(r, sent)
		}
		if late < 0 {
			continue
		}
		out = append(out, arrival{at: sent + late, ssrc: k.ssrc, frame: rotunda.Frame{
			Seq: seq, Timestamp: uint32(i*frame) + 4_294_900_000, Level: pcm.Level(k.samples(i)), Payload: slices.Clone(payload),
		}})
	}
	return out
}

// tapped is a mixer whose frames are kept.
type tapped struct {
	*mix.Mixer
	frames  []rotunda.Frame // since the last Tick
	sources []rotunda.SSRC  // of the last frame
}

func tap(o mix.Options, c mix.Codecs) *tapped {
	m := &tapped{}
	m.Mixer = mix.New(o, c, rotunda.FrameWriterFunc(func(f *rotunda.Frame) {
		kept := *f
		kept.Payload = slices.Clone(f.Payload)
		m.frames, m.sources = append(m.frames, kept), nil
		for i := range f.Sources.Len() {
			m.sources = append(m.sources, f.Sources.At(i))
		}
	}))

	return m
}

// Tick returns the newest frame since the last one.
func (m *tapped) Tick(now time.Time) (f rotunda.Frame, ok bool) {
	m.Mixer.Tick(now)
	if ok = len(m.frames) > 0; ok {
		f = m.frames[len(m.frames)-1]
	}
	m.frames = nil
	return f, ok
}

// heard is what a listener got of a scene.
type heard struct {
	audio  []float32 // from the first frame's timestamp on, silence where nothing was sent
	frames []rotunda.Frame
	times  []time.Duration
	mixer  *tapped
}

// play runs a scene of the given length in virtual time.
func play(t testing.TB, length time.Duration, o mix.Options, talkers ...talker) heard {
	t.Helper()
	return playOn(t, tap(o, opus.Codecs()), length, talkers...)
}

// playOn is like play, with the caller's mixer.
func playOn(t testing.TB, m *tapped, length time.Duration, talkers ...talker) heard {
	t.Helper()
	r := rand.New(rand.NewPCG(1, 2))
	var all []arrival
	for _, k := range talkers {
		switch {
		case k.unmutesLate:
			all = append(all, arrival{at: k.from, do: func() { m.AddInterpreter(k.ssrc) }})
		case k.interpreter:
			m.AddInterpreter(k.ssrc)
		default:
			m.Add(k.ssrc)
		}
		if k.mutes > 0 {
			all = append(all, arrival{at: k.mutes, do: func() { m.Remove(k.ssrc) }})
		}
		all = append(all, k.arrivals(t, r)...)
	}
	slices.SortStableFunc(all, func(a, b arrival) int { return int(a.at - b.at) })
	h := heard{mixer: m}
	for now := start; now.Sub(start) < length; {
		if next := m.Next(); len(all) == 0 || next.Before(start.Add(all[0].at)) {
			if next.After(now) {
				now = next
			}
			m.Mixer.Tick(now)
		} else {
			if now = start.Add(all[0].at); all[0].do != nil {
				all[0].do()
			} else {
				m.Push(now, all[0].ssrc, &all[0].frame)
			}
			all = all[1:]
		}
		for _, f := range m.frames {
			h.frames = append(h.frames, f)
			h.times = append(h.times, now.Sub(start))
		}
		m.frames = nil
	}
	h.decode(t)
	return h
}

// decode plays the program as a listener does whose jitter buffer is long enough: in the order of the numbers, with something made up where one is
// missing. After a packet without sound it goes on with noise.
func (h *heard) decode(t testing.TB) {
	t.Helper()
	dec, err := opus.NewDecoder()
	if err != nil {
		t.Fatal(err)
	}
	buf := make([]float32, opus.SamplesMax)
	pauses := false
	frames := slices.Clone(h.frames)
	slices.SortStableFunc(frames, func(a, b rotunda.Frame) int { return int(a.Seq) - int(b.Seq) })
	for i, f := range frames {
		if i > 0 && f.IsKeepalive(frames[i-1].Timestamp) {
			continue
		}
		if i > 0 && f.Seq > frames[i-1].Seq+1 {
			pauses = true // made up in the same way
		}
		for len(h.audio) < int(f.Timestamp) {
			made := make([]float32, min(frame, int(f.Timestamp)-len(h.audio)))
			if pauses && len(made) == frame {
				if _, err := dec.Conceal(made); err != nil {
					t.Fatal(err)
				}
			}
			h.audio = append(h.audio, made...)
		}
		n, err := dec.Decode(f.Payload, buf)
		if err != nil {
			t.Fatal(err)
		}
		pauses = len(f.Payload) <= 2
		h.audio = append(h.audio, buf[:n]...)
	}
}

func tone(hertz, amplitude float64, length time.Duration) []float32 {
	x := make([]float32, int(length.Seconds()*pcm.Rate))
	(&pcm.Tone{Hertz: hertz, Amplitude: amplitude}).Fill(x)
	return x
}

// jittery is a path with loss and a transit of base plus up to spread, evenly.
func jittery(base, spread time.Duration, loss float64) func(*rand.Rand, time.Duration) time.Duration {
	return func(r *rand.Rand, _ time.Duration) time.Duration {
		if r.Float64() < loss {
			return -1
		}
		return base + time.Duration(r.Float64()*float64(spread))
	}
}
