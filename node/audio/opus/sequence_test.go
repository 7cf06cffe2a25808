package opus

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"
	"testing"

	"rotunda/node/audio/opus/packet"
	"rotunda/node/audio/pcm"
)

// switchingPackets returns speech that changes its encoder every few packets, as a program does. Each mode follows each other one.
func switchingPackets(t testing.TB, every int) (out [][]byte) {
	order := []int{0, 1, 2, 0, 2, 1, 0}
	said, modes := pcm.Speech(3, len(order)*every*FrameSamples), map[packet.Mode]bool{}
	streams := [][][]byte{
		packets(t, EncoderConfig{Bitrate: 10_000}, said),
		packets(t, EncoderConfig{Bitrate: 40_000}, said),
		packets(t, EncoderConfig{Application: LowDelay, Bitrate: 64_000}, said),
	}
	for i := range len(order) * every {
		out = append(out, streams[order[i/every]][i])
		info, _ := packet.Parse(out[i])
		modes[info.Mode] = true
	}
	if len(modes) != 3 {
		t.Fatalf("the stream has the modes %v, want all three", modes)
	}
	return out
}

func TestDecoderAgreesWithLibopus(t *testing.T) {
	const every, block = 9, FrameSamples / 4
	var stream []timed
	for i, b := range switchingPackets(t, every) {
		stream = append(stream, timed{uint32(i * FrameSamples), b})
	}
	ogg := file(t, stream)
	got, err := DecodeFile(bytes.NewReader(ogg), math.MaxInt)
	raw := runFFmpeg(t, ogg, "-c:a libopus -request_sample_fmt flt -i - -ac 1 -rematrix_maxval 1 -f f32le -")
	want := make([]float32, len(raw)/4)
	if err := errors.Join(err, binary.Read(bytes.NewReader(raw), binary.LittleEndian, want)); err != nil || len(got) != len(want) {
		t.Fatalf("got %d samples, want %d: %v", len(got), len(want), err)
	}
	for i := range got {
		got[i] -= want[i]
	}
	for at, power := FrameSamples, pcm.Power(want); at+block <= len(got); at += block {
		least := 60.0
		if at%(every*FrameSamples) == 0 { // a switch fades from 5 ms of concealment, which is not normative (RFC 6716 §4.4, §4.5)
			least = 15
		}
		if below := 10 * math.Log10(power/pcm.Power(got[at-Lookahead:][:block])); !(below >= least) {
			t.Errorf("sample %d: the difference is %.0f dB below the speech, want %.0f", at, below, least)
		}
	}
}

// A nil codec makes the library panic. That call fails, and the next one succeeds.
func TestPanicReplacesCodec(t *testing.T) {
	said := pcm.Speech(3, FrameSamples)
	p, x, b := packets(t, EncoderConfig{}, said)[0], make([]float32, FrameSamples), make([]byte, PacketMax)
	d, e, r := decoder(t), encoder(t, EncoderConfig{}), new(Reframer)
	tr, err := NewTranscoder()
	if err != nil {
		t.Fatal(err)
	}
	transcode := func() (int, error) {
		out, err := tr.Transcode(p)
		if err == nil && out[0] != 9<<3 {
			t.Errorf("the transcoder's TOC is %#x, want wideband SILK", out[0])
		}
		return len(out), err
	}
	for name, c := range map[string]struct {
		damage func()
		call   func() (int, error)
	}{
		"Decode":               {func() { d.dec = nil }, func() (int, error) { return d.Decode(p, x) }},
		"DecodeLost":           {func() { d.dec = nil }, func() (int, error) { return d.DecodeLost(p, x) }},
		"Conceal":              {func() { d.dec = nil }, func() (int, error) { return d.Conceal(x) }},
		"Encode":               {func() { e.enc = nil }, func() (int, error) { return e.Encode(said, b) }},
		"transcoder's decoder": {func() { tr.dec.dec = nil }, transcode},
		"transcoder's encoder": {func() { tr.enc.enc = nil }, transcode},
		"Reframe":              {func() { r.dec.dec = nil }, func() (int, error) { return 0, r.Reframe(0, p, func(int64, []byte, uint8) {}) }},
	} {
		_, before := c.call()
		c.damage()
		_, during := c.call()
		if _, after := c.call(); before != nil || during == nil || after != nil {
			t.Errorf("%s: got %v, %v and %v, want only the second call to fail", name, before, during, after)
		}
	}
}

// FuzzDecodeSequence decodes a series of packets with losses. Each has a byte for what precedes it, and one for its length.
func FuzzDecodeSequence(f *testing.F) {
	var seed []byte
	for i, b := range switchingPackets(f, 2) {
		b = b[:min(len(b), math.MaxUint8)]
		seed = append(append(seed, byte(i), byte(len(b))), b...)
	}
	f.Add(seed, uint8(0))
	f.Add(seed, uint8(1))
	f.Fuzz(func(t *testing.T, script []byte, stereo uint8) {
		channels := 1 + int(stereo%2)
		d, err := newDecoder(channels)
		if err != nil {
			t.Fatal(err)
		}
		x := make([]float32, channels*SamplesMax)
		check := func(n int, err error) {
			if errors.Is(err, errPanic) || math.IsNaN(pcm.Power(x[:n*channels])) {
				t.Fatalf("got %d samples with power %v: %v", n, pcm.Power(x[:n*channels]), err)
			}
		}
		for len(script) >= 2 {
			b := script[2:min(len(script), 2+int(script[1]))]
			if script[0]&1 != 0 {
				check(d.Conceal(x[:channels*FrameSamples]))
			}
			if script[0]&2 != 0 {
				check(d.DecodeLost(b, x[:channels*FrameSamples]))
			}
			check(d.Decode(b, x))
			script = script[2+len(b):]
		}
	})
}
