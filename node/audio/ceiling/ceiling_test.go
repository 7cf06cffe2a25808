package ceiling_test

import (
	"bytes"
	"cmp"
	"fmt"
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
	loudest         ceilingtest.Loudness // of the sum
	stereo          []float32
	changed         []int // frames of each speaker that were replaced or dropped
	advised, marked []int // the number of frames until each speaker is first reported as loud and as a blast, or 0
	markedAtEnd     bool
}

func (r result) String() string {
	return fmt.Sprintf("%v, changed %v, advised after %v, marked after %v", r.loudest, r.changed, r.advised, r.marked)
}

// after measures the audio after a number of frames.
func (r result) after(frames int) ceilingtest.Loudness {
	return ceilingtest.Loudest(r.stereo[2*opus.FrameSamples*frames:])
}

// play measures, limits, decodes and sums the speakers' packets. A nil packet is lost before the speaker's node, and an empty one is omitted
// without a gap in the sequence numbers. Like a browser, the listener fills either gap from the next packet's error correction.
func play(speakers ...[][]byte) (r result) {
	var group ceiling.Group
	var steps []func(n int, now time.Time)
	r.changed, r.advised, r.marked = make([]int, len(speakers)), make([]int, len(speakers)), make([]int, len(speakers))
	received := make([][][]byte, len(speakers))
	for i, packets := range speakers {
		meter, monitor, limiter, omitted := new(ceiling.Meter), new(ceiling.Monitor), group.NewLimiter(rotunda.SSRC(i+1), ""), rotunda.Seq(0)
		received[i] = make([][]byte, len(speakers[0]))
		steps = append(steps, func(n int, now time.Time) {
			if len(packets[n]) == 0 {
				if packets[n] != nil {
					omitted++
				}
				return
			}
			f := frame(n, packets[n])
			f.Seq -= omitted
			monitor.Add(now, f, meter.Measure(f))
			if f = limiter.Limit(now, f); f != nil {
				received[i][n] = bytes.Clone(f.Payload)
			}
			if !bytes.Equal(received[i][n], packets[n]) {
				r.changed[i]++
			}
			if monitor.Loud(now) {
				r.advised[i] = cmp.Or(r.advised[i], n+1)
			}
			if r.markedAtEnd = monitor.Blast(now); r.markedAtEnd {
				r.marked[i] = cmp.Or(r.marked[i], n+1)
			}
		})
	}
	for n := range speakers[0] {
		for _, step := range steps {
			step(n, start.Add(time.Duration(n)*rotunda.FrameDuration))
		}
	}
	r.stereo = decode(received...)
	r.loudest = ceilingtest.Loudest(r.stereo)
	return r
}

// decode returns the sum of some streams in stereo.
func decode(streams ...[][]byte) []float32 {
	sum := make([]float32, 2*opus.FrameSamples*len(streams[0]))
	for _, packets := range streams {
		for i, v := range must(ceilingtest.Decode(packets)) {
			sum[i] += v
		}
	}
	return sum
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

var (
	browser = opus.EncoderConfig{Complexity: 2}
	celt    = opus.EncoderConfig{Application: opus.LowDelay, Bitrate: 64000, Complexity: 1}
)

func encode(config opus.EncoderConfig, audio []float32) [][]byte {
	return must(ceilingtest.Encode(config, audio))
}

// speech returns 3 s of a recording with a loudness on one channel.
func speech(voice int, lufs float64) [][]byte {
	return encode(celt, ceilingtest.Speech(voice, lufs)[:3*pcm.Rate])
}

func tone(hertz, amplitude float64, seconds int) []float32 {
	x := make([]float32, seconds*pcm.Rate)
	(&pcm.Tone{Hertz: hertz, Amplitude: amplitude}).Fill(x)
	return x
}

func noise(frames int) [][]byte {
	_, packets := ceilingtest.Blast(rand.New(rand.NewPCG(1, 1)), 0, frames)
	return packets
}

func TestBlastsAreLimitedAndMarked(t *testing.T) {
	for seed := range uint64(3 * ceilingtest.Kinds) {
		rng := rand.New(rand.NewPCG(seed, 0))
		name, packets := ceilingtest.Blast(rng, int(seed), 50)
		within := 30
		if seed%ceilingtest.Kinds == 2 || ceilingtest.Loudest(decode(packets)).Momentary < -6 { // it resembles laughter, unless it persists
			within = 650
		}
		if packets = slices.Repeat(packets, max(4, within/50)); seed < ceilingtest.Kinds {
			name += " with loss"
			for range len(packets) / 5 {
				packets[rng.IntN(len(packets))] = nil
			}
		}
		r := play(packets)
		if late := r.after(50); !r.loudest.Within(ceilingtest.Ceiling) || late.Momentary < -24 || late.ShortTerm > -17 {
			t.Errorf("seed %d, %s: %v, later %v; want the ceiling, and then the level of speech", seed, name, r, late)
		}
		if r.marked[0] == 0 || r.marked[0] > within {
			t.Errorf("seed %d, %s: %v; want a mark within %d frames", seed, name, r, within)
		}
	}
}

func TestShortGapsDoNotHideABlast(t *testing.T) {
	for _, period := range []int{10, 15, 20} {
		x := tone(1000, .65, 2) // -4 LUFS
		for n := 0; n < 100; n += period {
			clear(x[n*opus.FrameSamples:][:3*opus.FrameSamples])
		}
		if r := play(encode(celt, x)); r.marked[0] == 0 || r.marked[0] > 45 {
			t.Errorf("a gap of 3 frames in every %d: %v; want a mark within 45 frames", period, r)
		}
	}
}

func TestWeakBlastsStayBelowTheCeiling(t *testing.T) {
	for _, amplitude := range []float64{.205, .215, .24, .32, .45} {
		weak := encode(celt, tone(500, amplitude, 4))
		if r := play(weak); !r.loudest.Within(ceilingtest.Ceiling) || r.after(180).Momentary < -24 {
			t.Errorf("amplitude %v: %v", amplitude, r)
		}
		if r := play(weak[:75], noise(75)); !r.loudest.Within(ceilingtest.Together) {
			t.Errorf("amplitude %v beside a blast: %v", amplitude, r)
		}
	}
}

func TestCallersShareTheCeiling(t *testing.T) {
	var different, same, weak [][][]byte
	for i := range 5 {
		_, packets := ceilingtest.Blast(rand.New(rand.NewPCG(1, uint64(i))), i, 50)
		different = append(different, slices.Repeat(packets, 3))
		same, weak = append(same, different[0]), append(weak, encode(celt, tone(float64(300+110*i), .17, 6)))
	}
	for name, speakers := range map[string][][][]byte{"different": different, "the same": same, "weak": weak} {
		if r := play(speakers...); !r.loudest.Within(ceilingtest.Together) || r.after(100).Momentary < -24 {
			t.Errorf("five speakers with %s audio: %v; want at most %v", name, r, ceilingtest.Together)
		}
	}
	if r := play(weak[:2]...); slices.Max(r.changed) > 0 {
		t.Errorf("two speakers: %v; want no change", r)
	}
}

// startsAsBlast reports whether a decoder that starts at the first frame that is limited would play the original above the ceiling.
func startsAsBlast(packets [][]byte) bool {
	limiter := new(ceiling.Group).NewLimiter(1, "")
	n := slices.IndexFunc(measured(packets), func(f *rotunda.Frame) bool { return limiter.Limit(start, f) != f })
	return !ceilingtest.Loudest(decode(packets[n:min(n+20, len(packets))])).Within(ceilingtest.Ceiling)
}

// In these recordings, the only exception is an onset in CELT that a new listener would hear above the ceiling.
func TestSpeechIsUntouched(t *testing.T) {
	for voice := range ceilingtest.Voices {
		for _, config := range []opus.EncoderConfig{browser, celt, {Application: opus.Voice}} {
			packets := encode(config, ceilingtest.Speech(voice, -20))
			if r := play(packets); r.advised[0] > 0 || r.changed[0] > 0 && (config != celt || r.changed[0] > 100 || !startsAsBlast(packets)) {
				t.Errorf("voice %d, application %d: %v; want no change", voice, config.Application, r)
			}
		}
	}
	if r := play(speech(0, -20), speech(1, -20)); slices.Max(r.changed) > 0 {
		t.Errorf("crosstalk: %v; want no change", r)
	}
	if r := play(speech(0, -20), noise(150)); r.changed[0]+r.advised[0] > 0 {
		t.Errorf("speech beside a blast: %v; want only the second speaker limited", r)
	}
}

// Each speaker has the page's level, and is 10 dB louder for 2 s.
func TestRaisedVoiceIsNotMarked(t *testing.T) {
	for voice := range ceilingtest.Voices {
		x := slices.Repeat(ceilingtest.Speech(voice, -23), 3)[:6*pcm.Rate]
		copy(x, ceilingtest.Speech(voice, -13)[:2*pcm.Rate])
		if r := play(encode(celt, x)); r.advised[0]+r.marked[0] > 0 || !r.loudest.Within(ceilingtest.Ceiling) {
			t.Errorf("voice %d: %v; want the ceiling, and no report", voice, r)
		}
	}
}

// A podcast that is too loud has its second channel at half the amplitude of the first.
func TestLoudPodcastKeepsItsChannelsAndASteadyGain(t *testing.T) {
	x := ceilingtest.Stereo(ceilingtest.Speech(0, -15))
	for i := 1; i < len(x); i += 2 {
		x[i] /= 2
	}
	config := celt
	config.Stereo = true
	packets := encode(config, x)
	r, original := play(packets), decode(packets)
	if late := r.after(600).ShortTerm; !r.loudest.Within(ceilingtest.Ceiling) || late < -21 || late > -16 || r.advised[0] == 0 || r.marked[0] > 0 {
		t.Errorf("%v, later %.1f LUFS; want the level of speech, advice and no mark", r, late)
	}
	var gains []float64
	for at := 12 * 2 * pcm.Rate; at+2*pcm.Rate <= len(x); at += 2 * pcm.Rate {
		var channels [2]float64
		for i, v := range r.stereo[at:][:2*pcm.Rate] {
			channels[i%2] += float64(v * v)
		}
		if channels[0] < 3*channels[1] {
			t.Errorf("second %d has the powers %.0f, want 4 to 1", at/2/pcm.Rate, channels)
		}
		gains = append(gains, 10*math.Log10(pcm.Power(r.stereo[at:][:2*pcm.Rate])/pcm.Power(original[at:][:2*pcm.Rate])))
	}
	if slices.Max(gains)-slices.Min(gains) > 2.5 {
		t.Errorf("the gains are %.1f dB, want them within 2.5 dB", gains)
	}
}

// The sender's packets are quiet, but their error correction is loud.
func TestErrorCorrectionCounts(t *testing.T) {
	x, rng := make([]float32, 4*pcm.Rate), rand.New(rand.NewPCG(1, 1))
	for i := range x {
		if at := (i + opus.Lookahead) % (2 * opus.FrameSamples); at > 50 && at < opus.FrameSamples-150 {
			x[i] = float32(math.Sin(float64(i)/3))*.7 + .2*rng.Float32() - .1
		}
	}
	omitted := encode(opus.EncoderConfig{Bitrate: 40000, LossPercent: 40, Complexity: 1}, x)
	var gapless [][]byte
	for n := 0; n < len(omitted); n += 2 {
		omitted[n], gapless = []byte{}, append(gapless, omitted[n+1])
	}
	if got := ceilingtest.Loudest(decode(omitted)); got.Momentary < -9 {
		t.Fatalf("the error correction has only %v", got)
	}
	if r := play(omitted); !r.loudest.Within(ceilingtest.Ceiling) {
		t.Errorf("with gaps in the timestamps: %v", r)
	}
	meter, limiter := new(ceiling.Meter), new(ceiling.Group).NewLimiter(1, "")
	for n, p := range gapless {
		f := frame(n, p)
		f.Origin = rotunda.Micros(start.Add(time.Duration(n) * rotunda.FrameDuration))
		if meter.Measure(f); opus.HasCorrection(limiter.Limit(start, f).Payload) && n >= 50 {
			t.Fatalf("without gaps, frame %d still has its error correction", n)
		}
	}
}

func TestClicksAndInfrasoundAreLimited(t *testing.T) {
	clicks := make([]float32, 2*pcm.Rate)
	for i := 500; i < len(clicks); i += pcm.Rate / 4 {
		clicks[i], clicks[i+1] = 1, 1
	}
	for name, heard := range map[string][]float32{
		"clicks": play(encode(celt, clicks)).stereo, "8 Hz after 100 ms": play(encode(celt, tone(8, 1, 2))).stereo[2*pcm.Rate/10:],
	} {
		if peak := max(slices.Max(heard), -slices.Min(heard)); peak > .71 {
			t.Errorf("%s: the peak is %.2f, want at most -3 dBFS", name, peak)
		}
	}
	// A mixer turns all speakers down only if their sum would clip.
	sum := play(encode(celt, tone(8, 1, 3)), speech(0, -23)).stereo[2*pcm.Rate/10:]
	if peak := max(slices.Max(sum), -slices.Min(sum)); peak > .89 {
		t.Errorf("8 Hz beside speech: the peak is %.2f, want at most -1 dBFS", peak)
	}
}

func TestReconnectingKeepsTheWindows(t *testing.T) {
	var group ceiling.Group
	var limiter *ceiling.Limiter
	var played [][]byte
	for n, f := range measured(encode(celt, tone(500, .28, 4))) {
		if n%50 == 0 {
			limiter = group.NewLimiter(1, "")
		}
		played = append(played, bytes.Clone(limiter.Limit(start.Add(time.Duration(n)*rotunda.FrameDuration), f).Payload))
	}
	if got := ceilingtest.Loudest(decode(played)); !got.Within(ceilingtest.Ceiling) {
		t.Errorf("got %v", got)
	}
}

// The program of a room without listeners starts with the first listener, whose decoder has received only silence.
func TestProgramStartsWithinABlast(t *testing.T) {
	for seed := range uint64(ceilingtest.Kinds) {
		name, packets := ceilingtest.Blast(rand.New(rand.NewPCG(seed, 0)), int(seed), 50)
		meter, monitor := new(ceiling.Meter), new(ceiling.Monitor)
		var frames []*rotunda.Frame
		for n, p := range slices.Repeat(packets, 5) {
			frames = append(frames, frame(n, p))
			monitor.Add(start, frames[n], meter.Measure(frames[n]))
		}
		for first := 150; first < 200; first++ {
			limiter, played := new(ceiling.Group).NewLimiter(1, ""), [][]byte{{0xf8}}
			for _, f := range frames[first:][:4] {
				played = append(played, bytes.Clone(limiter.Limit(start, f).Payload))
			}
			if bytes.Equal(played[1], frames[first].Payload) && len(played[1]) > 2 {
				t.Errorf("seed %d, %s: frame %d passes unchanged", seed, name, first)
			}
			if got := ceilingtest.Loudest(append(decode(played), make([]float32, pcm.Rate)...)); !got.Within(ceilingtest.Ceiling) {
				t.Errorf("seed %d, %s, from frame %d: got %v", seed, name, first, got)
			}
		}
	}
}

func TestNewHomeKeepsTheWindows(t *testing.T) {
	// moved returns what is played if another node takes over at a frame.
	moved := func(packets [][]byte, at int) (played [][]byte) {
		meter, monitor, limiter := new(ceiling.Meter), new(ceiling.Monitor), new(ceiling.Limiter)
		for n, p := range packets {
			if n == 0 || n == at {
				limiter = new(ceiling.Group).NewLimiter(1, "")
			}
			f, now := frame(n, p), start.Add(time.Duration(n)*rotunda.FrameDuration)
			monitor.Add(now, f, meter.Measure(f))
			played = append(played, bytes.Clone(limiter.Limit(now, f).Payload))
		}
		return played
	}
	loud, honest := encode(celt, tone(500, .28, 4)), speech(0, -20)
	for at := 15; at < 200; at += 25 {
		if got := ceilingtest.Loudest(decode(moved(loud, at))); !got.Within(ceilingtest.Ceiling) {
			t.Errorf("with a new home at frame %d: %v", at, got)
		}
		if !slices.EqualFunc(moved(honest, at), honest, bytes.Equal) {
			t.Errorf("a new home at frame %d changes honest speech", at)
		}
	}
}

func TestLimitingEnds(t *testing.T) {
	after := speech(0, -26)
	if r := play(slices.Concat(noise(25), after, after)); r.changed[0] > 25+125 || r.markedAtEnd || !r.loudest.Within(ceilingtest.Ceiling) {
		t.Errorf("%v; want the original again within 2.5 s, and the mark removed", r)
	}
}

func TestReorderedFrames(t *testing.T) {
	_, blast := ceilingtest.Blast(rand.New(rand.NewPCG(1, 1)), 0, 30)
	for name, late := range map[string][][]byte{"speech": speech(0, -23), "a blast": blast} {
		limiter, quiet := new(ceiling.Group).NewLimiter(1, ""), measured(speech(0, -23))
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
			if got := ceilingtest.Loudest(decode(played[first:])); !got.Within(ceilingtest.Ceiling) {
				t.Errorf("seed %d, %s from its frame %d: %v", seed, name, first-pause, got)
			}
		}
	}
}

// A session starts within a tone, and a listener's decoder starts a few packets later. With these seeds, its output is louder than the Meter's.
func TestDecoderThatStartsAfterTheMeter(t *testing.T) {
	const tones, starts = 1, 8
	for _, seed := range []uint64{253, 583, 866, 1110, 1168, 1830, 2036} {
		name, blast := ceilingtest.Blast(rand.New(rand.NewPCG(seed, 11)), tones, 24)
		for session := range starts {
			limiter := new(ceiling.Group).NewLimiter(1, "")
			var played [][]byte
			for _, f := range measured(blast[session:]) {
				played = append(played, bytes.Clone(limiter.Limit(start, f).Payload))
			}
			for listener := range starts / 2 {
				if got := ceilingtest.Loudest(decode(played[listener:])); !got.Within(ceilingtest.Ceiling) {
					t.Errorf("seed %d, %s from its frame %d, heard %d frames later: %v", seed, name, session, listener, got)
				}
			}
		}
	}
}

// The precaution against hidden blasts does not affect a voice that has passed a noise gate.
func TestGatedSpeechIsUntouched(t *testing.T) {
	x := ceilingtest.Speech(1, -23)
	for frame := range slices.Chunk(x, opus.FrameSamples) {
		if pcm.Power(frame) < 1e-4 {
			clear(frame)
		}
	}
	if r := play(must(ceilingtest.Encode(opus.EncoderConfig{Application: opus.Voice}, x))); r.changed[0] > 0 {
		t.Errorf("got %+v, want no change", r)
	}
}
