package demux

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"rotunda/node/audio/pcm"
)

// file is the output for one file.
type file struct{ header, data string }

// split passes a stream to a Splitter in chunks of the given size.
func split(stream []byte, size int, raw bool) (files []file, err error) {
	var data [][]byte
	emit := func(p Piece) error {
		if p.Start {
			files, data = append(files, file{header: string(p.Header)}), append(data, nil)
		}
		data[len(data)-1] = append(data[len(data)-1], p.Data...)
		return nil
	}
	s := Splitter{Raw: raw}
	for b := range slices.Chunk(stream, size) {
		if err = s.Write(b, emit); err != nil {
			break
		}
	}
	if err == nil {
		err = s.Close(emit)
	}
	for i := range files {
		files[i].data = string(data[i])
	}
	return files, err
}

func run(t *testing.T, command string) []byte {
	t.Helper()
	args := strings.Fields(strings.Replace(command, "ffmpeg", "ffmpeg -v error", 1))
	out, err := exec.Command(args[0], args[1:]...).Output()
	if err != nil {
		t.Fatalf("%s (make test installs it): %v", command, err)
	}
	return out
}

func read(t *testing.T, name string) []byte {
	t.Helper()
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func chunk(name string, body []byte) []byte {
	return slices.Concat([]byte(name), binary.LittleEndian.AppendUint32(nil, uint32(len(body))), body, make([]byte, len(body)&1))
}

func TestWAVFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	spoken := run(t, "espeak-ng --stdout hello")
	run(t, "espeak-ng -w a.wav hello")
	piped := run(t, "ffmpeg -i a.wav -metadata title=Hello -f wav - -metadata comment="+strings.Repeat("x", 9001)+" long.wav -rf64 always big.wav -write_id3v1 1 a.mp3")
	plain := read(t, "a.wav")
	tag := read(t, "a.mp3")
	tag = tag[:bytes.IndexByte(tag, 0xff)]
	tagged := slices.Concat(plain, chunk("cue ", []byte("odd")), chunk("id3 ", tag), chunk("LIST", []byte("INFOISFT\x01\x00\x00\x00x")))
	binary.LittleEndian.PutUint32(tagged[4:], uint32(len(tagged)-8))
	parts := [][]byte{
		spoken, piped, tagged, read(t, "long.wav"), slices.Concat(tag, plain), read(t, "big.wav"), slices.Concat(spoken, chunk("LIST", []byte("INFO"))), spoken,
	}
	for _, size := range []int{1, 2, 3, 7, 44, 4096, 1 << 20} {
		for _, raw := range []bool{false, true} {
			files, err := split(slices.Concat(parts...), size, raw)
			if err != nil || len(files) != len(parts) {
				t.Fatalf("chunks of %d: got %d files, want %d; error %v", size, len(files), len(parts), err)
			}
			for i, f := range files {
				if f.data != string(plain[44:]) {
					t.Errorf("chunks of %d: file %d has %d bytes of audio that differ from the original's %d", size, i, len(f.data), len(plain)-44)
				}
			}
		}
	}
}

func samples(b []byte) []float32 { return pcm.NewInt16Decoder(pcm.Rate).Decode(nil, b) }

// The audio of two MP3 files in a row must be that of ffmpeg's decoder, twice.
func TestMP3Files(t *testing.T) {
	t.Chdir(t.TempDir())
	run(t, "espeak-ng -w a.wav hello")
	for i, options := range []string{"-ar 44100 -ac 2 -metadata title=Hello -write_id3v1 1", "-ar 24000 -q:a 4 -id3v2_version 0", "-ar 22050 -ac 2", "-ar 48000 -id3v2_version 3", "-ar 16000"} {
		name := fmt.Sprint(i, ".mp3")
		run(t, "ffmpeg -i a.wav -write_xing 0 "+options+" "+name)
		b, want := read(t, name), samples(run(t, "ffmpeg -i "+name+" -f s16le -"))
		want = slices.Concat(want, want)
		for _, size := range []int{1, 417, 1 << 20} {
			files, err := split(slices.Concat(b, b), size, true)
			if err != nil || len(files) != 1 || len(files[0].data) != 2*len(want) {
				t.Fatalf("%s in chunks of %d: got %d files, error %v; want one with %d samples", options, size, len(files), err, len(want))
			}
			worst := 0.0
			for i, v := range samples([]byte(files[0].data)) {
				worst = max(worst, math.Abs(float64(v-want[i])))
			}
			if worst > .002 {
				t.Errorf("%s in chunks of %d: a sample differs by %g", options, size, worst)
			}
		}
	}
}

// After Reset, a client may still send the rest of an MP3 file.
func TestResetInMP3(t *testing.T) {
	b := run(t, "ffmpeg -f lavfi -i sine=d=1 -f mp3 -")
	s, frames := Splitter{Raw: true}, 0
	emit := func(p Piece) error {
		if !p.Start && (!p.Decoded || slices.Max(samples(p.Data)) > .2) {
			return errors.New("noise")
		}
		frames++
		return nil
	}
	err := s.Write(b[:2000], emit)
	s.Reset()
	if err = errors.Join(err, s.Write(b[2000:], emit)); err != nil || frames < 35 {
		t.Errorf("got %d frames, error %v", frames, err)
	}
}

func TestOtherFormats(t *testing.T) {
	t.Chdir(t.TempDir())
	names := strings.Fields("a.ogg a.opus a.flac a.webm a.m4a a.aac a.aiff a.au a.caf a.mp2 a.wma a.avi")
	run(t, "ffmpeg -f lavfi -i sine=d=0.3:r=48000 "+strings.Join(names, " ")+" -write_id3v2 1 id3.aac -ar 8000 low.mp3")
	streams := map[string][]byte{"JSON": []byte(`{"error":{"message":"invalid key"}}`), "a tag and text": []byte("ID3\x04\x00\x00\x00\x00\x00\x00 some text")}
	for _, name := range append(names, "id3.aac", "low.mp3") {
		streams[name] = read(t, name)
	}
	for name, b := range streams {
		for _, size := range []int{1, 1 << 20} {
			if files, err := split(b, size, true); !errors.Is(err, ErrFormat) || len(files) > 0 {
				t.Errorf("%s in chunks of %d: got %d files, error %v", name, size, len(files), err)
			}
		}
	}
}

func TestRawAudioIsUnchanged(t *testing.T) {
	for _, encoding := range []string{"s16le", "mulaw"} {
		b := append([]byte{0xff, 0xfb, 0x7e, 0xff}, run(t, "ffmpeg -f lavfi -i anoisesrc=d=1:seed=1 -f "+encoding+" -")...)
		for _, size := range []int{1, 2, 160} {
			if files, err := split(b, size, true); err != nil || !slices.Equal(files, []file{{data: string(b)}}) {
				t.Errorf("%s in chunks of %d: the audio has changed; error %v", encoding, size, err)
			}
		}
	}
}

func FuzzSplit(f *testing.F) {
	frame := append([]byte{0xff, 0xf3, 0x14, 0xc0}, make([]byte, 20)...)
	f.Add(slices.Concat(wavHeader(8000, 1), []byte("abcR"), wavHeader(16000, 2), []byte("abcdLIST\x04\x00\x00\x00INFO")), uint8(2))
	f.Add(slices.Concat([]byte("ID3\x03\x00\x00\x00\x00\x00\x01x"), bytes.Repeat(frame, 4), []byte("TAG")), uint8(6))
	f.Fuzz(func(t *testing.T, b []byte, size uint8) {
		_, _ = split(b, int(size)+1, true) // must not panic
		whole, wholeErr := split(b, len(b)+1, false)
		parts, partsErr := split(b, int(size)+1, false)
		if !slices.Equal(whole, parts) || (wholeErr == nil) != (partsErr == nil) {
			t.Errorf("in one chunk: %q, %v\nin several: %q, %v", whole, wholeErr, parts, partsErr)
		}
	})
}
