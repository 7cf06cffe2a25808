package podcast

import (
	"bytes"
	"encoding/binary"
	"io"
	"strings"
	"testing"
	"time"

	"rotunda/node/audio/opus/ogg"
)

var tags = Tags{
	Title: `../Q&A <live>: "2/3" Встреча`, Author: "Ada", Date: time.Date(2026, 3, 4, 5, 6, 7, 0, time.UTC), Length: time.Minute,
	Chapters: []Chapter{{0, "Welcome"}, {1500 * time.Millisecond, "The\nmoon"}},
}

func TestFileNames(t *testing.T) {
	for _, c := range [][2]string{
		{tags.FileName("k3v9"), "2026-03-04-q-a-live-2-3-встреча-k3v9"},
		{tags.TrackName("k3v9"), "2026-03-04-q-a-live-2-3-встреча-k3v9-ada"},
		{Tags{Author: "../🎙", Date: tags.Date}.TrackName("k3v9"), "2026-03-04-k3v9"},
		{tags.URLName("k3v9"), "2026-03-04-q-a-live-2-3-k3v9"},
		{Tags{Title: "🎙", Date: tags.Date}.URLName("k3v9"), "2026-03-04-k3v9"},
	} {
		if c[0] != c[1] {
			t.Errorf("name = %q, want %q", c[0], c[1])
		}
	}
}

func oggFile() []byte {
	file := (&ogg.Page{Flags: ogg.First, Serial: 7}).Append(nil, []byte("OpusHead"))
	file = (&ogg.Page{Serial: 7, Number: 1}).Append(file, []byte("OpusTags"))
	return (&ogg.Page{Serial: 7, Number: 2}).Append(file, []byte("audio"))
}

func TestWriteOgg(t *testing.T) {
	largest := Tags{Title: strings.Repeat("🎙", 999), Author: strings.Repeat("🎙", 999)}
	for range 999 {
		largest.Chapters = append(largest.Chapters, Chapter{time.Hour, largest.Title})
	}
	for want, tags := range map[string]Tags{"CHAPTER001NAME=The moon": tags, "CHAPTER099=01:00:00.000": largest} {
		var out bytes.Buffer
		if err := tags.WriteOgg(&out, bytes.NewReader(oggFile())); err != nil {
			t.Fatal(err)
		}
		pages := ogg.NewReader(&out)
		for n, want := range []string{"OpusHead", want, "audio"} {
			if p, err := pages.Next(); err != nil || p.Serial != 7 || int(p.Number) != n || !bytes.Contains(p.Body, []byte(want)) {
				t.Errorf("page %d has number %d and lacks %q (%v)", n, p.Number, want, err)
			}
		}
	}
}

// mp4File returns a file whose only chunk offset points to "audio".
func mp4File() []byte {
	build := func(offset int) []byte {
		table := box("stco", binary.BigEndian.AppendUint32([]byte{0, 0, 0, 0, 0, 0, 0, 1}, uint32(offset)))
		return bytes.Join([][]byte{box("ftyp"), box("moov", box("trak", box("mdia", box("minf", box("stbl", table))))), box("mdat", []byte("audio"))}, nil)
	}
	return build(len(build(0)) - len("audio"))
}

func TestMP4TaggerMovesChunkOffsets(t *testing.T) {
	var out bytes.Buffer
	w := NewMP4Tagger(&out, tags)
	for _, b := range mp4File() {
		if _, err := w.Write([]byte{b}); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	file := out.Bytes()
	offset := binary.BigEndian.Uint32(file[bytes.Index(file, []byte("stco"))+12:])
	if string(file[offset:]) != "audio" || !bytes.Contains(file, []byte(tags.Title)) {
		t.Errorf("chunk offset %d does not point to the audio, or the title is missing, in %q", offset, file)
	}
}

// No input causes a panic, and every accepted file gains the tags.
func FuzzTaggers(f *testing.F) {
	f.Add(oggFile())
	f.Add(mp4File())
	f.Fuzz(func(t *testing.T, file []byte) {
		var out bytes.Buffer
		if tags.WriteOgg(&out, bytes.NewReader(file)) == nil && !bytes.Contains(out.Bytes(), []byte("ARTIST=Ada")) {
			t.Error("the Ogg file has no tags")
		}
		out.Reset()
		w := NewMP4Tagger(&out, tags)
		if _, err := io.Copy(w, bytes.NewReader(file)); err == nil && w.Close() == nil && out.Len() != len(file)+len(tags.bounded().userData()) {
			t.Errorf("tagging %d bytes of MP4 gave %d bytes, want the input plus the tags", len(file), out.Len())
		}
	})
}
