package opus

import (
	"fmt"
	"io"

	"rotunda/node/audio/opus/ogg"
	"rotunda/node/audio/opus/packet"
)

const (
	// gridTicks is the duration of the shortest Opus frame, 2.5 ms. Every packet lasts a multiple of it.
	gridTicks = 120
	// pageTicks is how much audio a PaddedWriter collects in a page.
	pageTicks = 48000
	// concealTicks is the longest gap that is filled with empty frames, 500 ms. It covers a DTX interval.
	concealTicks = 24000
	// preRollTicks is PreRoll in ticks.
	preRollTicks = int64(PreRoll * 48000 / 1e9)
)

// silentFrames are CELT frames with the silence flag (RFC 6716 §4.3), longest first.
var silentFrames = []struct {
	ticks   int64
	payload []byte
}{{960, []byte{0xf8, 0xff, 0xfe}}, {480, []byte{0xf0, 0xff, 0xfe}}, {240, []byte{0xe8, 0xff, 0xfe}}, {gridTicks, []byte{0xe0, 0xff, 0xfe}}}

// PaddedWriter writes an Ogg Opus file of an exact length, in which each packet has a given position. Unlike Writer, it
// fills every gap completely with silent packets, so positions are also right in editors that count samples and ignore
// granule positions. The same input always produces the same bytes. Create it with NewPaddedWriter.
type PaddedWriter struct {
	out     io.Writer
	err     error // the first error of out
	length  int64
	end     int64 // position of the end of the last packet
	toc     byte  // TOC byte of the last packet
	page    ogg.Page
	packets [][]byte // of the current page
	lengths []int
	buf     []byte
}

// NewPaddedWriter writes the headers of a file that plays for length ticks, in a single write. The file starts PreRoll
// before position 0, and players discard that part.
func NewPaddedWriter(out io.Writer, length int64) *PaddedWriter {
	w := &PaddedWriter{out: out, length: length, end: -preRollTicks}
	w.buf, w.page = appendHeaders(nil, 1, 0, Lookahead+int(preRollTicks))
	_, w.err = out.Write(w.buf)
	return w
}

// Write adds a packet at a position in ticks, which it rounds to 2.5 ms. It drops a packet that is malformed, overlaps the
// previous one or lies outside the file. The caller must not modify payload afterwards.
func (w *PaddedWriter) Write(position int64, payload []byte) error {
	position = (position+preRollTicks+gridTicks/2)/gridTicks*gridTicks - preRollTicks
	info, err := packet.Parse(payload)
	if err != nil || position < w.end || position >= w.length+Lookahead {
		return w.failure()
	}
	w.fill(position)
	w.add(payload, int64(info.Ticks()))
	return w.failure()
}

// fill fills the gap up to a position on the grid. A short gap, from DTX or packet loss, gets empty frames (RFC 7845 §4.1).
// They keep the decoder's state, whereas after digital silence it would fade in the next word.
func (w *PaddedWriter) fill(position int64) {
	short := len(w.packets) > 0 && position-w.end <= concealTicks
	if short {
		empty := []byte{w.toc &^ 3}
		last, _ := packet.Parse(empty) // a lone TOC byte is always a valid packet
		for ticks := int64(last.FrameTicks); w.end+ticks <= position; {
			w.add(empty, ticks)
		}
	}
	for _, frame := range silentFrames {
		if short {
			frame.payload = frame.payload[:1]
		}
		for w.end+frame.ticks <= position && w.err == nil {
			w.add(frame.payload, frame.ticks)
		}
	}
}

// add appends a packet. The last packet always stays in the current page, which Close may have to mark as the last.
func (w *PaddedWriter) add(payload []byte, ticks int64) {
	granule := uint64(w.end + preRollTicks)
	if granule-w.page.Granule >= pageTicks || !ogg.Fits(append(w.lengths, len(payload))...) {
		w.flush(granule)
	}
	w.packets, w.lengths = append(w.packets, payload), append(w.lengths, len(payload))
	w.end, w.toc = w.end+ticks, payload[0]
}

func (w *PaddedWriter) flush(granule uint64) {
	w.page.Granule = granule
	if w.buf = w.page.Append(w.buf[:0], w.packets...); w.err == nil {
		_, w.err = w.out.Write(w.buf)
	}
	w.page.Number++
	w.packets, w.lengths = w.packets[:0], w.lengths[:0]
}

// Close fills the file to its length and ends the stream. The last granule position trims the last packet (RFC 7845 §4.4).
func (w *PaddedWriter) Close() error {
	end := w.length + Lookahead
	for w.end < end && w.err == nil {
		w.add(silentFrames[0].payload, silentFrames[0].ticks)
	}
	w.page.Flags = ogg.Last
	w.flush(uint64(end + preRollTicks))
	return w.failure()
}

func (w *PaddedWriter) failure() error {
	if w.err != nil {
		return fmt.Errorf("ogg: %w", w.err)
	}
	return nil
}
