package opus

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"math"
	"testing"

	"github.com/thesyncim/gopus"

	"rotunda"
	"rotunda/node/audio/opus/ogg"
	"rotunda/node/audio/pcm"
)

// toneFile returns an Ogg Opus file of a tone, with the given channel count and header gain (in 1/256 dB). In stereo,
// the right channel is inverted.
func toneFile(t *testing.T, hertz float64, channels byte, gain int16) []byte {
	t.Helper()
	enc, err := gopus.NewEncoder(gopus.EncoderConfig{SampleRate: rotunda.ClockRate, Channels: int(channels), Application: gopus.ApplicationAudio})
	if err != nil {
		t.Fatal(err)
	}
	if err := enc.SetBitrate(64000 * int(channels)); err != nil {
		t.Fatal(err)
	}
	head := append([]byte("OpusHead"), 1, channels, 56, 1, 0x80, 0xbb, 0, 0)
	head = append(binary.LittleEndian.AppendUint16(head, uint16(gain)), 0)
	p := ogg.Page{Flags: ogg.First, Serial: uint32(hertz)}
	file := p.Append(nil, head)
	p.Flags, p.Number = 0, 1
	file = p.Append(file, []byte("OpusTags"))
	tone, mono, packet := pcm.Tone{Hertz: hertz, Amplitude: .5}, make([]float32, FrameSamples), make([]byte, 4000)
	for range 50 {
		tone.Fill(mono)
		x := mono
		if channels == 2 {
			x = nil
			for _, v := range mono {
				x = append(x, v, -v)
			}
		}
		n, err := enc.Encode(x, packet)
		if err != nil {
			t.Fatal(err)
		}
		p.Number++
		p.Granule += FrameSamples
		file = p.Append(file, packet[:n])
	}
	return file
}

// Chained streams play in order, each with its header's gain, and out-of-phase stereo stays audible.
func TestChain(t *testing.T) {
	file := bytes.Join([][]byte{toneFile(t, 440, 1, 0), toneFile(t, 880, 2, 0), toneFile(t, 660, 1, -20*256), toneFile(t, 550, 1, 6*256)}, nil)
	x, err := DecodeFile(bytes.NewReader(file), 10*pcm.Rate)
	if err != nil || len(x) < 4*pcm.Rate*97/100 {
		t.Fatalf("%d samples, %v, want four seconds", len(x), err)
	}
	for i, want := range []struct{ hertz, amplitude float64 }{{440, .5}, {880, .5}, {660, .05}, {550, 1}} {
		at := i*(pcm.Rate-312) + pcm.Rate/4
		if got := pcm.ToneAmplitude(x[at:at+pcm.Rate/2], want.hertz); math.Abs(got-want.amplitude) > want.amplitude/10 {
			t.Errorf("tone %d: amplitude %.3f, want %.3f", i, got, want.amplitude)
		}
	}
}

// Damaged pages and pages of other streams are skipped, and the rest of the file is read.
func TestDamagedFile(t *testing.T) {
	file := toneFile(t, 440, 1, 0)
	beside := (&ogg.Page{Flags: ogg.First, Serial: 7}).Append(nil, []byte("\x80theora"))
	file = append(beside, file...)
	for i := range 200 {
		file[len(file)/2+i] ^= 0x55
	}
	in, err := NewReader(bytes.NewReader(file))
	if err != nil {
		t.Fatal(err)
	}
	n := 0
	for {
		_, err := in.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		n++
	}
	if n < 45 || n == 50 {
		t.Errorf("read %d of 50 packets, want 45 to 49", n)
	}
}
