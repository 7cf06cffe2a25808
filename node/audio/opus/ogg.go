package opus

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"time"

	"rotunda/node/audio/opus/ogg"
	"rotunda/node/audio/opus/packet"
)

// FilePacket is one packet of an Ogg Opus file.
type FilePacket struct {
	Payload []byte // one Opus packet
	Ticks   int    // how long it plays, 48 kHz ticks
	Head    *Head  // of its stream: another pointer for each that follows in the file
}

// Head is what the header of a stream says (RFC 7845 §5.1).
type Head struct {
	Channels int     // 1 or 2
	PreSkip  int     // how many samples of the decoded audio come before the first that was meant to be heard
	Gain     float64 // by how many dB it is to be played louder
}

// Reader reads the packets of an Ogg Opus file (RFC 7845) of one or two channels as it comes: one stream, or several in a chain. Make it
// with NewReader.
type Reader struct {
	pages    *ogg.Reader
	page     ogg.Page
	inside   bool // a stream's header has been read
	comments bool // and what is to follow it has not
	whole    bool // packet began with its beginning
	packet   []byte
	head     *Head
}

// ErrNotOpus is wrapped by the error for a file that is not Ogg Opus, or is of a shape that the mesh does not carry.
var ErrNotOpus = errors.New("not a supported ogg opus file")

// packetMax is the longest packet that is held in memory. Comments may hold a picture (RFC 7845 §5.2): of them the beginning is enough.
const packetMax = 1 << 16

// NewReader reads the header of the file.
func NewReader(r io.Reader) (*Reader, error) {
	in := &Reader{pages: ogg.NewReader(r)}
	for in.head == nil {
		if err := in.turn(); err != nil {
			return nil, fmt.Errorf("%w: %v", ErrNotOpus, err)
		}
	}
	return in, nil
}

// Head is that of the first stream, until Next is called.
func (r *Reader) Head() *Head { return r.head }

// Next returns the next packet, or io.EOF after the last. What is damaged is left out, and a recording that was cut off is played as far as
// it goes.
func (r *Reader) Next() (FilePacket, error) {
	for {
		for len(r.page.Segments) > 0 {
			n := int(r.page.Segments[0])
			r.packet = append(r.packet, r.page.Body[:min(n, packetMax-len(r.packet))]...)
			r.page.Segments, r.page.Body = r.page.Segments[1:], r.page.Body[n:]
			if n == 255 {
				continue
			}
			b, whole := r.packet, r.whole
			r.packet, r.whole = r.packet[:0], true
			if r.comments {
				r.comments = false
				continue
			}
			if info, err := packet.Parse(b); err == nil && whole {
				return FilePacket{Payload: bytes.Clone(b), Ticks: info.Ticks(), Head: r.head}, nil
			}
		}
		if err := r.turn(); errors.Is(err, io.EOF) {
			return FilePacket{}, io.EOF
		} else if err != nil {
			return FilePacket{}, fmt.Errorf("%w: %v", ErrNotOpus, err)
		}
	}
}

// turn turns to the next page of the stream, or to the first one of the next stream. Streams beside it, as of a video, are passed over.
func (r *Reader) turn() error {
	for {
		serial, number := r.page.Serial, r.page.Number
		p, err := r.pages.Next()
		if err != nil {
			return err
		}
		if p.Flags&ogg.First != 0 {
			head, err := readHead(p.Body)
			if err != nil {
				return err
			}
			if head != nil {
				r.page = ogg.Page{Serial: p.Serial, Number: p.Number}
				r.head, r.inside, r.comments, r.packet, r.whole = head, true, true, r.packet[:0], true
				return nil
			}
		}
		if !r.inside || p.Serial != serial {
			continue
		}
		r.page = p
		if goesOn := p.Flags&ogg.Continued != 0; !goesOn || p.Number != number+1 {
			r.packet, r.whole = r.packet[:0], !goesOn
		}
		return nil
	}
}

// readHead reads the header of an Opus stream; it is nil where the page is another stream's.
func readHead(b []byte) (*Head, error) {
	if len(b) < 19 || string(b[:8]) != "OpusHead" {
		return nil, nil
	}
	h := &Head{Channels: int(b[9]), PreSkip: int(binary.LittleEndian.Uint16(b[10:])), Gain: float64(int16(binary.LittleEndian.Uint16(b[16:]))) / 256}
	if family := b[18]; b[8]>>4 != 0 || family != 0 || h.Channels < 1 || h.Channels > 2 {
		return nil, fmt.Errorf("%d channels, mapping family %d", h.Channels, family)
	}
	return h, nil
}

// Writer writes one stream's packets to an Ogg Opus file that keeps the stream's time: what is missing between two packets, by
// loss or because nothing was sent in silence, is filled with packets of no frames' bytes, as RFC 7845 §4.1 asks, which every player conceals or
// plays as silence. Make it with NewWriter.
type Writer struct {
	out     io.Writer
	page    ogg.Page
	buf     []byte
	started bool
	end     uint32 // timestamp behind the last packet
	carry   int    // ticks of a gap that were too few for a packet: the next packet ends so much later
	toc     byte   // of the last packet
}

// FillMax bounds the silence that is written between two packets: a longer gap is taken for a restart of the sender's clock and closed up.
const FillMax = 60 * 60 * 48000

// RunUp is how much of a stream a decoder needs before what it plays is as it was meant, where it does not begin at the beginning (RFC 7845 §4.6).
const RunUp = 80 * time.Millisecond

// NewWriter writes the headers of a file to w. The stream has a random serial number, so that files can be concatenated.
func NewWriter(w io.Writer) (*Writer, error) { return newWriter(w, rand.Uint32(), 0) }

// NewCutWriter writes the headers of a file whose first preSkip is decoded and not played. The same packets always give the same bytes.
func NewCutWriter(w io.Writer, preSkip time.Duration) (*Writer, error) {
	return newWriter(w, 1, preSkip)
}

func newWriter(w io.Writer, serial uint32, preSkip time.Duration) (*Writer, error) {
	out := &Writer{out: w}
	out.buf, out.page = appendHeaders(nil, serial, 0, Lookahead+int(preSkip*48/time.Millisecond))
	if _, err := w.Write(out.buf); err != nil {
		return nil, fmt.Errorf("ogg: %w", err)
	}
	return out, nil
}

// appendHeaders appends the two pages that begin a stream, and returns the page that follows them, empty.
// The stream is heard from that sample on.
func appendHeaders(dst []byte, serial uint32, padding, from int) ([]byte, ogg.Page) {
	head := append([]byte("OpusHead"), 1, 2) // packets of one channel are heard on both sides
	head = binary.LittleEndian.AppendUint16(head, uint16(from))
	head = binary.LittleEndian.AppendUint32(head, 48000)
	head = append(head, 0, 0, 0) // no gain, mapping family 0
	const vendor = "rotunda"
	tags := binary.LittleEndian.AppendUint32([]byte("OpusTags"), uint32(len(vendor)))
	tags = binary.LittleEndian.AppendUint32(append(tags, vendor...), 0)
	tags = append(tags, make([]byte, padding)...) // RFC 7845 §5.2: players skip it
	p := ogg.Page{Flags: ogg.First, Serial: serial}
	dst = p.Append(dst, head)
	p.Flags, p.Number = 0, 1
	dst = p.Append(dst, tags)
	p.Number = 2
	return dst, p
}

// Write appends a packet whose first sample has the given timestamp (48 kHz ticks, wraps). A packet that is older than what was
// written already is left out.
func (w *Writer) Write(timestamp uint32, payload []byte) error {
	info, err := packet.Parse(payload)
	if err != nil {
		return ErrCorrupt
	}
	if w.started {
		gap := int(int32(timestamp - w.end))
		if gap < 0 && gap > -FillMax {
			return nil
		}
		if gap > 0 && gap <= FillMax {
			if err := w.fill(gap); err != nil {
				return err
			}
		}
	}
	w.started, w.toc = true, payload[0]
	w.end = timestamp + uint32(info.Ticks())
	return w.put(payload, info.Ticks())
}

// fill writes gap ticks of nothing, in packets of the configuration of the last one: up to 120 ms in two bytes (code 3 with
// constant length and M empty frames), then what remains in single frames. Less than a frame only moves the time on.
func (w *Writer) fill(gap int) error {
	info, _ := packet.Parse([]byte{w.toc &^ 3}) // one byte is always a packet
	many := packet.TicksMax / info.FrameTicks
	for gap >= info.FrameTicks {
		n := min(many, gap/info.FrameTicks)
		b := []byte{w.toc | 3, byte(n)}
		if n == 1 {
			b = []byte{w.toc &^ 3}
		}
		if err := w.put(b, n*info.FrameTicks); err != nil {
			return err
		}
		gap -= n * info.FrameTicks
	}
	w.carry = gap
	return nil
}

func (w *Writer) put(payload []byte, ticks int) error {
	w.page.Granule += uint64(ticks + w.carry)
	w.carry = 0
	return w.write(payload)
}

// write writes a page of the packets, and counts it.
func (w *Writer) write(packets ...[]byte) error {
	w.buf = w.page.Append(w.buf[:0], packets...)
	if _, err := w.out.Write(w.buf); err != nil {
		return fmt.Errorf("ogg: %w", err)
	}
	w.page.Number++
	return nil
}

// Close ends the stream; it does not close the file.
func (w *Writer) Close() error {
	w.page.Flags = ogg.Last
	return w.write()
}
