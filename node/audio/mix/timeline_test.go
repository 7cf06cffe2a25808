package mix_test

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"rotunda"
	"rotunda/internal/seed"
	"rotunda/node/audio/mix"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
)

// dot returns the inner product of x and the start of y.
func dot(x, y []float32) (sum float64) {
	for i, v := range x {
		sum += float64(v * y[i])
	}
	return sum
}

// subtract finds the whole number of frames by which the part of x from..to is delayed in y, and removes it there.
func subtract(y, x []float32, from, to int) (lag int) {
	for l := -frame; l <= 15*frame; l += frame {
		if dot(x[from:to], y[from+l:]) > dot(x[from:to], y[from+lag:]) {
			lag = l
		}
	}
	for i, v := range x[from:to] {
		y[from+lag+i] -= v
	}
	return lag
}

// withoutComfortNoise is like direct, but leaves out empty packets. The decoder then does not fade in after them.
func (k talker) withoutComfortNoise(t *testing.T) []float32 {
	var h heard
	for i, p := range k.packets(t) {
		if len(p) > 2 {
			h.frames = append(h.frames, rotunda.Frame{Timestamp: uint32(i * frame), Payload: p})
		}
	}
	h.decode(t)
	return h.audio
}

// unreliable is a path with jitter and reordering. Its lost packets are retransmitted, except for one in every period.
func unreliable(spread, period time.Duration) func(*rand.Rand, time.Duration) time.Duration {
	return func(r *rand.Rand, at time.Duration) time.Duration {
		switch {
		case at%period < rotunda.FrameDuration:
			return -1
		case at < 2*rotunda.FrameDuration || r.IntN(30) == 0:
			return spread + 40*time.Millisecond
		}
		return time.Duration(r.Int64N(int64(spread)))
	}
}

// The decoded program is the sum of what separate decoders would play. One delay fits the whole speech, and one each remark. So a
// shift, a click or a clipped syllable remains when they are subtracted.
func TestProgramIsTheSumOfItsSources(t *testing.T) {
	t.Parallel()
	const seconds, remark = 9, 20 * frame
	speech, remarks, starts := pcm.Speech(3, seconds*pcm.Rate), silence(seconds), []int{2 * pcm.Rate, 7 * pcm.Rate / 2, 5 * pcm.Rate, 7 * pcm.Rate}
	for i, v := range tone(150, .02, seconds*time.Second) { // she never pauses
		speech[i] = speech[i]/2 + v
	}
	for n, at := range starts {
		voice := pcm.Tone{Amplitude: .15}
		for i := 0; i < remark; i += frame / 4 {
			voice.Hertz = float64(500 + 100*n + i/40)
			voice.Fill(remarks[at+i : at+i+frame/4])
		}
	}
	check := func(t *testing.T, seed uint64) {
		r := rand.New(rand.NewPCG(seed, 1))
		ms := func(most int) time.Duration { return time.Duration(1+r.IntN(most)) * time.Millisecond }
		lossEvery := 2200*time.Millisecond + ms(200)
		ada := talker{ssrc: 1, audio: speech, from: ms(19), delay: unreliable(ms(60), lossEvery)}
		bob := talker{ssrc: 2, audio: remarks, from: ms(19), delay: unreliable(ms(60), time.Hour), dtx: seed%2 == 0}
		h := play(t, (seconds+1)*time.Second, mix.Options{}, ada, bob)
		ada.delay, bob.delay = nil, nil
		rest, first, second := slices.Clone(h.audio), ada.direct(t), bob.withoutComfortNoise(t)
		lag := subtract(rest, first, pcm.Rate, 8*pcm.Rate)
		for _, at := range starts {
			subtract(rest, second, at, at+remark+2*frame)
		}
		total, n := 0., 0.
		for at := pcm.Rate; at < 8*pcm.Rate; at += frame / 2 {
			if (rotunda.DurationOf(at)+60*time.Millisecond)%lossEvery < 300*time.Millisecond { // a decoder recovers from the loss
				continue
			}
			x := rest[at+lag:][:frame/2]
			if total, n = total+pcm.Power(x), n+1; pcm.Level(x) < 24 || steepest(x) > .1 {
				t.Errorf("at %v the error has -%d dBov and a step of %.2f; a remark has -19 dBov", rotunda.DurationOf(at), pcm.Level(x), steepest(x))
			}
		}
		ratio := dB(pcm.Power(first)*n/total) / 2
		if t.Logf("the error is %.1f dB below the speech; %+v", ratio, h.mixer.Stats()); ratio < 18 || h.mixer.Stats().Late > 3 {
			t.Error("want 18 dB, and no late frames after the start")
		}
	}
	seed.Each(t, 4, 200, check)
	t.Run("loss while the remark is queued", func(t *testing.T) { check(t, 11) })
	t.Run("reordering just after the remark", func(t *testing.T) { check(t, 138) })
	t.Run("loud packet a second after the remark", func(t *testing.T) { check(t, 57) })
}

// The encoder's delay differs between its modes. Mixed audio must have the position of forwarded audio in all of them.
func TestMixIsAlignedToTheSample(t *testing.T) {
	t.Parallel()
	ada := talker{ssrc: 1, audio: withNoise(pcm.Speech(3, 2*pcm.Rate))}
	want := ada.direct(t)[pcm.Rate/2 : 3*pcm.Rate/2]
	for bitrate, errorMax := range map[int]int{64_000: 0, 16_000: 8} { // SILK's high-pass filter turns the phase
		for _, ada.interpreter = range []bool{false, true} {
			h := play(t, 2*time.Second, mix.Options{Bitrate: bitrate}, ada, talker{ssrc: 2, audio: tone(900, .02, 2*time.Second)})
			got, lag := h.audio[pcm.Rate/2:], 0
			for l := frame - 320; l < frame+320; l++ {
				if lag == 0 || dot(want, got[l:]) > dot(want, got[lag:]) {
					lag = l
				}
			}
			if math.Abs(float64(lag-frame)) > float64(errorMax) || h.mixer.Stats().Mixed < 90 {
				t.Errorf("%d bit/s, interpreter %t: the mix is %d samples off; %+v", bitrate, ada.interpreter, lag-frame, h.mixer.Stats())
			}
		}
	}
}

// A speaker whose uplink stalls holds the others up only briefly, and loses no word.
func TestStalledVoiceDoesNotStopTheOthers(t *testing.T) {
	t.Parallel()
	bob := talker{ssrc: 2, audio: tone(1900, .2, 2*time.Second), delay: func(_ *rand.Rand, at time.Duration) time.Duration {
		if at > time.Second {
			return max(0, 1800*time.Millisecond-at)
		}
		return 0
	}}
	h := play(t, 4*time.Second, mix.Options{}, talker{ssrc: 1, audio: tone(400, .1, 4*time.Second)}, bob)
	for i, f := range h.frames[2:] {
		if late := h.times[i+2] - rotunda.DurationOf(f.Timestamp); late < 0 || late > 80*time.Millisecond || int(f.Timestamp) != (i+2)*frame {
			t.Fatalf("frame %d has the timestamp %d, and leaves %v after it", i+2, f.Timestamp, late)
		}
	}
	heard := 0
	for piece := range slices.Chunk(h.audio, frame) {
		if pcm.ToneAmplitude(piece, 1900) > .1 {
			heard++
		}
	}
	if heard < 99 {
		t.Errorf("%d of the stalled speaker's 100 frames are heard", heard)
	}
}

// Music has a bass note on the left and a high one on the right.
func TestMusicStaysMusic(t *testing.T) {
	t.Parallel()
	const length = 4 * time.Second
	var audio []float32
	high := tone(2000, .2, length)
	for i, v := range tone(50, .2, length) {
		audio = append(audio, v, high[i])
	}
	for name, c := range map[string]struct {
		other     []float32
		limit     int
		forwarded bool
	}{
		"under a voice":   {other: tone(700, .2, length)},
		"above the limit": {other: silence(4), limit: 32_000},
		"beside hiss":     {other: withNoise(silence(4)), forwarded: true},
		"beside loud hum": {other: tone(700, .0175, length), forwarded: true},
	} {
		music := talker{ssrc: 1, audio: audio, stereo: true}
		h := play(t, length, mix.Options{ForwardMax: c.limit}, music, talker{ssrc: 2, audio: c.other})
		if share := h.forwardedShare(t, 3*time.Second, music); share == 1 != c.forwarded {
			t.Errorf("%s: %.0f %% of the last second are forwarded", name, 100*share)
		}
		decoder, _ := opus.Codecs().NewDecoder(2)
		var sides [2][]float32
		x := make([]float32, 2*frame)
		for _, f := range h.frames {
			if _, err := decoder.Decode(f.Payload, x); err != nil {
				t.Fatal(err)
			}
			for i, v := range x {
				sides[i%2] = append(sides[i%2], v)
			}
		}
		for at := pcm.Rate / 5; at < 7*pcm.Rate/2; at += pcm.Rate / 10 {
			gain := func(side int, hertz float64) float64 {
				return dB(pcm.ToneAmplitude(sides[side][at:at+pcm.Rate/10], hertz) / .2)
			}
			if math.Abs(gain(0, 50)) > 1 || math.Abs(gain(1, 2000)) > 1 || gain(1, 50) > -20 {
				t.Fatalf("%s: at sample %d the bass has %.1f dB (right: %.1f), and the high note %.1f", name, at, gain(0, 50), gain(1, 50), gain(1, 2000))
			}
		}
	}
}

// Music whose mean bitrate is below the limit is forwarded through its peaks.
func TestVariableBitrateIsForwarded(t *testing.T) {
	m := tap(mix.Options{}, opus.Codecs())
	m.Add(1)
	for i := range 2000 {
		payload := make([]byte, 300) // 120 kbit/s
		if i%1000 < 200 {
			payload = make([]byte, 800) // 320 kbit/s for 4 s
		}
		payload[0] = 0xfc
		m.Push(start.Add(rotunda.DurationOf(i*frame)), 1, &rotunda.Frame{Seq: rotunda.Seq(i + 1), Timestamp: uint32(i * frame), Level: 20, Payload: payload})
	}
	if st := m.Stats(); st.Forwarded != 2000 {
		t.Errorf("%+v, want 2000 forwarded frames", st)
	}
}

func TestSoftOnsetAfterDTXIsHeard(t *testing.T) {
	for background, want := range map[uint8]uint64{80: 1, 58: 0} { // over a similar background, the packet is comfort noise
		m := tap(mix.Options{}, opus.Codecs())
		m.Add(1)
		for i, f := range []rotunda.Frame{
			{Level: background, Payload: []byte{0x78, 1, 2}}, {Level: background, Payload: []byte{0x78}}, {Level: 50, Payload: []byte{0x78, 3, 4}},
		} {
			f.Seq, f.Timestamp = rotunda.Seq(i+1), uint32(i*frame)
			m.Push(start.Add(rotunda.DurationOf(f.Timestamp)), 1, &f)
		}
		if got := m.Stats().Forwarded; got != want {
			t.Errorf("background at -%d dBov: %d frames are forwarded, want %d", background, got, want)
		}
	}
}

// The pause after a stall absorbs the delay. It keeps 200 ms even if the sender has omitted its packets.
func TestShortenedPauseSeparatesWords(t *testing.T) {
	m := tap(mix.Options{}, opus.Codecs())
	m.Add(1)
	var seq rotunda.Seq
	say := func(from, to int, notBefore time.Duration) {
		for i := from; i < to; i++ {
			now := start.Add(max(notBefore, rotunda.DurationOf(i*frame)))
			for seq > 0 && m.Next().Before(now) {
				m.Tick(m.Next())
			}
			seq++
			m.Push(now, 1, &rotunda.Frame{Seq: seq, Timestamp: uint32(i * frame), Level: 20, Payload: []byte{0xf8, 1, byte(i)}})
		}
	}
	say(0, 10, 0)
	say(10, 110, 2200*time.Millisecond)
	before := m.frames[len(m.frames)-1]
	say(140, 141, 0)
	after := m.frames[len(m.frames)-1]
	if pause := rotunda.DurationOf(after.Timestamp-before.Timestamp) - rotunda.FrameDuration; after.Payload[2] != 140 || pause != 200*time.Millisecond {
		t.Errorf("frame %d follows a pause of %v, want frame 140 after 200ms", after.Payload[2], pause)
	}
}
