// Package ogg reads and writes the pages of Ogg streams (RFC 3533 §6):
//
//	0  "OggS", version 0           18  page number, 4 bytes
//	5  flags                       22  checksum, 4 bytes
//	6  granule position, 8 bytes   26  segment count n, 1 byte, then n segment lengths
//	14 stream serial, 4 bytes      27+n the segments
//
// A packet is split into segments. A segment of 255 bytes is followed by more of the same packet. Numbers are
// little-endian.
//
// The invariant: no input causes a panic, and a Reader holds one page at a time. The package is pure. A Reader is not
// safe for concurrent use.
package ogg

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// Flags of a page.
const (
	Continued = 1 // the page starts with the rest of a packet
	First     = 2 // first page of its stream
	Last      = 4 // last page of its stream
)

const (
	headLen     = 27
	segmentsMax = 255
	// PageMax is the longest page, in bytes.
	PageMax = headLen + segmentsMax + segmentsMax*255
)

// Page is one Ogg page. Segments and Body alias the reader's buffer and are valid until the next page is read.
type Page struct {
	Flags          byte
	Granule        uint64
	Serial, Number uint32
	Segments       []byte // the length of each segment
	Body           []byte
}

// Fits reports whether complete packets of the given lengths fit into one page.
func Fits(lengths ...int) bool {
	n := 0
	for _, l := range lengths {
		n += l/255 + 1
	}
	return n <= segmentsMax
}

// Append appends a page with the given packets to dst. It panics if they do not fit (see Fits). It ignores p.Segments
// and p.Body.
func (p *Page) Append(dst []byte, packets ...[]byte) []byte {
	start := len(dst)
	dst = append(dst, "OggS\x00"...)
	dst = append(dst, p.Flags)
	dst = binary.LittleEndian.AppendUint64(dst, p.Granule)
	dst = binary.LittleEndian.AppendUint32(dst, p.Serial)
	dst = binary.LittleEndian.AppendUint32(dst, p.Number)
	dst = append(dst, 0, 0, 0, 0, 0)
	for _, b := range packets {
		for n := len(b); n >= 255; n -= 255 {
			dst = append(dst, 255)
		}
		dst = append(dst, byte(len(b)%255))
	}
	segments := len(dst) - start - headLen
	if segments > segmentsMax {
		panic(fmt.Sprintf("ogg: %d segments in a page", segments))
	}
	dst[start+26] = byte(segments)
	for _, b := range packets {
		dst = append(dst, b...)
	}
	binary.LittleEndian.PutUint32(dst[start+22:], checksum(dst[start:]))
	return dst
}

// Reader reads pages. Create it with NewReader.
type Reader struct {
	r       *bufio.Reader
	page    []byte
	open    int // streams that have begun and not ended
	damaged bool
}

// NewReader returns a Reader for r. The Reader never waits for more input than the next page needs.
func NewReader(r io.Reader) *Reader {
	return &Reader{r: bufio.NewReaderSize(r, PageMax), page: make([]byte, 0, PageMax)}
}

// Damaged reports whether bytes were skipped or left over before the end of a stream. Bytes after its last page may be tags.
func (r *Reader) Damaged() bool { return r.damaged }

// ErrNoPage reports that no valid page was found within 1 MiB of input.
var ErrNoPage = errors.New("no ogg page found")

// skipMax is how many bytes may lie between two pages.
const skipMax = 1 << 20

// Next returns the next page, skipping damaged pages and other data. It returns io.EOF at the end of the input, also if
// the last page is truncated.
func (r *Reader) Next() (Page, error) {
	p, skipped, err := r.find()
	r.damaged = r.damaged || r.open > 0 && (skipped > 0 || err != nil && r.r.Buffered() > 0)
	if p.Flags&First != 0 {
		r.open++
	}
	if p.Flags&Last != 0 {
		r.open--
	}
	return p, err
}

// find returns the next page, and the number of bytes before it.
func (r *Reader) find() (p Page, skipped int, err error) {
	for ; skipped < skipMax; skipped++ {
		head, err := r.r.Peek(headLen)
		if err != nil {
			return Page{}, skipped, normalizeEOF(err)
		}
		if string(head[:5]) == "OggS\x00" {
			if p, ok, err := r.readPage(int(head[26])); ok || err != nil {
				return p, skipped, err
			}
		}
		_, _ = r.r.Discard(1) // cannot fail after Peek
	}
	return Page{}, skipped, ErrNoPage
}

// readPage reads the page at the current position. If the checksum does not match, ok is false and no input is
// consumed.
func (r *Reader) readPage(segments int) (p Page, ok bool, err error) {
	head, err := r.r.Peek(headLen + segments)
	if err != nil {
		return Page{}, false, normalizeEOF(err)
	}
	length := len(head)
	for _, n := range head[headLen:] {
		length += int(n)
	}
	b, err := r.r.Peek(length)
	if err != nil {
		return Page{}, false, normalizeEOF(err)
	}
	r.page = append(r.page[:0], b...)
	b = r.page
	sum := binary.LittleEndian.Uint32(b[22:])
	clear(b[22:26])
	if checksum(b) != sum {
		return Page{}, false, nil
	}
	_, _ = r.r.Discard(length)
	return Page{
		Flags: b[5], Granule: binary.LittleEndian.Uint64(b[6:]), Serial: binary.LittleEndian.Uint32(b[14:]),
		Number: binary.LittleEndian.Uint32(b[18:]), Segments: b[headLen : headLen+segments], Body: b[headLen+segments:],
	}, true, nil
}

func normalizeEOF(err error) error {
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return io.EOF
	}
	return err
}

// crcTable is the lookup table for the checksum: CRC-32 with polynomial 0x04c11db7, not reflected, initial value 0.
var crcTable = func() (t [256]uint32) {
	for i := range t {
		c := uint32(i) << 24
		for range 8 {
			if c&(1<<31) != 0 {
				c = c<<1 ^ 0x04c11db7
			} else {
				c <<= 1
			}
		}
		t[i] = c
	}
	return t
}()

func checksum(b []byte) (c uint32) {
	for _, v := range b {
		c = c<<8 ^ crcTable[byte(c>>24)^v]
	}
	return c
}
