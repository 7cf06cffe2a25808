package opus

import (
	"bytes"
	"encoding/binary"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

func runFFmpeg(t *testing.T, input []byte, args string) []byte {
	t.Helper()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(t.Context(), "ffmpeg", strings.Fields("-v warning "+args)...)
	cmd.Stdin, cmd.Stderr = bytes.NewReader(input), &stderr
	out, err := cmd.Output()
	if err != nil || stderr.Len() > 0 {
		t.Fatalf("ffmpeg %s: %v: %s", args, err, &stderr)
	}
	return out
}

// One file has beeps in packets of every duration, mode and channel count. Both of ffmpeg's decoders play each beep at its
// position, silence between them, and exactly the file's length.
func TestPaddedWriterInFFmpeg(t *testing.T) {
	if _, err := exec.LookPath("ffmpeg"); err != nil {
		t.Fatal("ffmpeg is not installed; `make packages` installs it")
	}
	const spacing, length = 48000 + 777, 6*48000 + 123
	var file bytes.Buffer
	var written [][]byte
	w := NewPaddedWriter(&file, length)
	encodings := []string{
		"-frame_duration 10 -b:a 12k -application voip", "-frame_duration 60 -b:a 12k -application voip", "-frame_duration 40 -b:a 96k -ac 2",
		"-frame_duration 20 -b:a 24k -application voip", "-frame_duration 10 -b:a 64k",
	}
	for i, encoding := range encodings {
		r, err := NewReader(bytes.NewReader(runFFmpeg(t, nil, "-f lavfi -i sine=440:r=48000:d=0.36 -af adelay=120 -c:a libopus "+encoding+" -f ogg -")))
		if err != nil {
			t.Fatal(err)
		}
		beep := int64((i + 1) * spacing)
		position := beep - 120*48
		for p, err := r.Next(); err == nil; p, err = r.Next() {
			if position != beep+120*48 { // this packet is lost
				written = append(written, p.Payload)
				for range 2 { // the second overlaps the first
					if err := w.Write(position, p.Payload); err != nil {
						t.Fatal(err)
					}
				}
			}
			position += int64(p.Ticks)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}

	r, err := NewReader(bytes.NewReader(file.Bytes()))
	if err != nil {
		t.Fatal(err)
	}
	var stored [][]byte
	for p, err := r.Next(); err == nil; p, err = r.Next() {
		if len(p.Payload) > 3 {
			stored = append(stored, p.Payload)
		}
	}
	written = slices.DeleteFunc(written, func(b []byte) bool { return len(b) <= 3 })
	if !slices.EqualFunc(stored, written, bytes.Equal) {
		t.Errorf("the file has %d packets with audio, want the %d written ones unchanged", len(stored), len(written))
	}
	for _, decoder := range []string{"opus", "libopus"} {
		raw := runFFmpeg(t, file.Bytes(), "-c:a "+decoder+" -i - -ac 1 -f s16le -")
		samples := make([]int16, len(raw)/2)
		if _, err := binary.Decode(raw, binary.LittleEndian, samples); err != nil || len(samples) != length {
			t.Fatalf("%s decodes %d samples (%v), want %d", decoder, len(samples), err, length)
		}
		for i, encoding := range encodings {
			const before = 24000
			onset := slices.IndexFunc(samples[(i+1)*spacing-before:], func(v int16) bool { return v > 300 || v < -300 }) - before
			if onset < -2*gridTicks || onset > 2*gridTicks {
				t.Errorf("%s plays the beep with %s %d samples after its position", decoder, encoding, onset)
			}
		}
	}
}
