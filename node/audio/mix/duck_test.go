package mix_test

import (
	"math"
	"slices"
	"testing"
	"time"

	"rotunda"
	"rotunda/node/audio/mix"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
)

const floorHertz, interpreterHertz = 440, 1300

// gainAt returns the gain, in dB, of a tone with the given amplitude during the 100 ms from a position in seconds.
func (h heard) gainAt(seconds, hertz, amplitude float64) float64 {
	return dB(pcm.ToneAmplitude(h.audio[int(seconds*pcm.Rate):][:pcm.Rate/10], hertz) / amplitude)
}

func silence(seconds int) []float32 { return make([]float32, seconds*pcm.Rate) }

// The floor is a tone of 13 s, and the interpreter starts after 1 s.
func TestInterpreterDucksTheFloor(t *testing.T) {
	floor, sentence := tone(floorHertz, .2, 13*time.Second), tone(interpreterHertz, .2, time.Second)
	twoSentences := slices.Concat(silence(1), sentence, silence(3), sentence)
	for name, c := range map[string]struct {
		interpreter talker
		gains       map[float64]float64 // of the floor in dB, by time in seconds
	}{
		"silent":     {talker{audio: slices.Concat(twoSentences, silence(7))}, map[float64]float64{.5: 0, 1.3: -16, 4.8: -16, 5.5: -16, 11.8: -16, 12.7: 0}},
		"no packets": {talker{audio: twoSentences}, map[float64]float64{4.8: -16, 11.8: -16, 12.7: 0}},
		"muted":      {talker{audio: twoSentences, mutes: 5500 * time.Millisecond}, map[float64]float64{4.8: -16, 6.3: -16, 7.1: 0}},
		"a click":    {talker{audio: slices.Concat(silence(1), sentence[:pcm.Rate/20], silence(4))}, map[float64]float64{3.3: 0}},
	} {
		t.Run(name, func(t *testing.T) {
			c.interpreter.ssrc, c.interpreter.interpreter = 2, true
			h := play(t, 13*time.Second, mix.Options{}, talker{ssrc: 1, audio: floor}, c.interpreter)
			for at, want := range c.gains {
				if got := h.gainAt(at, floorHertz, .2); math.Abs(got-want) > 3 {
					t.Errorf("at %.1f s the floor has %.1f dB, want %.0f", at, got, want)
				}
			}
			if got := h.gainAt(1.5, interpreterHertz, .2); name != "a click" && math.Abs(got) > 3 {
				t.Errorf("the interpreter has %.1f dB, want 0", got)
			}
		})
	}
}

// The interpreter speaks from 1 s to 3 s and then pauses. The tones' levels are in dBFS, and their K-weighting differs by 1.5 dB.
func TestFloorStaysBelowTheInterpreter(t *testing.T) {
	amplitude := func(level float64) float64 { return math.Pow(10, level/20) }
	for _, c := range []struct {
		floor       []float64
		interpreter float64
		want        float64 // level of the ducked floor
	}{
		{[]float64{-11}, -27, -39.5},
		{[]float64{-6}, -33, -45.5},
		{[]float64{-20}, -26, -38.5},
		{[]float64{-20}, -20, -36}, // the least attenuation
		{[]float64{-27}, -11, -43},
		{[]float64{-14, -14, -20}, -27, -39.5},
	} {
		talkers := []talker{{ssrc: 9, audio: slices.Concat(silence(1), tone(interpreterHertz, amplitude(c.interpreter), 2*time.Second), silence(3)), interpreter: true}}
		for i, level := range c.floor {
			talkers = append(talkers, talker{ssrc: rotunda.SSRC(i + 1), audio: tone(float64(floorHertz-70*i), amplitude(level), 6*time.Second)})
		}
		h := play(t, 6*time.Second, mix.Options{}, talkers...)
		for _, at := range []float64{2.5, 5.8} {
			power := 0.0
			for i := range c.floor {
				power += math.Pow(10, h.gainAt(at, float64(floorHertz-70*i), 1)/10)
			}
			if got := 10 * math.Log10(power); math.Abs(got-c.want) > 2 {
				t.Errorf("floor %v, interpreter %v: at %.1f s the floor has %.1f dB, want %.1f", c.floor, c.interpreter, at, got, c.want)
			}
		}
	}
}

// The second interpreter takes over during a pause, and starts to speak two seconds later.
func TestHandoverKeepsTheFloorDucked(t *testing.T) {
	h := play(t, 5*time.Second, mix.Options{},
		talker{ssrc: 1, audio: tone(floorHertz, .2, 5*time.Second)},
		talker{ssrc: 2, audio: tone(interpreterHertz, .2, time.Second), interpreter: true, mutes: 1200 * time.Millisecond},
		talker{ssrc: 3, audio: slices.Concat(silence(2), tone(interpreterHertz, .04, 2*time.Second)), interpreter: true, from: 1400 * time.Millisecond, unmutesLate: true})
	for at, want := range map[float64]float64{3.2: -16, 4.5: -26.5} {
		if got := h.gainAt(at, floorHertz, .2); math.Abs(got-want) > 3 {
			t.Errorf("at %.1f s the floor has %.1f dB, want %.1f", at, got, want)
		}
	}
}

// A speaker who starts during the interpreter's pause is alone, but must not be forwarded at full volume.
func TestFloorStartsDucked(t *testing.T) {
	h := play(t, 3*time.Second, mix.Options{},
		talker{ssrc: 1, audio: tone(floorHertz, .2, 2*time.Second), from: 1600 * time.Millisecond},
		talker{ssrc: 2, audio: slices.Concat(tone(interpreterHertz, .2, time.Second), make([]float32, 2*pcm.Rate)), interpreter: true})
	if got := h.gainAt(2, floorHertz, .2); math.Abs(got+16) > 3 {
		t.Errorf("the floor has %.1f dB, want -16", got)
	}
}

func TestQuietInterpreterIsAlwaysHeard(t *testing.T) {
	for _, overloaded := range []bool{false, true} {
		talkers := []talker{{ssrc: 9, audio: tone(interpreterHertz, .05, 2*time.Second), from: time.Second, interpreter: true}}
		for i := range 6 {
			talkers = append(talkers, talker{ssrc: rotunda.SSRC(i + 1), audio: tone(float64(200+100*i), .1, 3*time.Second)})
		}
		m := tap(mix.Options{}, opus.Codecs())
		m.SetOverloaded(overloaded)
		if got := playOn(t, m, 3*time.Second, talkers...).gainAt(2, interpreterHertz, .05); math.Abs(got) > 3 {
			t.Errorf("overloaded %t: beside six louder speakers, the interpreter has %.1f dB, want 0", overloaded, got)
		}
	}
}
