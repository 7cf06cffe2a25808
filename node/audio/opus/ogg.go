package opus

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"time"

	"rotunda"
	"rotunda/node/audio/opus/ogg"
	"rotunda/node/audio/opus/packet"
)

// FilePacket is one packet of an Ogg Opus file.
type FilePacket struct {
	Payload []byte // one Opus packet
	Ticks   int    // duration in 48 kHz ticks
	Head    *Head  // header of the packet's stream; each chained stream has its own pointer
}

// Head holds the fields of a stream's identification header (RFC 7845 §5.1).
type Head struct {
	Channels int     // 1 or 2
	PreSkip  int     // decoded samples to discard at the start of the stream
	Gain     float64 // output gain in dB
}

// Reader reads the packets of a mono or stereo Ogg Opus file (RFC 7845) incrementally. The file may contain several
// chained streams. Create a Reader with NewReader.
type Reader struct {
	pages        *ogg.Reader
	page         ogg.Page
	inStream     bool // a stream's identification header has been read
	skipComments bool // the next packet is the comment header
	intact       bool // the start of the current packet was not lost
	started      bool // a packet of the current stream has been returned
	skipped      bool // see Skipped
	packet       []byte
	head         *Head
}

// ErrNotOpus is wrapped by the errors for files that are not Ogg Opus or that have an unsupported channel layout.
var ErrNotOpus = errors.New("not a supported ogg opus file")

// packetMax is the number of bytes of a packet that a Reader keeps. It truncates longer packets, such as a comment
// header with a picture (RFC 7845 §5.2).
const packetMax = 1 << 16

// NewReader reads the header of the file and returns a Reader for its packets.
func NewReader(r io.Reader) (*Reader, error) {
	in := &Reader{pages: ogg.NewReader(r)}
	for in.head == nil {
		if err := in.nextPage(); err != nil {
			return nil, fmt.Errorf("%w: %v", ErrNotOpus, err)
		}
	}
	return in, nil
}

// Head returns the header of the current stream. Before the first call to Next, that is the first stream.
func (r *Reader) Head() *Head { return r.head }

// Skipped reports whether audio has been left out so far, because pages were damaged or missing, or a chained stream was not Opus.
func (r *Reader) Skipped() bool { return r.skipped }

// Damaged reports whether a damaged or truncated page has been skipped so far.
func (r *Reader) Damaged() bool { return r.pages.Damaged() }

// Next returns the next packet, or io.EOF after the last one. It skips damaged data, and reads a truncated file up to
// its last complete page.
func (r *Reader) Next() (FilePacket, error) {
	for {
		for len(r.page.Segments) > 0 {
			n := int(r.page.Segments[0])
			r.packet = append(r.packet, r.page.Body[:min(n, packetMax-len(r.packet))]...)
			r.page.Segments, r.page.Body = r.page.Segments[1:], r.page.Body[n:]
			if n == 255 {
				continue
			}
			b, intact := r.packet, r.intact
			r.packet, r.intact = r.packet[:0], true
			if r.skipComments {
				r.skipComments = false
				continue
			}
			if info, err := packet.Parse(b); err == nil && intact {
				r.started = true
				return FilePacket{Payload: bytes.Clone(b), Ticks: info.Ticks(), Head: r.head}, nil
			}
		}
		if err := r.nextPage(); errors.Is(err, io.EOF) {
			return FilePacket{}, io.EOF
		} else if err != nil {
			return FilePacket{}, fmt.Errorf("%w: %v", ErrNotOpus, err)
		}
	}
}

// nextPage advances to the next page of the current stream, or to the first page of the next Opus stream. It skips the
// pages of other multiplexed streams, such as video.
func (r *Reader) nextPage() error {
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
				r.head, r.inStream, r.skipComments, r.packet, r.intact = head, true, true, r.packet[:0], true
				r.started = false
				return nil
			}
			r.skipped = r.skipped || r.started // a multiplexed stream would have begun before any audio
		}
		if !r.inStream || p.Serial != serial {
			continue
		}
		r.page, r.skipped = p, r.skipped || r.started && p.Number != number+1 // a live stream may begin at any page
		if continued := p.Flags&ogg.Continued != 0; !continued || p.Number != number+1 {
			r.packet, r.intact = r.packet[:0], !continued
		}
		return nil
	}
}

// readHead parses the identification header of an Opus stream. It returns nil if b starts a stream of another type.
func readHead(b []byte) (*Head, error) {
	if len(b) < 19 || string(b[:8]) != "OpusHead" {
		return nil, nil
	}
	h := &Head{Channels: int(b[9]), PreSkip: int(binary.LittleEndian.Uint16(b[10:])), Gain: float64(int16(binary.LittleEndian.Uint16(b[16:]))) / 256}
	if family := b[18]; b[8]>>4 != 0 || family != 0 || h.Channels < 1 || h.Channels > 2 {
		return nil, fmt.Errorf("got %d channels with mapping family %d, want mono or stereo with family 0", h.Channels, family)
	}
	return h, nil
}

// Writer writes the packets of one stream to an Ogg Opus file and preserves their timing. It fills gaps from packet
// loss or DTX with zero-length frames (RFC 7845 §4.1), which players conceal or play as silence. Create a Writer with
// NewWriter.
type Writer struct {
	out     io.Writer
	page    ogg.Page
	buf     []byte
	started bool
	end     uint32 // timestamp of the end of the last packet
	behind  int    // ticks by which the written audio is shorter than the timestamps say; negative if it is longer
	dropped int64  // ticks
	toc     byte   // TOC byte of the last packet
}

// FillMax is the longest gap between two packets that a Writer fills, in ticks. A longer gap is treated as a restart of
// the sender's clock and is removed.
const FillMax = 60 * 60 * 48000

const (
	// leadMax limits the ticks that overlapping packets may add to a file before one is dropped. Gaps reduce that lead.
	leadMax = packet.TicksMax
	// wobbleMax is the longest gap, in ticks, that is attributed to a sender that rounds its timestamps to milliseconds.
	wobbleMax = 48
)

// PreRoll is how much audio a decoder needs to converge when it starts in the middle of a stream (RFC 7845 §4.6).
const PreRoll = 80 * time.Millisecond

// NewWriter writes the headers of a file to w. The stream has a random serial number, so that files can be concatenated.
func NewWriter(w io.Writer) (*Writer, error) { return newWriter(w, rand.Uint32(), 0) }

// NewTrimmedWriter is like NewWriter, but the file's header makes players discard the duration preSkip from the start
// of the decoded audio. The stream's serial number is fixed, so the same packets always produce the same bytes.
func NewTrimmedWriter(w io.Writer, preSkip time.Duration) (*Writer, error) {
	return newWriter(w, 1, preSkip)
}

func newWriter(w io.Writer, serial uint32, preSkip time.Duration) (*Writer, error) {
	out := &Writer{out: w}
	out.buf, out.page = appendHeaders(nil, serial, 0, Lookahead+int(rotunda.TicksIn(preSkip)))
	if _, err := w.Write(out.buf); err != nil {
		return nil, fmt.Errorf("ogg: %w", err)
	}
	return out, nil
}

// appendHeaders appends the two header pages of a stream to dst. It also returns an empty Page for the caller to use as
// the stream's next page. padding is the number of bytes added to the comment header, and preSkip the number of samples
// that players discard.
func appendHeaders(dst []byte, serial uint32, padding, preSkip int) ([]byte, ogg.Page) {
	head := append([]byte("OpusHead"), 1, 2) // version 1, stereo; mono packets play on both channels
	head = binary.LittleEndian.AppendUint16(head, uint16(preSkip))
	head = binary.LittleEndian.AppendUint32(head, 48000)
	head = append(head, 0, 0, 0) // no gain, mapping family 0
	const vendor = "rotunda"
	tags := binary.LittleEndian.AppendUint32([]byte("OpusTags"), uint32(len(vendor)))
	tags = binary.LittleEndian.AppendUint32(append(tags, vendor...), 0)
	tags = append(tags, make([]byte, padding)...) // players ignore the padding (RFC 7845 §5.2)
	p := ogg.Page{Flags: ogg.First, Serial: serial}
	dst = p.Append(dst, head)
	p.Flags, p.Number = 0, 1
	dst = p.Append(dst, tags)
	p.Number = 2
	return dst, p
}

// Write appends a packet whose first sample has the given timestamp (48 kHz ticks, wrapping). Small gaps and overlaps are
// offset against each other, so uneven timestamps cause neither loss nor drift. Write drops a packet that overlaps the
// previous one by at least half its length, or if overlaps have added up to more than 120 ms; see Dropped.
func (w *Writer) Write(timestamp uint32, payload []byte) error {
	info, err := packet.Parse(payload)
	if err != nil {
		return ErrCorrupt
	}
	if gap := int(int32(timestamp - w.end)); w.started && gap > -FillMax && gap <= FillMax {
		if gap <= -info.Ticks()/2 || w.behind+gap < -leadMax {
			w.dropped += int64(info.Ticks())
			return nil
		}
		if err := w.fill(gap); err != nil {
			return err
		}
	}
	w.started, w.toc = true, payload[0]
	w.end = timestamp + uint32(info.Ticks())
	return w.put(payload, info.Ticks())
}

// Dropped returns the length of the packets that Write has dropped.
func (w *Writer) Dropped() time.Duration { return rotunda.DurationOf(w.dropped) }

// fill accounts for a gap, or an overlap if it is negative, and catches up with zero-length frames in the configuration of
// the last packet. A two-byte packet (code 3, constant bitrate) holds up to 120 ms of them.
func (w *Writer) fill(gap int) error {
	info, _ := packet.Parse([]byte{w.toc &^ 3}) // a lone TOC byte is always a valid packet
	framesMax := packet.TicksMax / info.FrameTicks
	w.behind += gap
	rounding := 0 // continuous audio is interrupted only when it is a whole frame behind
	if gap > wobbleMax {
		rounding = info.FrameTicks / 2
	}
	for w.behind+rounding >= info.FrameTicks {
		n := min(framesMax, (w.behind+rounding)/info.FrameTicks)
		b := []byte{w.toc | 3, byte(n)}
		if n == 1 {
			b = []byte{w.toc &^ 3}
		}
		if err := w.put(b, n*info.FrameTicks); err != nil {
			return err
		}
		w.behind -= n * info.FrameTicks
	}
	return nil
}

func (w *Writer) put(payload []byte, ticks int) error {
	w.page.Granule += uint64(ticks)
	return w.write(payload)
}

// write writes one page with the given packets and advances the page number.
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
