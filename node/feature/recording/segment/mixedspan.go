package segment

import (
	"encoding/binary"
	"time"

	"rotunda"
)

// Ticks is a position in a room's program: wall-clock time in 48 kHz ticks since 1970.
type Ticks int64

const frameTicks = Ticks(rotunda.FrameTicks)

// microsMax is a time in the year 4253. Later times, which user input can contain, are clamped to it.
const microsMax = 1 << 56

// TicksOf converts microseconds since 1970 to a position. It is the inverse of Ticks.Micros.
func TicksOf(micros int64) Ticks { return Ticks((max(0, min(micros, microsMax))*48 + 500) / 1000) }

// Micros returns t in microseconds since 1970.
func (t Ticks) Micros() int64 { return (int64(t)*1000 + 24) / 48 }

// Time returns t as a wall-clock time.
func (t Ticks) Time() time.Time { return time.UnixMicro(t.Micros()) }

// Add returns t+d.
func (t Ticks) Add(d time.Duration) Ticks { return t + Ticks(rotunda.TicksIn(d)) }

func (t Ticks) slot() int64            { return int64(t / frameTicks) }
func (t Ticks) abs() Ticks             { return max(t, -t) }
func (t Ticks) floor(unit Ticks) Ticks { return t - (t%unit+unit)%unit }
func (t Ticks) round(unit Ticks) Ticks { return (t + unit/2).floor(unit) }

const (
	// SpanMax is the length of the longest span.
	SpanMax = SpanCell + cutSearch
	// quietLevel is the level, in -dBov, at or beyond which a cut in the program is inaudible, as between two words.
	quietLevel = 50
)

// Quiet reports whether f is quiet enough for the program to be cut before it.
func Quiet(f *rotunda.Frame) bool { return f.Sources.Len() == 0 || f.Level >= quietLevel }

// A mixed span is stored as a segment with SSRC 0, which no speaker has. Each packet holds one frame of the program.
// Its Origin is the frame's position, and its payload is the number of active speakers (1 byte), their SSRCs (4 bytes
// each) and the Opus packet. The last packet has no payload and marks the start of the next span. A span without it is
// incomplete.

// PackFrame encodes a frame of a mixed span as a packet.
func PackFrame(at Ticks, f *rotunda.Frame) *Packet {
	b := []byte{byte(f.Sources.Len())}
	for i := range f.Sources.Len() {
		b = binary.BigEndian.AppendUint32(b, uint32(f.Sources.At(i)))
	}
	return &Packet{Origin: int64(at), Level: f.Level, Payload: append(b, f.Payload...)}
}

// PackEnd returns the last packet of a mixed span.
func PackEnd(until Ticks) *Packet { return &Packet{Origin: int64(until)} }

// UnpackSpan sends the frames of the mixed span that starts at from to out, and returns the start of the next span. The
// packets may come from a peer, so they are validated first: if they are not a complete span at that position, ok is
// false and out is not called.
func UnpackSpan(from Ticks, packets []Packet, out func(at Ticks, f *rotunda.Frame) error) (until Ticks, ok bool, err error) {
	end := len(packets) - 1
	if end < 0 || len(packets[end].Payload) > 0 || packets[end].Origin <= int64(from) {
		return 0, false, nil
	}
	for i, p := range packets {
		if at := Ticks(p.Origin); at < from.Add(-SpanMax) || at > from.Add(2*SpanMax) {
			return 0, false, nil
		}
		if i < end && (len(p.Payload) == 0 || len(p.Payload) <= 1+4*int(p.Payload[0])) {
			return 0, false, nil
		}
	}
	for _, p := range packets[:end] {
		f := rotunda.Frame{Timestamp: uint32(p.Origin), Level: p.Level}
		n := int(p.Payload[0])
		for i := range n {
			f.Sources.Add(rotunda.SSRC(binary.BigEndian.Uint32(p.Payload[1+4*i:])))
		}
		f.Payload = p.Payload[1+4*n:]
		if err := out(Ticks(p.Origin), &f); err != nil {
			return 0, true, err
		}
	}
	return Ticks(packets[end].Origin), true, nil
}
