package segment

import (
	"encoding/binary"
	"time"

	"rotunda"
)

// Ticks is a place in a room's program: by the day, in ticks of 48 kHz since 1970.
type Ticks int64

const frameTicks = Ticks(rotunda.FrameTicks)

// microsMax is a time in the year 4253. People may write later ones.
const microsMax = 1 << 56

// TicksOf is the place at so many microseconds since 1970, and Micros the way back.
func TicksOf(micros int64) Ticks { return Ticks((max(0, min(micros, microsMax))*48 + 500) / 1000) }

// Micros is the place's time in microseconds since 1970.
func (t Ticks) Micros() int64 { return (int64(t)*1000 + 24) / 48 }

// Time is the place's time of day.
func (t Ticks) Time() time.Time { return time.UnixMicro(t.Micros()) }

// Add is the place so much later.
func (t Ticks) Add(d time.Duration) Ticks { return t + Ticks(d*rotunda.ClockRate/time.Second) }

const (
	// SpanMax is the length of the longest span.
	SpanMax = SpanCell + cutSearch
	// quietLevel is the level, in -dBov, at which a change of mixer is inaudible, as between two words.
	quietLevel = 50
)

// Quiet reports whether the program may be cut before a frame.
func Quiet(f *rotunda.Frame) bool { return f.Sources.Len() == 0 || f.Level >= quietLevel }

// A stretch is kept as a piece of SSRC 0, which is nobody's. Its packets are the program's frames: the payload is the number of those who are heard, their SSRCs (4 each),
// and the Opus packet; Origin is the frame's place. The last one has no payload and says where the next stretch begins: without it the stretch is not whole.

// PackFrame is a frame of a stretch as a packet.
func PackFrame(at Ticks, f *rotunda.Frame) *Packet {
	b := []byte{byte(f.Sources.Len())}
	for i := range f.Sources.Len() {
		b = binary.BigEndian.AppendUint32(b, uint32(f.Sources.At(i)))
	}
	return &Packet{Origin: int64(at), Level: f.Level, Payload: append(b, f.Payload...)}
}

// PackEnd is the last packet of a stretch.
func PackEnd(until Ticks) *Packet { return &Packet{Origin: int64(until)} }

// UnpackSpan gives the frames of the stretch that begins at a place to out, and returns where the next one begins. ok is false, and out is not called, where the
// packets are no whole stretch from there: other nodes may send anything.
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
