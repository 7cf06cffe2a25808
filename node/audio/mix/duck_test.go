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

// The interpreter speaks from 1 s to 2 s and from 3 s to 4 s, and is then silent or disconnected.
func TestInterpreterDucksTheFloor(t *testing.T) {
	sentence, pause := tone(interpreterHertz, .2, time.Second), make([]float32, pcm.Rate)
	for name, after := range map[string][]float32{"silent": slices.Repeat(pause, 4), "gone": nil} {
		t.Run(name, func(t *testing.T) {
			h := play(t, 8*time.Second, mix.Options{},
				talker{ssrc: 1, audio: tone(floorHertz, .2, 8*time.Second)},
				talker{ssrc: 2, audio: slices.Concat(pause, sentence, pause, sentence, after), interpreter: true})
			for at, want := range map[float64]float64{.5: 0, 1.3: -16, 2.8: -16, 3.5: -16, 5.2: -16, 6.3: 0, 7.5: 0} {
				if got := h.gainAt(at, floorHertz, .2); math.Abs(got-want) > 3 {
					t.Errorf("at %.1f s the floor has %.1f dB, want %.0f", at, got, want)
				}
			}
			if got := h.gainAt(3.5, interpreterHertz, .2); math.Abs(got) > 3 {
				t.Errorf("the interpreter has %.1f dB, want 0", got)
			}
		})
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
