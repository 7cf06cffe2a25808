package hlscrowd

import (
	"slices"
	"testing"
	"time"

	"rotunda"
	"rotunda/internal/hlswire"
)

func TestMissingAudioIsNotAPause(t *testing.T) {
	silence, speech := make([]float32, 2*rotunda.ClockRate), map[rotunda.SSRC][]int{7: slices.Repeat([]int{20}, 20)}
	half := slices.Concat(slices.Repeat([]float32{0.1}, rotunda.ClockRate), silence[:rotunda.ClockRate])
	for name, c := range map[string]struct {
		audio []float32
		state *hlswire.State
		want  time.Duration
	}{
		"a pause":                    {silence, &hlswire.State{}, 0},
		"a replaced segment":         {silence, nil, 2 * time.Second},
		"filler":                     {half, &hlswire.State{Missing: 1000}, time.Second},
		"speech that does not sound": {half, &hlswire.State{Speech: speech}, time.Second},
		"a short segment":            {half[:rotunda.ClockRate], &hlswire.State{Speech: speech}, time.Second},
	} {
		if got := missingIn(c.audio, c.state); got != c.want {
			t.Errorf("%s lacks %v, want %v", name, got, c.want)
		}
	}
}
