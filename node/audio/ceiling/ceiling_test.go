package ceiling_test

import (
	"bytes"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"rotunda"
	"rotunda/node/audio/ceiling"
	"rotunda/node/audio/ceiling/ceilingtest"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
)

var start = time.Unix(1e9, 0)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// result holds the audio that a listener receives from some speakers.
type result struct {
	loudest, late float64 // of the sum, in LUFS; late ignores the first 400 ms
	changed       []int   // frames of each speaker that were replaced or dropped
	limited       []rotunda.SSRC
}

// play measures, limits, decodes and sums the speakers' packets. A nil packet is lost before the speaker's node.
func play(speakers ...[][]byte) (r result) {
	var group ceiling.Group
	sum, samples := make([]float32, 2*opus.FrameSamples*len(speakers[0])), make([]float32, 2*opus.FrameSamples)
	var steps []func(n int)
	r.changed = make([]int, len(speakers))
	for i, packets := range speakers {
		meter, limiter, decoder := new(ceiling.Meter), group.NewLimiter(rotunda.SSRC(i+1), ""), must(opus.Codecs().NewDecoder(2))
		steps = append(steps, func(n int) {
			var f *rotunda.Frame
			if packets[n] != nil {
				sent := frame(n, packets[n])
				meter.Measure(sent)
				if f = limiter.Limit(start.Add(time.Duration(n)*rotunda.FrameDuration), sent); f == nil || !bytes.Equal(f.Payload, packets[n]) {
					r.changed[i]++
				}
			}
			if f == nil {
				must(decoder.Conceal(samples))
			} else {
				must(decoder.Decode(f.Payload, samples))
			}
			for k, v := range samples {
				sum[n*len(samples)+k] += v
			}
		})
	}
	for n := range speakers[0] {
		for _, step := range steps {
			step(n)
		}
	}
	r.loudest, r.late = ceilingtest.Loudest(sum), ceilingtest.Loudest(sum[20*len(samples):])
	r.limited = group.Limited(start.Add(time.Duration(len(speakers[0])) * rotunda.FrameDuration))
	return r
}

func frame(n int, payload []byte) *rotunda.Frame {
	return &rotunda.Frame{Seq: rotunda.Seq(n + 1), Timestamp: uint32(n-30) * rotunda.FrameTicks, Level: pcm.Silence, Payload: payload}
}

func measured(packets [][]byte) (frames []*rotunda.Frame) {
	var meter ceiling.Meter
	for n, p := range packets {
		frames = append(frames, frame(n, p))
		meter.Measure(frames[n])
	}
	return frames
}

// speech returns synthetic speech whose loudest 400 ms have the given loudness.
func speech(seed uint64, lufs float64) [][]byte {
	return must(ceilingtest.Encode(opus.EncoderConfig{Application: opus.LowDelay, Bitrate: 64000}, speechSamples(seed, lufs)))
}

func speechSamples(seed uint64, lufs float64) []float32 {
	x := pcm.Speech(seed, 3*pcm.Rate)
	var stereo []float32
	for _, v := range x {
		stereo = append(stereo, v, v)
	}
	gain := float32(math.Pow(10, (lufs-ceilingtest.Loudest(stereo))/20))
	for i := range x {
		x[i] *= gain
	}
	return x
}

func TestLoudSpeakersStayBelowTheCeiling(t *testing.T) {
	for seed := range uint64(24) {
		rng := rand.New(rand.NewPCG(seed, 0))
		name, packets := ceilingtest.Blast(rng, int(seed), 75)
		if seed%3 == 2 {
			name += " with loss"
			for range 15 {
				packets[rng.IntN(len(packets))] = nil
			}
		}
		if r := play(packets); r.loudest > -14 || r.loudest < -24 || len(r.limited) != 1 {
			t.Errorf("seed %d, %s: %.1f LUFS, and %v are reported; want -24 to -14 LUFS, and the speaker", seed, name, r.loudest, r.limited)
		}
	}
}

func TestLoudSpeakersShareTheCeiling(t *testing.T) {
	var different, same [][][]byte
	for i := range 5 {
		_, packets := ceilingtest.Blast(rand.New(rand.NewPCG(1, uint64(i))), i, 75)
		different = append(different, packets)
		same = append(same, different[0])
	}
	for name, speakers := range map[string][][][]byte{"different": different, "the same": same} {
		if r := play(speakers...); r.loudest > -14 || r.late < -32 || len(r.limited) != 5 {
			t.Errorf("five speakers with %s audio: %+v; want -32 to -14 LUFS, and all reported", name, r)
		}
	}
}

func TestSpeakersJustBelowTheCeilingCannotAddUp(t *testing.T) {
	var speakers [][][]byte
	for i := range 5 {
		x := make([]float32, 6*pcm.Rate)
		(&pcm.Tone{Hertz: float64(300 + 110*i), Amplitude: .17}).Fill(x)
		speakers = append(speakers, must(ceilingtest.Encode(opus.EncoderConfig{Application: opus.LowDelay}, x)))
	}
	if r := play(speakers[:2]...); slices.Max(r.changed) > 0 {
		t.Errorf("two speakers: %+v; want no change", r)
	}
	if r := play(speakers...); r.loudest > -10.5 {
		t.Errorf("five speakers: %+v; want at most -10.5 LUFS", r)
	}
}

// The first caller's frames are below shoutPower, so they are limited early only because the second caller is.
func TestCallerBesideABlastCannotUseUpTheWindow(t *testing.T) {
	x := make([]float32, pcm.Rate)
	(&pcm.Tone{Hertz: 500, Amplitude: .4}).Fill(x[pcm.Rate/2:])
	_, blast := ceilingtest.Blast(rand.New(rand.NewPCG(1, 1)), 0, 50)
	if r := play(must(ceilingtest.Encode(opus.EncoderConfig{Application: opus.LowDelay}, x)), blast); r.loudest > -14 {
		t.Errorf("got %+v, want at most -14 LUFS", r)
	}
}

// The first caller's frames are below loudPower. It is too loud alone, and later starts again together with a blast.
func TestWeakBlastsShareTheCeilingWhenRepeated(t *testing.T) {
	_, blast := ceilingtest.Blast(rand.New(rand.NewPCG(1, 1)), 0, 40)
	for _, amplitude := range []float64{.24, .28, .32} {
		x := make([]float32, 5*pcm.Rate)
		(&pcm.Tone{Hertz: 500, Amplitude: amplitude}).Fill(x[:pcm.Rate*4/5])
		copy(x[pcm.Rate*21/5:], x)
		weak := must(ceilingtest.Encode(opus.EncoderConfig{Application: opus.LowDelay}, x))
		strong := slices.Repeat([][]byte{opus.Silence()}, len(weak))
		copy(strong[len(strong)-len(blast):], blast)
		if r := play(weak, strong); r.loudest > -14 || len(r.limited) != 2 {
			t.Errorf("amplitude %v: %+v; want at most -14 LUFS, and both reported", amplitude, r)
		}
	}
}

// Peaks that are limited as a precaution are not reported, and the precaution ends 30 s after a shout.
func TestPrecautionEnds(t *testing.T) {
	var group ceiling.Group
	limiter, start := group.NewLimiter(1, ""), time.Unix(1e9, 0)
	x := make([]float32, 2*pcm.Rate)
	(&pcm.Tone{Hertz: 500, Amplitude: .4}).Fill(x[:3*rotunda.FrameTicks])
	peak := measured(must(ceilingtest.Encode(opus.EncoderConfig{Application: opus.LowDelay}, x)))
	_, blast := ceilingtest.Blast(rand.New(rand.NewPCG(1, 1)), 0, 50)
	var changed, reported time.Duration
	for i, original := range slices.Concat(measured(blast), slices.Repeat(peak, 20)) {
		f, at := *original, time.Duration(i)*rotunda.FrameDuration
		f.Timestamp = uint32(i * rotunda.FrameTicks)
		if limiter.Limit(start.Add(at), &f) != &f {
			changed = at
		}
		if len(group.Limited(start.Add(at))) > 0 {
			reported = at
		}
	}
	if changed < 28*time.Second || changed > 34*time.Second || reported > 5*time.Second {
		t.Errorf("frames were changed until %v and reported until %v, want about 31 s and 4 s", changed, reported)
	}
}

func TestSpeechIsUntouched(t *testing.T) {
	_, blast := ceilingtest.Blast(rand.New(rand.NewPCG(1, 1)), 0, 150)
	if r := play(speech(1, -15), speech(2, -15)); slices.Max(r.changed) > 0 || len(r.limited) > 0 {
		t.Errorf("crosstalk at -15 LUFS: %+v; want no change", r)
	}
	if r := play(speech(1, -15), blast); r.changed[0] > 0 || !slices.Equal(r.limited, []rotunda.SSRC{2}) {
		t.Errorf("speech beside a blast: %+v; want only the second speaker limited", r)
	}
	if r := play(speech(1, -12)); r.loudest > -14 || r.loudest < -18 {
		t.Errorf("speech at -12 LUFS: %+v; want -18 to -14 LUFS", r)
	}
}

func TestLimitingEnds(t *testing.T) {
	_, blast := ceilingtest.Blast(rand.New(rand.NewPCG(1, 1)), 0, 25)
	after := speech(1, -17)
	if r := play(slices.Concat(blast, after, after)); r.changed[0] > 25+125 || len(r.limited) > 0 || r.loudest > -14 {
		t.Errorf("%+v; want the original again within 2.5 s, and nobody reported", r)
	}
}

func TestReorderedFrames(t *testing.T) {
	_, blast := ceilingtest.Blast(rand.New(rand.NewPCG(1, 1)), 0, 30)
	for name, late := range map[string][][]byte{"speech": speech(1, -17), "a blast": blast} {
		limiter, quiet := new(ceiling.Group).NewLimiter(1, ""), measured(speech(1, -17))
		for n, f := range quiet[:25] {
			if n != 20 && limiter.Limit(start, f) != f {
				t.Fatalf("frame %d was changed", n)
			}
		}
		f := measured(late)[20]
		if got, want := limiter.Limit(start, f) != nil, name == "speech"; got != want {
			t.Errorf("a late frame of %s passes: %v, want %v", name, got, want)
		}
	}
}

func TestOnlyFalseLevelsAreCorrected(t *testing.T) {
	x := make([]float32, pcm.Rate/2)
	(&pcm.Tone{Hertz: 440, Amplitude: .1}).Fill(x) // level 23
	for claimed, want := range map[uint8]uint8{20: 20, pcm.Silence: 23, 0: 23} {
		var meter ceiling.Meter
		var levels []uint8
		for n, p := range must(ceilingtest.Encode(opus.EncoderConfig{Application: opus.LowDelay}, x)) {
			f := frame(n, p)
			f.Level = claimed
			meter.Measure(f)
			levels = append(levels, f.Level)
		}
		if slices.Min(levels[3:]) != want || slices.Max(levels[3:]) != want {
			t.Errorf("claimed %d: levels %v, want %d", claimed, levels, want)
		}
	}
}

// A blast that was encoded without the silence before it fades in for a decoder that has received that silence, such as the Meter's.
// The decoders of a new home, of a new listener and of a listener who was receiving another speaker play it at full volume.
func TestDecoderThatStartsAtABlast(t *testing.T) {
	const pause = 25
	for seed := range uint64(25) {
		name, blast := ceilingtest.Blast(rand.New(rand.NewPCG(seed, 2)), int(seed), 25)
		limiter := new(ceiling.Group).NewLimiter(1, "")
		var played [][]byte
		for _, f := range measured(slices.Concat(slices.Repeat([][]byte{opus.Silence()}, pause), blast)) {
			played = append(played, bytes.Clone(limiter.Limit(start, f).Payload))
		}
		for first := pause; first < pause+3; first++ {
			var heard []float32
			decoder, samples := must(opus.Codecs().NewDecoder(2)), make([]float32, 2*opus.FrameSamples)
			for _, p := range played[first:] {
				must(decoder.Decode(p, samples))
				heard = append(heard, samples...)
			}
			if got := ceilingtest.Loudest(heard); got > -14 {
				t.Errorf("seed %d, %s from its frame %d: %.1f LUFS, want at most -14", seed, name, first-pause, got)
			}
		}
	}
}

// The precaution against hidden blasts does not affect a voice that has passed a noise gate.
func TestGatedSpeechIsUntouched(t *testing.T) {
	x := speechSamples(1, -18)
	for frame := range slices.Chunk(x, opus.FrameSamples) {
		if pcm.Power(frame) < 1e-4 {
			clear(frame)
		}
	}
	if r := play(must(ceilingtest.Encode(opus.EncoderConfig{Application: opus.Voice}, x))); r.changed[0] > 0 {
		t.Errorf("got %+v, want no change", r)
	}
}
