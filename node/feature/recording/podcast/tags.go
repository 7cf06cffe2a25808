package podcast

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"
	"unicode"

	"rotunda"
	"rotunda/control/sanitize"
	"rotunda/node/audio/opus/ogg"
)

const (
	// chaptersMax and textMax (in characters) bound the tags, so that they fit into one Ogg page.
	chaptersMax = 100
	textMax     = 120
	// slugMax is the longest title in a file name, in characters. Names stay below 255 bytes.
	slugMax = 48
)

// Tags is the metadata that an episode's file carries. Equal tags give equal bytes.
type Tags struct {
	Title    string
	Author   string
	Date     time.Time
	Length   time.Duration
	Chapters []Chapter
}

// bounded returns the tags truncated to a size that every format can hold, without control characters.
func (t Tags) bounded() Tags {
	out := Tags{Title: line(t.Title), Author: line(t.Author), Date: t.Date.UTC(), Length: t.Length}
	for _, c := range t.Chapters[:min(len(t.Chapters), chaptersMax)] {
		out.Chapters = append(out.Chapters, Chapter{c.From, line(c.Title)})
	}
	return out
}

func line(s string) string {
	runes := []rune(strings.Join(strings.FieldsFunc(s, unicode.IsControl), " "))
	return string(runes[:min(len(runes), textMax)])
}

// FileName returns a name without extension that is unique to the room and safe on every file system: the date, the title's
// letters and digits, and the room's id.
func (t Tags) FileName(id rotunda.RoomID) string {
	return strings.TrimSuffix(t.Date.UTC().Format(time.DateOnly)+"-"+sanitize.Slug(t.Title, slugMax), "-") + "-" + string(id)
}

// URLName is like FileName, but has only ASCII characters. Some podcast clients do not decode escapes in URLs.
func (t Tags) URLName(id rotunda.RoomID) string {
	t.Title = strings.Join(strings.FieldsFunc(strings.ToLower(t.Title), func(r rune) bool { return r > unicode.MaxASCII }), " ")
	return t.FileName(id)
}

// TrackName is like FileName for the separate track of the speaker t.Author. It shortens the title to make room for the
// speaker's name.
func (t Tags) TrackName(id rotunda.RoomID) string {
	t.Title = sanitize.Slug(t.Title, slugMax/2)
	return strings.TrimRight(t.FileName(id)+"-"+sanitize.Slug(t.Author, slugMax/2), "-")
}

var errNotOpus = errors.New("not an Ogg Opus file with a one-page comment header")

// WriteOgg copies an Ogg Opus file and replaces its comment header (RFC 7845 §5.2).
func (t Tags) WriteOgg(dst io.Writer, src io.Reader) error {
	head, _, err := t.OggHead(src)
	if err != nil {
		return err
	}
	_, err = io.Copy(dst, io.MultiReader(bytes.NewReader(head), src))
	return err
}

// OggHead reads the two header pages of an Ogg Opus file. It returns them with a new comment header, and the number of bytes read.
func (t Tags) OggHead(src io.Reader) (head []byte, read int64, err error) {
	if head, err = readPage(src); err != nil {
		return nil, 0, err
	}
	old, err := readPage(src)
	if err != nil {
		return nil, 0, err
	}
	segments := int(old[26])
	if !bytes.HasPrefix(old[27+segments:], []byte("OpusTags")) || old[26+segments] == 255 {
		return nil, 0, errNotOpus
	}
	return t.appendComments(head, binary.LittleEndian.Uint32(old[14:])), int64(len(head) + len(old)), nil
}

// OggSize returns the size of the comment header's page.
func (t Tags) OggSize() int { return len(t.appendComments(nil, 0)) }

// appendComments appends the page of the comment header. Chapters follow the Vorbis comment chapter extension.
func (t Tags) appendComments(b []byte, serial uint32) []byte {
	t = t.bounded()
	comments := []string{"TITLE=" + t.Title, "ARTIST=" + t.Author, "DATE=" + t.Date.Format(time.DateOnly)}
	for i, c := range t.Chapters {
		comments = append(comments, fmt.Sprintf("CHAPTER%03d=%s", i, formatTime(c.From)), fmt.Sprintf("CHAPTER%03dNAME=%s", i, c.Title))
	}
	text := func(b []byte, s string) []byte {
		return append(binary.LittleEndian.AppendUint32(b, uint32(len(s))), s...)
	}
	packet := binary.LittleEndian.AppendUint32(text([]byte("OpusTags"), "rotunda"), uint32(len(comments)))
	for _, c := range comments {
		packet = text(packet, c)
	}
	page := ogg.Page{Serial: serial, Number: 1}
	return page.Append(b, packet)
}

// NewOggTagger returns a writer that does the work of WriteOgg. The first write must contain both header pages.
func (t Tags) NewOggTagger(dst io.Writer) io.Writer { return &oggTagger{dst: dst, tags: t} }

type oggTagger struct {
	dst    io.Writer
	tags   Tags
	tagged bool
}

func (w *oggTagger) Write(b []byte) (int, error) {
	if w.tagged {
		return w.dst.Write(b)
	}
	w.tagged = true
	if err := w.tags.WriteOgg(w.dst, bytes.NewReader(b)); err != nil {
		return 0, err
	}
	return len(b), nil
}

// readPage reads exactly one Ogg page (RFC 3533 §6) and returns its bytes.
func readPage(r io.Reader) ([]byte, error) {
	var page bytes.Buffer
	if _, err := io.CopyN(&page, r, 27); err != nil {
		return nil, fmt.Errorf("ogg header: %w", err)
	}
	if !bytes.HasPrefix(page.Bytes(), []byte("OggS")) {
		return nil, errNotOpus
	}
	if _, err := io.CopyN(&page, r, int64(page.Bytes()[26])); err != nil {
		return nil, fmt.Errorf("ogg segment table: %w", err)
	}
	var body int64
	for _, n := range page.Bytes()[27:] {
		body += int64(n)
	}
	if _, err := io.CopyN(&page, r, body); err != nil {
		return nil, fmt.Errorf("ogg page: %w", err)
	}
	return page.Bytes(), nil
}

// ID3 returns an ID3v2.4 tag for the start of an MP3 file, with chapters as in the ID3v2 Chapter Frame Addendum.
func (t Tags) ID3() []byte {
	t = t.bounded()
	sized := func(id string, flagsBefore, flagsAfter string, body []byte) []byte {
		n := len(body) // sizes have seven bits per byte
		b := append([]byte(id+flagsBefore), byte(n>>21&127), byte(n>>14&127), byte(n>>7&127), byte(n&127))
		return append(append(b, flagsAfter...), body...)
	}
	frame := func(id string, body []byte) []byte { return sized(id, "", "\x00\x00", body) }
	text := func(id, s string) []byte { return frame(id, []byte("\x03"+s)) } // 3: UTF-8
	frames := bytes.Join([][]byte{text("TIT2", t.Title), text("TPE1", t.Author), text("TDRC", t.Date.Format(time.DateOnly))}, nil)
	contents := append([]byte("toc\x00\x03"), byte(len(t.Chapters))) // 3: top-level and ordered
	for i, c := range t.Chapters {
		id, end := fmt.Appendf(nil, "ch%d\x00", i), t.Length
		if i+1 < len(t.Chapters) {
			end = t.Chapters[i+1].From
		}
		contents = append(contents, id...)
		body := binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(id, uint32(c.From.Milliseconds())), uint32(end.Milliseconds()))
		body = binary.BigEndian.AppendUint64(body, ^uint64(0)) // no byte offsets
		frames = append(frames, frame("CHAP", append(body, text("TIT2", c.Title)...))...)
	}
	if len(t.Chapters) > 0 {
		frames = append(frames, frame("CTOC", contents)...)
	}
	return sized("ID3", "\x04\x00\x00", "", frames)
}
