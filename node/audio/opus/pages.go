package opus

import (
	"bytes"

	"rotunda/node/audio/opus/ogg"
	"rotunda/node/audio/opus/packet"
)

// Pages produces an endless Ogg Opus stream in chunks that many listeners can share. A new listener receives the
// headers and then continues with the next chunk. Create it with NewPages.
type Pages struct {
	headers []byte
	page    ogg.Page
	packets []byte // payloads of the current page
	lengths []int
	done    []byte // finished pages
	count   int    // packets since the last cut
}

// NewPages starts a stream with the given serial number. padding is the number of bytes added to its headers, up to
// 64,000.
func NewPages(serial uint32, padding int) *Pages {
	p := &Pages{}
	p.headers, p.page = appendHeaders(nil, serial, padding, Lookahead)
	return p
}

// Headers returns the header pages of the stream.
func (p *Pages) Headers() []byte { return p.headers }

// Add appends a copy of a packet with a duration of ticks.
func (p *Pages) Add(b []byte, ticks int) {
	if p.lengths = append(p.lengths, len(b)); !ogg.Fits(p.lengths...) {
		p.lengths = p.lengths[:len(p.lengths)-1]
		p.finishPage()
		p.lengths = append(p.lengths, len(b))
	}
	p.packets = append(p.packets, b...)
	p.page.Granule += uint64(ticks)
	p.count++
}

// finishPage completes the current page. Its granule position is the end of its last packet.
func (p *Pages) finishPage() {
	if len(p.lengths) == 0 {
		return
	}
	packets, rest := make([][]byte, len(p.lengths)), p.packets
	for i, n := range p.lengths {
		packets[i], rest = rest[:n], rest[n:]
	}
	p.done = p.page.Append(p.done, packets...)
	p.page.Number++
	p.packets, p.lengths = p.packets[:0], p.lengths[:0]
}

// Cut returns a copy of the pages added since the last cut, and the number of packets in them.
func (p *Pages) Cut() (pages []byte, packets int) {
	p.finishPage()
	pages, packets = bytes.Clone(p.done), p.count
	p.done, p.count = p.done[:0], 0
	return pages, packets
}

// Last returns the page that ends the stream.
func (p *Pages) Last() []byte {
	last := p.page
	last.Flags = ogg.Last
	return last.Append(nil)
}

// AppendPadded appends pages from Cut to dst, and pads each page that has two or more packets to 64 kB. The audio,
// granule positions and page numbers do not change.
func AppendPadded(dst, pages []byte) []byte {
	const segmentsMax, growthMax = 255, 128 // players may refuse a packet of more than 61,440 bytes (RFC 7845 §6)
	r := ogg.NewReader(bytes.NewReader(pages))
	for page, err := r.Next(); err == nil; page, err = r.Next() {
		var packets [][]byte
		length := 0
		for _, n := range page.Segments {
			if length += int(n); n < 255 {
				packets, page.Body, length = append(packets, page.Body[:length]), page.Body[length:], 0
			}
		}
		free := segmentsMax - len(page.Segments)
		for i, b := range packets {
			share := min(free/(len(packets)-i), growthMax)
			packets[i], free = packet.Grow(nil, b, share), free-share
		}
		dst = page.Append(dst, packets...)
	}
	return dst
}
