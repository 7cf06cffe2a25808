package opus

import (
	"errors"
	"testing"

	"github.com/thesyncim/gopus"

	"rotunda/node/audio/opus/packet"
	"rotunda/node/audio/pcm"
)

// Input that alternates between Opus modes and loses packets becomes speech at the low bitrate, with one TOC byte.
func TestTranscode(t *testing.T) {
	const seconds = 4
	voice, err1 := NewEncoder(EncoderConfig{})
	celt, err2 := NewEncoder(EncoderConfig{Application: Music})
	dec, err3 := NewDecoder()
	tr, err4 := NewTranscoder()
	if err := errors.Join(err1, err2, err3, err4, celt.enc.SetMode(gopus.EncoderModeCELT)); err != nil {
		t.Fatal(err)
	}
	said := pcm.Speech(3, seconds*pcm.Rate)
	var heard []float32
	size, in, out := 0, make([]byte, PacketMax), make([]float32, SamplesMax)
	play := func(b []byte, err error) {
		if err != nil || b[0] != 9<<3 {
			t.Fatalf("got packet %x, %v; want 20 ms of wideband SILK", b, err)
		}
		n, err := dec.Decode(b, out)
		if err != nil {
			t.Fatal(err)
		}
		size, heard = size+len(b), append(heard, out[:n]...)
	}
	for i := range len(said) / FrameSamples {
		n, err := []*Encoder{voice, celt}[i/40%2].Encode(said[i*FrameSamples:][:FrameSamples], in)
		if err != nil {
			t.Fatal(err)
		}
		switch i % 50 {
		case 20: // lost
			continue
		case 21:
			play(tr.Recover(in[:n]))
		}
		play(tr.Transcode(in[:n]))
	}
	if r, _ := pcm.Correlate(said, heard, 2*FrameSamples); len(heard) != len(said) || r < 0.6 {
		t.Errorf("got %d of %d samples with a correlation of %.2f, want all and at least 0.6", len(heard), len(said), r)
	}
	if bitrate := size * 8 / seconds; bitrate > lowBitrate*11/10 {
		t.Errorf("got %d bit/s, want about %d", bitrate, lowBitrate)
	}
	if _, err := tr.Transcode([]byte{3}); !errors.Is(err, ErrCorrupt) {
		t.Errorf("a malformed packet: got %v, want ErrCorrupt", err)
	}
}

func BenchmarkTranscode(b *testing.B) {
	enc, err1 := NewEncoder(EncoderConfig{})
	tr, err2 := NewTranscoder()
	if err := errors.Join(err1, err2); err != nil {
		b.Fatal(err)
	}
	var packets [][]byte
	for said := pcm.Speech(3, 2*pcm.Rate); len(said) > 0; said = said[FrameSamples:] {
		p := make([]byte, PacketMax)
		n, _ := enc.Encode(said[:FrameSamples], p)
		packets = append(packets, p[:n])
	}
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		if _, err := tr.Transcode(packets[i%len(packets)]); err != nil {
			b.Fatal(err)
		}
	}
}

// FuzzTranscode checks that no packet from a speaker makes the transcoder panic or produce an invalid packet.
func FuzzTranscode(f *testing.F) {
	f.Add([]byte{0x78, 0x80, 1, 2, 3, 4, 5, 6}, []byte{0xf8, 0xff, 0xfe})
	f.Add([]byte{0xfc, 0x7f, 0xff, 0xff, 0xff, 0xff, 0xff}, []byte{0x48, 0xff, 0xff, 0xff, 0xff})
	f.Fuzz(func(t *testing.T, first, second []byte) {
		tr, err := NewTranscoder()
		if err != nil {
			t.Fatal(err)
		}
		check := func(b []byte, err error) {
			if _, bad := packet.Parse(b); err == nil && bad != nil {
				t.Fatalf("got the invalid packet %x", b)
			}
		}
		check(tr.Transcode(first))
		check(tr.Recover(second))
		check(tr.Transcode(second))
	})
}
