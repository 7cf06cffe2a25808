package store

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/feature/recording/segment"
)

// cutAt returns a cut. Its times are milliseconds since the start of the room.
func cutAt(from, until time.Duration) room.Cut {
	return room.Cut{From: began.Add(from * time.Millisecond), Until: began.Add(until * time.Millisecond)}
}

func runFFmpeg(t *testing.T, in io.Reader, args string) *bytes.Buffer {
	t.Helper()
	var out, stderr bytes.Buffer
	cmd := exec.CommandContext(t.Context(), "ffmpeg", strings.Fields("-v error "+args)...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = in, &out, &stderr
	if err := cmd.Run(); err != nil || stderr.Len() > 0 {
		t.Fatalf("ffmpeg %s: %v: %s", args, err, &stderr)
	}
	return &out
}

func decodeWithFFmpeg(t *testing.T, file io.Reader) []float32 {
	t.Helper()
	raw := runFFmpeg(t, file, "-i - -af pan=mono|c0=c0 -f f32le -")
	audio := make([]float32, raw.Len()/4)
	must(t, binary.Read(raw, binary.LittleEndian, audio))
	return audio
}

// steepest returns the largest difference between consecutive samples.
func steepest(audio []float32) (step float64) {
	for i := 1; i < len(audio); i++ {
		step = max(step, math.Abs(float64(audio[i]-audio[i-1])))
	}
	return step
}

// A click is a step that is much steeper than the tone. The cuts meet the tone at different phases.
func TestJointsDoNotClick(t *testing.T) {
	var cuts room.Cuts
	for i := range time.Duration(8) {
		cuts = append(cuts, cutAt(1000+i*820, 1300+i*840))
	}
	for _, mode := range []string{"12k -application voip", "28k -application voip", "96k -application lowdelay -ac 2"} {
		in, err := opus.NewReader(runFFmpeg(t, nil, "-f lavfi -i sine=217:r=48000:d=8 -af volume=3 -c:a libopus -b:a "+mode+" -f ogg -"))
		must(t, err)
		var file bytes.Buffer
		w := fileWriter{cuts: cuts}
		write := newCutter(cuts).frames(func(at segment.Ticks, f *rotunda.Frame) error { return w.frame(&file, at, f) })
		for i := range segment.Ticks(390) {
			p, err := in.Next()
			must(t, err)
			must(t, write(segment.TicksOf(began.UnixMicro())+i*rotunda.FrameTicks, &rotunda.Frame{Payload: p.Payload}))
		}
		must(t, w.writer.Close())
		ours, err := opus.DecodeFile(bytes.NewReader(file.Bytes()), 10*pcm.Rate)
		must(t, err)
		for decoder, audio := range map[string][]float32{"gopus": ours, "ffmpeg": decodeWithFFmpeg(t, &file)} {
			tone, joints := steepest(audio[pcm.Rate/2:pcm.Rate*9/10]), steepest(audio[pcm.Rate*9/10:len(audio)-pcm.Rate/10])
			if joints > 2*tone || len(w.Skips) != len(cuts) {
				t.Errorf("%s, %s: %d joints with a step of %.4f, want %d with at most twice the tone's %.4f", mode, decoder, len(w.Skips), joints, len(cuts), tone)
			}
		}
	}
}

func TestCutsShortenTheFile(t *testing.T) {
	m := newMesh(t, "a")
	m.recordTone("a", 1, 440, 0, 6)
	m.logged.TrimStart, m.logged.TrimEnd = began.Add(time.Second), began.Add(5*time.Second)
	uncut, err := m.mp4("a")
	must(t, err)
	must(t, uncut.Close())
	for want, cuts := range map[string]room.Cuts{
		"3.96s [{1s 40ms}]":         {cutAt(2015, 2025)},
		"2s [{1s 2s}]":              {cutAt(2000, 3500), cutAt(2200, 2400), cutAt(3000, 4000)},
		"2.5s [{1s 1s} {2s 500ms}]": {cutAt(2000, 3000), cutAt(4000, 4500)},
		"3s [{0s 1s}]":              {cutAt(1000, 2000)},
		"2s []":                     {cutAt(0, 2000), cutAt(4000, 9000)},
	} {
		m.logged.Cuts = cuts
		index, _, err := m.stores["a"].Index(t.Context(), testRoom, "")
		if got := fmt.Sprint(index.Length, index.Skips); err != nil || got != want {
			t.Errorf("%v: length and skips = %s (%v), want %s", cuts, got, err, want)
		}
	}
	m.stores["a"].Compare(t.Context())
	if _, err := os.Stat(uncut.Name()); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the uncut file is still cached: %v", err)
	}
	m.logged.Cuts = room.Cuts{cutAt(1000, 5000)}
	if _, err := m.stores["a"].File(t.Context(), testRoom, ""); !errors.Is(err, ErrNone) {
		t.Errorf("with everything cut: got %v, want ErrNone", err)
	}
}
