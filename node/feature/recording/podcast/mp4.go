package podcast

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"strings"
	"time"
)

var errNotMP4 = errors.New("not an MP4 file that starts with ftyp and moov")

// MP4Tagger adds tags to the MP4 file that is written to it. The file must start with its ftyp and moov boxes.
type MP4Tagger struct {
	dst  io.Writer
	udta []byte // nil once the header has been written
	head []byte // the file so far, until moov is complete
}

// NewMP4Tagger returns a writer that writes the tagged file to dst. The caller must close it.
func NewMP4Tagger(dst io.Writer, t Tags) *MP4Tagger {
	return &MP4Tagger{dst: dst, udta: t.bounded().userData()}
}

// Write implements io.Writer.
func (m *MP4Tagger) Write(b []byte) (int, error) {
	if m.udta == nil {
		return m.dst.Write(b)
	}
	m.head = append(m.head, b...)
	ftyp, rest, ok := cutBox(m.head)
	if !ok {
		return len(b), nil
	}
	moov, rest, ok := cutBox(rest)
	if !ok {
		return len(b), nil
	}
	if string(moov[4:8]) != "moov" {
		return 0, errNotMP4
	}
	shiftChunks(moov[8:], uint32(len(m.udta)), 0)
	out := bytes.Join([][]byte{ftyp, box("moov", moov[8:], m.udta), rest}, nil)
	m.udta, m.head = nil, nil
	if _, err := m.dst.Write(out); err != nil {
		return 0, err
	}
	return len(b), nil
}

// Close reports an error if the file had no complete header. It does not close dst.
func (m *MP4Tagger) Close() error {
	if m.udta != nil {
		return errNotMP4
	}
	return nil
}

// cutBox splits b after its first box (ISO/IEC 14496-12 §4.2). It reports false if b holds no complete box.
func cutBox(b []byte) (first, rest []byte, ok bool) {
	if len(b) < 8 {
		return nil, nil, false
	}
	size := uint64(binary.BigEndian.Uint32(b))
	if size < 8 || size > uint64(len(b)) {
		return nil, nil, false
	}
	return b[:size], b[size:], true
}

// chunkOffsetPath lists the nested boxes from moov down to a track's chunk offsets.
var chunkOffsetPath = [...]string{"trak", "mdia", "minf", "stbl", "stco"}

// shiftChunks increases all chunk offsets by the size of the inserted tags, which precede the audio in the file.
func shiftChunks(boxes []byte, by uint32, depth int) {
	for b, rest, ok := cutBox(boxes); ok; b, rest, ok = cutBox(rest) {
		switch {
		case string(b[4:8]) != chunkOffsetPath[depth]:
		case depth+1 < len(chunkOffsetPath):
			shiftChunks(b[8:], by, depth+1)
		default:
			for at := 16; at+4 <= len(b); at += 4 {
				binary.BigEndian.PutUint32(b[at:], binary.BigEndian.Uint32(b[at:])+by)
			}
		}
	}
}

func box(kind string, parts ...[]byte) []byte {
	body := bytes.Join(parts, nil)
	return append(append(binary.BigEndian.AppendUint32(nil, uint32(8+len(body))), kind...), body...)
}

// userData returns a udta box with iTunes metadata and Nero chapters.
func (t Tags) userData() []byte {
	item := func(kind, s string) []byte { return box(kind, box("data", []byte{0, 0, 0, 1, 0, 0, 0, 0}, []byte(s))) } // 1: UTF-8
	meta := box("meta", make([]byte, 4), box("hdlr", make([]byte, 8), []byte("mdirappl"), make([]byte, 9)),
		box("ilst", item("\xa9nam", t.Title), item("\xa9ART", t.Author), item("\xa9day", t.Date.Format(time.DateOnly))))
	chapters := []byte{1, 0, 0, 0, 0, 0, 0, 0, byte(len(t.Chapters))}
	for _, c := range t.Chapters {
		title := strings.ToValidUTF8(c.Title[:min(len(c.Title), 255)], "")
		chapters = append(append(binary.BigEndian.AppendUint64(chapters, uint64(c.From/100)), byte(len(title))), title...) // in units of 100 ns
	}
	return box("udta", meta, box("chpl", chapters))
}
