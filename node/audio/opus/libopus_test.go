package opus

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/thesyncim/gopus"

	"rotunda/control/room"
	"rotunda/node/audio/pcm"
)

// A setting is an encoder and the way in which its owner uses it.
type setting struct {
	name    string
	enc     *Encoder
	spreads bool // the owner calls Spread
}

// mixBitrates returns the bitrates that are passed to Codecs.
func mixBitrates() []int {
	bitrates := map[int]bool{48_000: true, 80_000: true, 64_000: true, 128_000: true} // the loudness ceiling's, and the defaults of mix.Options
	qualities := []room.Quality{room.Economy, room.Standard, room.Studio}
	for _, ceiling := range qualities {
		for _, q := range qualities {
			e := room.QualityLimits{Max: ceiling}.Encoding(q)
			bitrates[e.Mix], bitrates[e.Music] = true, true
		}
	}
	delete(bitrates, 0)
	return slices.Sorted(maps.Keys(bitrates))
}

// settings returns the encoders that the product uses, and stereo encoders for which the library would choose hybrid mode.
func settings(t *testing.T) []setting {
	transcoder, err := NewTranscoder()
	if err != nil {
		t.Fatal(err)
	}
	all := []setting{
		{name: "transcoder", enc: transcoder.enc},
		{name: "audio socket", enc: encoder(t, EncoderConfig{})},
		{name: "bench with DTX", enc: encoder(t, EncoderConfig{DTX: true})},
		{name: "tone", enc: encoder(t, EncoderConfig{Application: Music})},
		{name: "stereo voice", enc: encoder(t, EncoderConfig{Bitrate: 64_000, Stereo: true})},
		{name: "stereo voice with Spread", enc: encoder(t, EncoderConfig{Bitrate: 64_000, LossPercent: -1, Stereo: true}), spreads: true},
		{name: "stereo music with error correction", enc: encoder(t, EncoderConfig{Application: Music, Bitrate: 64_000, Stereo: true}), spreads: true},
		{name: "stereo music at 32000", enc: encoder(t, EncoderConfig{Application: Music, Bitrate: 32_000, LossPercent: -1, Stereo: true}), spreads: true},
	}
	for channels := 1; channels <= 2; channels++ {
		add := func(name string, enc *Encoder, spreads bool) {
			all = append(all, setting{fmt.Sprintf("%s, channels=%d", name, channels), enc, spreads})
		}
		add("file", encoder(t, FileConfig(channels)), channels == 2)
		add("reframer", encoder(t, reframedConfig(channels)), false)
		for _, bitrate := range mixBitrates() {
			enc, err := Codecs().NewEncoder(channels, bitrate)
			if err != nil {
				t.Fatal(err)
			}
			add(fmt.Sprintf("mix at %d", bitrate), enc.(*Encoder), false)
		}
		for _, config := range []byte{1, 5, 9, 31} { // SILK in its three bandwidths, and CELT (RFC 6716 §3.1)
			enc, err := newFadeEncoder(gopus.ParseTOC(config<<3|byte(channels-1)<<2), channels)
			if err != nil {
				t.Fatal(err)
			}
			add(fmt.Sprintf("fade of configuration %d", config), enc, false)
		}
	}
	return all
}

// The test signal has two halves, each of which ends with silence.
const halfFrames, pauseFrames = 24, 4

// twoVoices returns the channels of the test signal, in which two voices have different positions.
func twoVoices() (left, right []float32) {
	const n = 2 * halfFrames * FrameSamples
	a, b := pcm.Speech(1, n), pcm.Speech(2, n)
	left, right = make([]float32, n), make([]float32, n)
	for i := range n {
		if i/FrameSamples%halfFrames < halfFrames-pauseFrames {
			left[i], right[i] = .8*a[i]+.2*b[i], .4*a[i]+.6*b[i]
		}
	}
	return left, right
}

func middle(left, right []float32) []float32 {
	x := make([]float32, len(left))
	for i := range x {
		x[i] = (left[i] + right[i]) / 2
	}
	return x
}

// encode returns the signal as an Ogg Opus file. It changes the encoder's controls along the way, and replaces the encoder after the first half.
func (s setting) encode(t *testing.T, left, right []float32) []byte {
	var file bytes.Buffer
	w, err := NewWriter(&file)
	if err != nil {
		t.Fatal(err)
	}
	x := middle(left, right)
	if s.enc.config.Stereo {
		x = nil
		for i := range left {
			x = append(x, left[i], right[i])
		}
	}
	e, d, independent := s.enc, decoder(t), s.enc.independent
	b, decoded, misread := make([]byte, PacketMax), make([]float32, SamplesMax), 0
	if strings.HasPrefix(s.name, "fade") {
		b = make([]byte, fadeBytesMax)
	}
	for i := range 2 * halfFrames {
		frame := x[i*e.size:][:e.size]
		if s.spreads && i%10 == 0 {
			if err := e.Spread(i%20 != 0); err != nil {
				t.Fatal(err)
			}
		}
		if i == halfFrames {
			e.enc = nil
			if _, err := e.Encode(frame, b); !errors.Is(err, errPanic) {
				t.Fatalf("%s: Encode without a codec: %v", s.name, err)
			}
		}
		e.Independent(independent || i%12 == 0)
		e.LowVoices(i%16 >= 8)
		n, err := e.Encode(frame, b)
		if err := cmp.Or(err, w.Write(uint32(i*FrameSamples), b[:n])); err != nil {
			t.Fatalf("%s: frame %d: %v", s.name, i, err)
		}
		// A decoder's range coder ends in the encoder's state only if it has read the same symbols (RFC 6716 §6). ffmpeg does not report that state.
		if _, err := d.Decode(b[:n], decoded); err != nil || n > 2 && d.dec.FinalRange() != e.enc.FinalRange() {
			misread++
		}
	}
	if misread > 0 {
		t.Errorf("%s: %d packets do not decode to the symbols that were encoded", s.name, misread)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return file.Bytes()
}

// decodeWithLibopus returns the two channels of each file. It runs ffmpeg only once, because starting it takes longer than decoding.
func decodeWithLibopus(t *testing.T, files [][]byte) [][2][]float32 {
	dir, inputs, outputs := t.TempDir(), []string{"-nostdin", "-v", "error"}, []string{}
	for i, file := range files {
		name := strconv.Itoa(i)
		if err := os.WriteFile(filepath.Join(dir, name+".opus"), file, 0o600); err != nil {
			t.Fatal(err)
		}
		inputs = append(inputs, "-request_sample_fmt", "flt", "-c:a", "libopus", "-i", name+".opus")
		outputs = append(outputs, "-map", name, "-f", "f32le", name+".raw")
	}
	cmd := exec.CommandContext(t.Context(), "ffmpeg", append(inputs, outputs...)...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil || len(out) > 0 {
		t.Errorf("ffmpeg with libopus (make test installs it): %v: %s", err, out)
	}
	audio := make([][2][]float32, len(files))
	for i := range audio {
		raw, err := os.ReadFile(filepath.Join(dir, strconv.Itoa(i)+".raw"))
		if err != nil {
			t.Fatal(err)
		}
		for j := range len(raw) / 4 {
			audio[i][j%2] = append(audio[i][j%2], math.Float32frombits(binary.LittleEndian.Uint32(raw[4*j:])))
		}
	}
	return audio
}

// Browsers decode with libopus, so it must accept the packets of every encoder and reproduce their source.
func TestLibopusDecodesEverySetting(t *testing.T) {
	left, right := twoVoices()
	all, mono := settings(t), middle(left, right)
	var files [][]byte
	for _, s := range all {
		files = append(files, s.encode(t, left, right))
	}
	for i, got := range decodeWithLibopus(t, files) {
		s := all[i]
		if want := len(mono) - Lookahead; len(got[0]) != want { // ffmpeg omits a rejected packet
			t.Errorf("%s: libopus decoded %d samples, want %d", s.name, len(got[0]), want)
			continue
		}
		compare := func(channel string, want, got []float32) {
			const slack = 12 // SILK's resamplers and filters shift the audio by a few samples
			want = want[Lookahead-s.enc.Delay()+slack:]
			r, _ := pcm.Correlate(want, got, 2*slack)
			gain := 10 * math.Log10(pcm.Power(got)/pcm.Power(want))
			if !(r >= .9 && math.Abs(gain) <= 1.5) {
				t.Errorf("%s: the %s has a correlation of %.3f with its source and a gain of %.1f dB, want 0.9 and at most 1.5 dB", s.name, channel, r, gain)
			}
		}
		if c := s.enc.config; c.Stereo && !s.spreads && c.Bitrate >= celtMin {
			compare("left channel", left, got[0])
			compare("right channel", right, got[1])
		} else {
			compare("downmix", mono, middle(got[0], got[1]))
		}
	}
}
