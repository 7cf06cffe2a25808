package srtp

import (
	"crypto/subtle"
	"encoding/binary"
	"slices"
)

// Receiver checks the RTCP that a peer sends.
type Receiver struct {
	rtcp *half
	seen []window // oldest first
}

// window holds the indices that have arrived from one SSRC. Each SSRC counts by itself (RFC 3711 §3.2.3), and some clients use one for
// reports and another for NACKs.
type window struct {
	ssrc uint32
	Sent
}

// windowsMax bounds the SSRCs of a peer. A further one replaces the oldest.
const windowsMax = 8

// take records the index of an authentic packet, and reports whether it is new.
func (r *Receiver) take(b []byte, index uint64) bool {
	ssrc := binary.BigEndian.Uint32(b[4:])
	i := slices.IndexFunc(r.seen, func(w window) bool { return w.ssrc == ssrc })
	if i < 0 {
		if len(r.seen) == windowsMax {
			r.seen = slices.Delete(r.seen, 0, 1)
		}
		i, r.seen = len(r.seen), append(r.seen, window{ssrc: ssrc})
	}
	return r.seen[i].take(index)
}

// NewReceiver makes a receiver from the peer's master key and salt.
func NewReceiver(p Profile, key, salt []byte) (*Receiver, error) {
	rtcp, err := newHalf(p, key, salt, labelRTCP)
	if err != nil {
		return nil, err
	}
	return &Receiver{rtcp: rtcp}, nil
}

// RTCP checks a packet and decrypts it in place; ok is false for what is not the peer's, or came before. The result aliases b.
func (r *Receiver) RTCP(b []byte) (packet []byte, ok bool) {
	h := r.rtcp
	if h.aead != nil {
		return r.open(b)
	}
	if len(b) < rtcpHead+4+tagLen {
		return nil, false
	}
	body := len(b) - tagLen - 4
	word := binary.BigEndian.Uint32(b[body:])
	sum := h.tag(h.stream[:0], b[:body], word)
	if subtle.ConstantTimeCompare(sum, b[body+4:]) != 1 || !r.take(b, uint64(word&^encrypted)) {
		return nil, false
	}
	if word&encrypted != 0 {
		h.counterMode(b[rtcpHead:body], binary.BigEndian.Uint32(b[4:]), uint64(word&^encrypted))
	}
	return b[:body], true
}

// Stream checks the audio that a peer sends: the packets of one SSRC.
type Stream struct {
	rtp  half
	seen Sent // as indices that came
}

// NewStream makes a stream from the peer's master key and salt.
func NewStream(p Profile, key, salt []byte) (*Stream, error) {
	rtp, err := newHalf(p, key, salt, 0)
	if err != nil {
		return nil, err
	}
	return &Stream{rtp: *rtp}, nil
}

// Swap replaces the replay window, and returns the previous one. Each SSRC has its own; that of a new SSRC is the zero value.
func (s *Stream) Swap(seen Sent) Sent {
	s.seen, seen = seen, s.seen
	return seen
}

// RTP checks a packet whose header has head bytes, at least 12, and decrypts the rest in place; ok is false for what is not the peer's, or
// came before. The payload aliases b; index is the sequence number with what it has overflowed (RFC 3711 §3.3.1).
func (s *Stream) RTP(b []byte, head int) (payload []byte, index uint64, ok bool) {
	h := &s.rtp
	h.keys.Fetch() // the cipher would otherwise miss the cache on one line after another
	if index, ok = s.seen.index(binary.BigEndian.Uint16(b[2:])); !ok || s.seen.used(index) {
		return nil, 0, false
	}
	ssrc := binary.BigEndian.Uint32(b[8:])
	if h.aead != nil {
		payload, err := h.aead.Open(b[head:head], h.gcmNonce(ssrc, index), b[head:], b[:head])
		return payload, index, err == nil && s.seen.take(index)
	}
	end := len(b) - tagLen
	if end < head || subtle.ConstantTimeCompare(h.tag(h.stream[:0], b[:end], uint32(index>>16)), b[end:]) != 1 || !s.seen.take(index) {
		return nil, 0, false
	}
	h.counterMode(b[head:end], ssrc, index)
	return b[head:end], index, true
}

// open is RTCP for GCM.
func (r *Receiver) open(b []byte) (packet []byte, ok bool) {
	if len(b) < rtcpHead+rtcpOverhead {
		return nil, false
	}
	h := r.rtcp
	body := len(b) - 4
	word := binary.BigEndian.Uint32(b[body:])
	if word&encrypted == 0 { // RFC 7714 §9.3 allows it; no client does it
		return nil, false
	}
	index := uint64(word &^ encrypted)
	plain, err := h.aead.Open(b[rtcpHead:rtcpHead], h.gcmNonce(binary.BigEndian.Uint32(b[4:]), index), b[rtcpHead:body], h.reportHead(b, word))
	if err != nil || !r.take(b, index) {
		return nil, false
	}
	return b[:rtcpHead+len(plain)], true
}
