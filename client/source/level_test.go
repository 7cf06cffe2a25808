package source

import (
	"bytes"
	"encoding/binary"
	"math"
	"os"
	"path/filepath"
	"testing"

	"rotunda"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
)

// Every input format is levelled on request only, keeps its length, and is sent with the audio level of the levelled signal.
func TestLevel(t *testing.T) {
	const frames = 300
	quiet := pcm.Speech(1, frames*opus.FrameSamples)
	for i := range quiet {
		quiet[i] /= 16
	}
	mono := filepath.Join(t.TempDir(), "mono.wav")
	writeWAV(t, mono, pcm.Rate, quiet)
	files := map[string][]byte{"stereo WAV": stereoOf(quiet), "Ogg Opus": encodeOgg(t, mono)}
	var err error
	if files["mono WAV"], err = os.ReadFile(mono); err != nil {
		t.Fatal(err)
	}
	for name, file := range files {
		for level, want := range map[bool]float64{false: 10 * math.Log10(pcm.Power(quiet[len(quiet)/2:])), true: -23} {
			s, err := openFile(t.Context(), Options{File: "-", Stdin: bytes.NewReader(file), Level: level})
			if err != nil {
				t.Fatal(err)
			}
			chunks := all(t, s)
			if len(chunks) != frames {
				t.Fatalf("%s, level %t: %d packets, want %d", name, level, len(chunks), frames)
			}
			decoded, declared := measure(t, chunks[frames/2:])
			if math.Abs(decoded-want) > 2 || math.Abs(declared-decoded) > 1 {
				t.Errorf("%s, level %t: the audio has %.1f dBFS and its packets declare %.1f, want %.1f", name, level, decoded, declared, want)
			}
		}
	}
}

// The leveller's lookahead neither delays nor cuts an input, even one that is shorter than the lookahead.
func TestLevelKeepsBothEnds(t *testing.T) {
	for _, frames := range []int{1, 3, 20} {
		tone := make([]float32, frames*opus.FrameSamples-100)
		(&pcm.Tone{Hertz: 440, Amplitude: 0.1}).Fill(tone)
		path := filepath.Join(t.TempDir(), "tone.wav")
		writeWAV(t, path, pcm.Rate, tone)
		s, err := openFile(t.Context(), Options{File: path, Level: true})
		if err != nil {
			t.Fatal(err)
		}
		chunks := all(t, s)
		if len(chunks) != frames || chunks[0].level > 24 || chunks[frames-1].level > 24 {
			t.Errorf("got %+v, want %d packets at -23 dBov", chunks, frames)
		}
	}
}

// stereoOf returns a WAV file with the same samples in both channels.
func stereoOf(samples []float32) []byte {
	file := pipedWAV(pcm.Rate)
	file[22], file[32] = 2, 4 // channels, bytes per block
	for _, v := range samples {
		for range 2 {
			file = binary.LittleEndian.AppendUint16(file, uint16(int16(v*32767)))
		}
	}
	return file
}

// encodeOgg converts a WAV file to Ogg Opus.
func encodeOgg(t *testing.T, path string) []byte {
	t.Helper()
	s, err := openFile(t.Context(), Options{File: path})
	if err != nil {
		t.Fatal(err)
	}
	var file bytes.Buffer
	w, err := opus.NewWriter(&file)
	if err != nil {
		t.Fatal(err)
	}
	for i, c := range all(t, s) {
		if err := w.Write(uint32(i*rotunda.FrameTicks), c.payload); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return file.Bytes()
}

// measure returns the level of the decoded chunks and the level that they declare, in dBFS.
func measure(t *testing.T, chunks []chunk) (decoded, declared float64) {
	t.Helper()
	var unpacker opus.Unpacker
	head := &opus.Head{Channels: 1}
	for _, c := range chunks {
		samples, err := unpacker.Unpack(opus.FilePacket{Head: head, Payload: c.payload, Ticks: rotunda.FrameTicks})
		if err != nil {
			t.Fatal(err)
		}
		decoded += pcm.Power(samples)
		declared += math.Pow(10, -float64(c.level)/10)
	}
	n := float64(len(chunks))
	return 10 * math.Log10(decoded/n), 10 * math.Log10(declared/n)
}
