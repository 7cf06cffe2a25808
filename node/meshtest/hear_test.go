package meshtest

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"rotunda"
	"rotunda/node/audio/opus"
)

func TestCheckFindsEdits(t *testing.T) {
	t.Parallel()
	samples := MiddleVoice.Samples()
	part := func(from, to int) []float32 { return samples[from*rotunda.FrameTicks : to*rotunda.FrameTicks] }
	edited := slices.Concat(part(0, 20), part(21, 50), part(41, 60), part(70, 80), part(60, 70), part(80, 95))
	r := MiddleVoice.Check(edited, 0, 2*time.Second)
	const want = "6 frames [0.40-0.42s 1.90-2.00s] 9 frames [0.82-1.00s] 10 frames [1.20-1.40s]"
	if got := fmt.Sprint(r.Missing, r.Repeated, r.Reordered); got != want {
		t.Errorf("missing, repeated and reordered are %s, want %s", got, want)
	}
	if got := slices.Concat(LowVoice.Hear(edited), HighVoice.Hear(edited)); len(got) > 0 {
		t.Errorf("found %v in the bands of the other voices", got)
	}
}

// Every symbol survives Opus at its position, and concealment does not hide a lost packet.
func TestVoiceSurvivesOpus(t *testing.T) {
	t.Parallel()
	for _, length := range PacketLengths {
		packets, err := LowVoice.packets(length)
		if err != nil {
			t.Fatal(err)
		}
		decoder, _ := opus.NewDecoder()
		ticks := int(rotunda.TicksIn(length))
		samples := make([]float32, rotunda.TicksIn(Phrase))
		var lost Numbers
		for i, p := range packets[:Phrase/length] {
			if length == rotunda.FrameDuration && i > 30 && i%17 == 0 {
				p, lost = []byte{p[0] &^ 3}, append(lost, i)
			}
			if _, err := decoder.Decode(p, samples[i*ticks:][:ticks]); err != nil {
				t.Fatal(err)
			}
		}
		r := LowVoice.Check(samples, 0, Phrase)
		if !slices.Equal(r.Missing, lost) {
			t.Errorf("packets of %v: %v are missing, want %v", length, r.Missing, lost)
		}
		for _, s := range r.Heard {
			if want := time.Duration(s.Number) * rotunda.FrameDuration; (s.At - want).Abs() > rotunda.FrameDuration/2 {
				t.Errorf("packets of %v: symbol %d is at %v, want %v", length, s.Number, s.At, want)
			}
		}
	}
}
