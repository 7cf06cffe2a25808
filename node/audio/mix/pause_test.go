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

// step is the length of the pieces whose levels are compared.
const step = pcm.Rate / 10

// roomy is speech with pauses of a second and a half, and a quiet room behind it all.
func roomy(seed uint64) []float32 {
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

// levels are those of the pieces of x, in dB, from a sample on.
func levels(x []float32, from int) (out []float64) {
	for ; from+step <= len(x); from += step {
		out = append(out, 10*math.Log10(pcm.Power(x[from:from+step])+1e-12))
	}
	return out
}

// direct is what a player makes of a talker's own packets.
func (k talker) direct(t testing.TB) []float32 {
	var h heard
	for _, a := range k.arrivals(t, rand.New(rand.NewPCG(1, 2))) {
		a.frame.Timestamp -= 4_294_900_000 // as arrivals begins
		h.frames = append(h.frames, a.frame)
	}
	h.decode(t)
	return h.audio
}

// unlike is the share of pieces of a that are more than 3 dB louder or softer than b at the same time, give or take 30 ms, and the widest
// difference. b may be late as a whole.
func unlike(a, b []float32) (share, widest float64) {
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

// Between two sentences the room behind a speaker is heard as it is directly, with and without DTX, for one speaker and for two who pause at
// the same time, and also where packets are lost on the way to the mixer.
func TestPausesSoundAsTheyAre(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name string
		dtx  bool
		loss float64
		two  bool
		most float64 // of the pieces
	}{
		{"dtx", true, 0, false, 0}, {"no dtx", false, 0, false, 0}, {"loss", true, .03, false, .05},
		{"two", true, 0, true, 0}, {"two without dtx", false, 0, true, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			ada := talker{ssrc: 1, audio: roomy(20), dtx: c.dtx}
			want := ada.direct(t)
			ada.delay = jittery(0, 0, c.loss)
			all := []talker{ada}
			if c.two {
				bob := talker{ssrc: 2, audio: roomy(40), dtx: c.dtx}
				for i, v := range bob.direct(t)[:len(want)] {
					want[i] += v
				}
				all = append(all, bob)
			}
			h := play(t, time.Duration(len(ada.audio))*time.Second/pcm.Rate, mix.Options{}, all...)
			share, widest := unlike(want, h.audio)
			t.Logf("%.1f %% of the pieces differ by more than 3 dB, the widest by %.1f dB; %+v", 100*share, widest, h.mixer.Stats())
			if share > c.most {
				t.Errorf("want %.0f %% at most\n%.0f\n%.0f", 100*c.most, levels(want, 0), levels(h.audio, 0))
			}
		})
	}
}

// While a frame names somebody, the next one follows within 40 ms. A room's standby takes a longer gap in speech for the end of its home.
func TestWhoIsNamedIsFollowed(t *testing.T) {
	t.Parallel()
	fading := make([]float32, 4*pcm.Rate)
	for i := range fading {
		at := float64(i) / pcm.Rate
		fading[i] = float32(.5 * math.Sin(2*math.Pi*440*at) * math.Exp(-at/.75))
	}
	for name, ada := range map[string]talker{
		"pauses": {ssrc: 1, audio: roomy(20), dtx: true}, "a note fades": {ssrc: 1, audio: slices.Concat(fading, fading), dtx: true},
	} {
		h := play(t, time.Duration(len(ada.audio))*time.Second/pcm.Rate, mix.Options{}, ada)
		if h.mixer.Stats().Passed == 0 {
			t.Errorf("%s: nothing was passed on", name)
		}
		for i, f := range h.frames[:len(h.frames)-1] {
			if gap := h.times[i+1] - h.times[i]; f.Sources.Len() > 0 && gap > 40*time.Millisecond {
				t.Errorf("%s: after %v, where a frame of %d bytes names somebody, none comes for %v", name, h.times[i], len(f.Payload), gap)
			}
		}
	}
}
