package pcm

import (
	"bytes"
	"math"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/iotest"
)

// The files were written by ffmpeg and contain a 440 Hz tone. Except in rf64.wav, the right channel has half the
// amplitude.
func TestReadFFmpegFiles(t *testing.T) {
	for name, want := range map[string]float64{"adpcm_ima_wav": .375, "adpcm_ms": .375, "mulaw": .375, "alaw": .375, "rf64": .5} {
		b, err := os.ReadFile(filepath.Join("testdata", name+".wav"))
		if err != nil {
			t.Fatal(err)
		}
		whole, err := ReadWAV(bytes.NewReader(b), Rate)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if seconds := float64(len(whole.Samples)) / 8000; seconds < .1 || seconds > .4 || whole.Rate != 8000 {
			t.Errorf("%s: got %.2f s at %d Hz, want 0.1 to 0.4 s at 8000 Hz", name, seconds, whole.Rate)
		}
		x := whole.At48k()
		if got := ToneAmplitude(x[:Rate/10], 440); math.Abs(got-want) > .02 {
			t.Errorf("%s: the tone's amplitude is %.3f, want %.3f", name, got, want)
		}
		rest := slices.Clone(x[:Rate/10])
		for i := range rest {
			rest[i] -= float32(want * math.Sin(2*math.Pi*440*float64(i)/Rate))
		}
		if noise := Power(rest[Rate/100:Rate/11]) / Power(x[Rate/100:Rate/11]); noise > .01 {
			t.Errorf("%s: %.1f %% of the power is noise", name, 100*noise)
		}
		bytewise, err := ReadWAV(iotest.OneByteReader(bytes.NewReader(b)), Rate)
		if err != nil || !slices.Equal(bytewise.Samples, whole.Samples) {
			t.Errorf("%s: reading byte by byte gives different samples, error %v", name, err)
		}
	}
}

// Resampling in chunks gives the same result as resampling all at once.
func TestResamplerAcceptsChunks(t *testing.T) {
	x := Speech(2, Rate/4)
	for _, rates := range [][2]int{{44100, Rate}, {8000, Rate}, {96000, Rate}, {Rate, 16000}, {11025, Rate}, {Rate, Rate}} {
		want := Resample(x, rates[0], rates[1])
		if len(want) != len(x)*rates[1]/rates[0] {
			t.Errorf("rates %v: got %d samples from %d, want the ratio of the rates", rates, len(want), len(x))
		}
		r := NewResampler(rates[0], rates[1])
		var got []float32
		for i, n := 0, 1; i < len(x); i, n = i+n, n*7%997+1 {
			got = r.Add(got, x[i:min(i+n, len(x))])
		}
		if got = r.End(got); !slices.Equal(got, want) {
			t.Errorf("%v: chunked output differs: %d samples, want %d", rates, len(got), len(want))
		}
		if cap(r.in) > 8192 {
			t.Errorf("%v: %d samples are buffered", rates, cap(r.in))
		}
	}
}

// An inverted channel does not cancel the other one, and identical channels keep their level.
func TestMixdown(t *testing.T) {
	left := Speech(3, 2*Rate)
	for name, c := range map[string]struct {
		right func(i int) float32
		want  float64 // power relative to the left channel
	}{
		"the same":         {func(i int) float32 { return left[i] }, 1},
		"inverted":         {func(i int) float32 { return -left[i] }, 1},
		"nearly inverted":  {func(i int) float32 { return -.9 * left[i] }, .9},
		"silent":           {func(int) float32 { return 0 }, .25},
		"another voice":    {func(i int) float32 { return left[len(left)-1-i] }, .5},
		"inverted halfway": {func(i int) float32 { return left[i] * float32(1-i/Rate*2) }, .85}, // adapting takes 200 ms
	} {
		var x []float32
		for i, v := range left {
			x = append(x, v, c.right(i))
		}
		var m Mixdown
		got := m.Mix(nil, x, 2)
		if len(got) != len(left) {
			t.Fatalf("%s: got %d samples, want %d", name, len(got), len(left))
		}
		if share := Power(got) / Power(left); math.Abs(share-c.want) > .15 {
			t.Errorf("%s: %.2f of the power is left, want %.2f", name, share, c.want)
		}
	}
	var m Mixdown
	if got := m.Mix(nil, []float32{1, 0, .5, 3, 3, 3}, 3); !slices.Equal(got, []float32{.5, 3}) {
		t.Errorf("mixdown of three channels = %v, want [0.5 3]", got)
	}
}
