package opus

import (
	"bytes"
	"errors"
	"testing"

	"github.com/thesyncim/gopus"

	"rotunda"
	"rotunda/node/audio/opus/packet"
	"rotunda/node/audio/pcm"
)

func TestReframe(t *testing.T) {
	said := pcm.Speech(3, 72*FrameSamples)
	for _, c := range []struct {
		name           string
		ticks, bitrate int
		gains          []float32 // of each channel
		stereo, same   bool      // of the output
	}{
		{"2.5 ms", 120, 96000, []float32{1}, false, false},
		{"10 ms", 480, 64000, []float32{1}, false, false},
		{"120 ms", 5760, 64000, []float32{1}, false, true},
		{"510 kbit/s", 960, 510000, []float32{1, .5}, true, false},
		{"stereo", 960, 128000, []float32{1, .5}, true, true},
		{"left only", 960, 128000, []float32{1, 0}, false, false},
	} {
		enc, err1 := gopus.NewEncoder(gopus.EncoderConfig{SampleRate: rotunda.ClockRate, Channels: len(c.gains), Application: gopus.ApplicationLowDelay})
		dec, err2 := NewDecoder()
		if err := errors.Join(err1, err2, enc.SetBitrate(c.bitrate), enc.SetFrameSize(c.ticks)); err != nil {
			t.Fatal(err)
		}
		enc.SetVBR(false)
		var r Reframer
		var heard []float32
		buf, samples := make([]byte, 4000), make([]float32, SamplesMax)
		for i := 0; i < len(said); i += c.ticks {
			var input []float32
			for _, v := range said[i : i+c.ticks] {
				for _, gain := range c.gains {
					input = append(input, v*gain)
				}
			}
			size, err := enc.Encode(input, buf)
			if err := errors.Join(err, r.Reframe(int64(i), buf[:size], func(position int64, b []byte, level uint8) {
				n, err := dec.Decode(b, samples)
				if err != nil || n != FrameSamples || len(b) > PacketMax || position != int64(len(heard)) {
					t.Fatalf("%s: got %d samples in %d bytes at %d, %v", c.name, n, len(b), position, err)
				}
				if info, _ := packet.Parse(b); level < 45 && (info.Stereo != c.stereo || bytes.Contains(buf[:size], b[1:]) != c.same) {
					t.Fatalf("%s: the frame at %d has stereo = %t, want %t and unchanged = %t", c.name, position, info.Stereo, c.stereo, c.same)
				}
				heard = append(heard, samples[:n]...)
			})); err != nil {
				t.Fatalf("%s: %v", c.name, err)
			}
		}
		if like, lag := pcm.Correlate(said, heard, 1000); like < .95 || len(heard) != len(said) {
			t.Errorf("%s: got %d of %d samples with a correlation of %.3f at %d, want .95", c.name, len(heard), len(said), like, lag)
		}
	}
}
