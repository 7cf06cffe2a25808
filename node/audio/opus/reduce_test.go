package opus

import (
	"testing"

	"github.com/thesyncim/gopus"

	"rotunda"
	"rotunda/node/audio/opus/packet"
	"rotunda/node/audio/pcm"
)

// Packets that are too large because of their bitrate or duration are re-encoded to fit PacketMax, and keep their audio.
func TestReduce(t *testing.T) {
	const seconds = 2
	for _, c := range []struct{ channels, frames, bitrate int }{{1, 1, 510000}, {2, 1, 510000}, {2, 3, 180000}, {1, 2, 510000}} {
		enc, err := gopus.NewEncoder(gopus.EncoderConfig{SampleRate: rotunda.ClockRate, Channels: c.channels, Application: gopus.ApplicationAudio})
		if err != nil {
			t.Fatal(err)
		}
		enc.SetVBR(false)
		if err := enc.SetBitrate(c.bitrate); err != nil {
			t.Fatal(err)
		}
		said := pcm.Speech(3, seconds*pcm.Rate)
		var r Reducer
		var heard []float32
		dec, err := NewDecoder()
		if err != nil {
			t.Fatal(err)
		}
		stereo := c.channels == 2
		long, out := make([]byte, 4000), make([]float32, SamplesMax)
		var parts [][]byte
		for i := 0; i < len(said); i += FrameSamples {
			x := make([]float32, 0, c.channels*FrameSamples)
			for _, v := range said[i : i+FrameSamples] {
				for range c.channels {
					x = append(x, v)
				}
			}
			n, err := enc.Encode(x, long)
			if err != nil {
				t.Fatal(err)
			}
			if parts = append(parts, append([]byte(nil), long[:n]...)); len(parts) < c.frames {
				continue
			}
			b, ok := packet.Merge(nil, parts)
			if parts = parts[:0]; !ok || len(b) <= PacketMax {
				t.Fatalf("%+v: a packet of %d bytes does not need reducing", c, len(b))
			}
			short, err := r.Reduce(b)
			if err != nil || len(short) > PacketMax {
				t.Fatalf("%+v: Reduce returned %d bytes, %v, want at most PacketMax", c, len(short), err)
			}
			if in, err := packet.Parse(short); err != nil || in.Stereo != stereo {
				t.Fatalf("%+v: got stereo = %t, %v, want the channels of the input", c, in.Stereo, err)
			}
			if n, err = dec.Decode(short, out); err != nil || n != c.frames*FrameSamples {
				t.Fatalf("%+v: decoded %d samples, %v, want the duration of the input", c, n, err)
			}
			heard = append(heard, out[:n]...)
		}
		if like, lag := pcm.Correlate(said, heard, 2000); like < .95 {
			t.Errorf("%+v: correlation %.3f at %d, want .95", c, like, lag)
		}
	}
	var r Reducer
	noise, rng := []float32(nil), uint32(1)
	for range 2 * 3 * FrameSamples {
		rng = rng*1664525 + 1013904223
		noise = append(noise, float32(int32(rng))/(1<<31))
	}
	enc, err := NewEncoder(EncoderConfig{Application: Music, Bitrate: 160000, Stereo: true})
	if err != nil {
		t.Fatal(err)
	}
	var parts [][]byte
	for i := range 3 {
		b := make([]byte, PacketMax)
		n, err := enc.Encode(noise[i*2*FrameSamples:(i+1)*2*FrameSamples], b)
		if err != nil {
			t.Fatal(err)
		}
		parts = append(parts, b[:n])
	}
	if long, ok := packet.Merge(nil, parts); !ok {
		t.Error("cannot merge three frames of noise")
	} else if short, err := r.Reduce(long); err != nil || len(short) > PacketMax {
		t.Errorf("Reduce of noise returned %d bytes, %v, want at most PacketMax", len(short), err)
	}
	if _, err := new(Reducer).Reduce(nil); err == nil {
		t.Error("Reduce(nil) succeeded, want an error")
	}
}
