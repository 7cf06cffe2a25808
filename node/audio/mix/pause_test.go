package mix_test

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"rotunda/node/audio/mix"
	"rotunda/node/audio/pcm"
)

// step is the length, in samples, of the windows whose levels are compared.
const step = pcm.Rate / 10

// speechWithNoise returns speech with pauses of 1.5 s over quiet background noise.
func speechWithNoise(seed uint64) []float32 {
	var x []float32
	for i := range uint64(3) {
		x = slices.Concat(x, pcm.Speech(seed+i, 2*pcm.Rate), make([]float32, 3*pcm.Rate/2))
	}
	random := rand.New(rand.NewPCG(seed, 5))
	for i := range x {
		x[i] += .012 * (random.Float32() - .5) // -49 dBov
	}
	return x
}

// levels returns the level in dB of each window of x, starting at sample from.
func levels(x []float32, from int) (out []float64) {
	for ; from+step <= len(x); from += step {
		out = append(out, 10*math.Log10(pcm.Power(x[from:from+step])+1e-12))
	}
	return out
}

// direct decodes a talker's packets without the mixer.
func (k talker) direct(t testing.TB) []float32 {
	var h heard
	for _, a := range k.arrivals(t, rand.New(rand.NewPCG(1, 2))) {
		a.frame.Timestamp -= 4_294_900_000 // the first timestamp that arrivals uses
		h.frames = append(h.frames, a.frame)
	}
	h.decode(t)
	return h.audio
}

// levelMismatch returns the share of windows in which a and b differ by more than 3 dB, and the largest difference. It
// allows 30 ms of misalignment per window and a constant delay of b.
func levelMismatch(a, b []float32) (share, widest float64) {
	share = 1
	for lag := 0; lag < pcm.Rate/5; lag += pcm.Rate / 200 {
		apart, most, n := 0, 0., 0
		for at := step; at+lag+2*step < min(len(a), len(b)); at += step {
			least := math.Inf(1)
			for off := -pcm.Rate * 3 / 100; off <= pcm.Rate*3/100; off += pcm.Rate / 200 {
				least = min(least, math.Abs(dB(pcm.Power(a[at:at+step])/pcm.Power(b[at+lag+off:at+lag+off+step]))/2))
			}
			if n++; least > 3 {
				apart++
			}
			most = max(most, least)
		}
		if s := float64(apart) / float64(n); s < share {
			share, widest = s, most
		}
	}
	return share, widest
}

// Background noise in pauses keeps its level through the mixer: with and without DTX, for one speaker and for two who
// pause together, and with packet loss before the mixer.
func TestPausesKeepBackgroundNoise(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name string
		dtx  bool
		loss float64
		two  bool
		most float64 // share of windows that may differ
	}{
		{"dtx", true, 0, false, 0}, {"no dtx", false, 0, false, 0}, {"loss", true, .03, false, .05},
		{"two", true, 0, true, 0}, {"two without dtx", false, 0, true, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			ada := talker{ssrc: 1, audio: speechWithNoise(20), dtx: c.dtx}
			want := ada.direct(t)
			ada.delay = jittery(0, 0, c.loss)
			all := []talker{ada}
			if c.two {
				bob := talker{ssrc: 2, audio: speechWithNoise(40), dtx: c.dtx}
				for i, v := range bob.direct(t)[:len(want)] {
					want[i] += v
				}
				all = append(all, bob)
			}
			h := play(t, time.Duration(len(ada.audio))*time.Second/pcm.Rate, mix.Options{}, all...)
			share, widest := levelMismatch(want, h.audio)
			t.Logf("%.1f %% of the windows differ by more than 3 dB, at most by %.1f dB; %+v", 100*share, widest, h.mixer.Stats())
			if share > c.most {
				t.Errorf("too many windows differ, want at most %.0f %%\ninput levels: %.0f\noutput levels: %.0f", 100*c.most, levels(want, 0), levels(h.audio, 0))
			}
		})
	}
}

// A frame that lists a speaker is followed by another within 40 ms. The standby treats a longer gap in speech as a
// failure of the home.
func TestNoFrameGapDuringSpeech(t *testing.T) {
	t.Parallel()
	fading := make([]float32, 4*pcm.Rate)
	for i := range fading {
		at := float64(i) / pcm.Rate
		fading[i] = float32(.5 * math.Sin(2*math.Pi*440*at) * math.Exp(-at/.75))
	}
	for name, ada := range map[string]talker{
		"pauses": {ssrc: 1, audio: speechWithNoise(20), dtx: true}, "a note fades": {ssrc: 1, audio: slices.Concat(fading, fading), dtx: true},
	} {
		h := play(t, time.Duration(len(ada.audio))*time.Second/pcm.Rate, mix.Options{}, ada)
		if h.mixer.Stats().Forwarded == 0 {
			t.Errorf("%s: no packet was forwarded", name)
		}
		for i, f := range h.frames[:len(h.frames)-1] {
			if gap := h.times[i+1] - h.times[i]; f.Sources.Len() > 0 && gap > 40*time.Millisecond {
				t.Errorf("%s: at %v, a frame of %d bytes lists a speaker and is followed by a gap of %v", name, h.times[i], len(f.Payload), gap)
			}
		}
	}
}

// An audio socket sends no packets at all after its audio, not even DTX updates. The program must keep its refresh
// interval, because the standby takes over after 640 ms without a frame.
func TestNoFrameGapAfterSpeakerStopsSending(t *testing.T) {
	t.Parallel()
	const gapMax = 480 * time.Millisecond
	for _, silence := range []int{0, 2, 30} { // silent frames before the speaker stops
		ada := talker{ssrc: 1, audio: slices.Concat(tone(440, .3, time.Second), make([]float32, silence*frame))}
		h := play(t, 10*time.Second, mix.Options{}, ada)
		times := append(h.times, 10*time.Second)
		for i, at := range h.times {
			if gap := times[i+1] - at; gap > gapMax {
				t.Errorf("%d silent frames: gap of %v after the frame at %v, want at most %v", silence, gap, at, gapMax)
			}
		}
	}
}
