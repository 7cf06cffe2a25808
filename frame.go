package rotunda

import "time"

// The clock and shape of audio in the mesh.
const (
	// ClockRate is the RTP clock of Opus whatever its bandwidth (RFC 7587 §4.1), in ticks a second.
	ClockRate = 48000
	// FrameDuration is the audio that one frame carries.
	FrameDuration = 20 * time.Millisecond
	// FrameTicks is FrameDuration in ticks of ClockRate.
	FrameTicks = ClockRate / 50
	// PayloadMax is the longest Opus packet that the mesh carries, in bytes: 20 ms at more than 400 kbit/s, and small
	// enough that a frame with its header fits in one QUIC datagram on any path.
	PayloadMax = 1000
	// SourcesMax is how many active speakers a program frame can name: the length of an RTP CSRC list (RFC 3550 §5.1).
	SourcesMax = 15
	// LevelUnknown is the level that earlier releases gave to the frames of a sender that reports none. Their recordings contain it.
	LevelUnknown = 30
	// HopsMax is how many links a frame may cross before it is dropped as lost in a loop.
	HopsMax = 8
	// StampUnit is the resolution of a Stamp's time, which wraps after StampPeriod.
	StampUnit, StampPeriod = 5 * time.Millisecond, time.Second
	// UnknownMax is how many bytes of a frame's unknown fields a relay forwards.
	UnknownMax = 15
)

// Frame is one Opus packet on its way through the mesh.
//
// Payload aliases whatever buffer the frame was read into and is valid only until the function it was passed to
// returns: who keeps a frame copies it.
type Frame struct {
	Seq       Seq    // counts the frames of this stream epoch that were sent; silence (DTX) has no numbers
	Timestamp uint32 // sampling instant, 48 kHz ticks, wraps (RFC 3550 §5.1)
	Origin    int64  // microseconds since 1970: for a microphone, when it was spoken, on the room's timeline; else when the origin sent it
	Level     uint8  // audio level, 0 (loudest) to 127 (silence), in -dBov (RFC 6464 §3)
	Loudness  uint8  // of a microphone's frame that is subject to the loudness ceiling, as node/audio/ceiling encodes it; else 0
	Recent    uint8  // like Loudness, for the 3 s before the frame; 0 unless they were louder than speech
	Hops      uint8  // links crossed so far
	TooLate   bool   // a microphone's frame that arrived too late to be played live, and is only recorded
	Stamp     Stamp  // of a program's frame that has sources
	Unknown   Unknown
	Sources   Sources
	Payload   []byte
}

// Stamp says when one of a program frame's sources spoke its audio. That time is the same at every home, so a listener's node can
// align two homes' programs. The zero value is no stamp.
type Stamp struct {
	Valid  bool
	Source uint8 // an index into the frame's Sources
	Units  uint8 // the time in StampUnit, less than StampPeriod
}

// StampOf returns the stamp of a source that spoke at a time in microseconds since 1970.
func StampOf(source int, spoken int64) Stamp {
	return Stamp{Valid: true, Source: uint8(source), Units: uint8(uint64(spoken/StampUnit.Microseconds()) % uint64(StampPeriod/StampUnit))}
}

// Spoken returns the speaker and the time in the frame's stamp, or speaker 0 if it has none.
func (f *Frame) Spoken() (speaker SSRC, at time.Duration) {
	if !f.Stamp.Valid || int(f.Stamp.Source) >= f.Sources.Len() {
		return 0, 0
	}
	return f.Sources.At(int(f.Stamp.Source)), time.Duration(f.Stamp.Units) * StampUnit
}

// Unknown holds the encoded fields of a frame that only a newer release knows, so that a relay can forward them. Like Sources, it
// has a fixed size.
type Unknown struct {
	n uint8
	b [UnknownMax]byte
}

// Add appends an encoded field, unless it does not fit.
func (u *Unknown) Add(field []byte) {
	if int(u.n)+len(field) <= UnknownMax {
		u.n += uint8(copy(u.b[u.n:], field))
	}
}

// Bytes returns the encoded fields.
func (u *Unknown) Bytes() []byte { return u.b[:u.n] }

// IsKeepalive reports whether a program's frame only shows that its home is alive. Such a frame is empty, and has the timestamp
// of the previous frame, so it takes no time.
func (f *Frame) IsKeepalive(previous uint32) bool {
	return len(f.Payload) == 1 && f.Timestamp == previous
}

// A FrameWriter receives the frames of one stream. A frame is valid during the call, and must not be changed unless the caller
// allows that. FrameWriter is an interface because a function value would cost every frame another cache miss, for its closure.
type FrameWriter interface{ WriteFrame(*Frame) }

// FrameWriterFunc adapts a function to a FrameWriter.
type FrameWriterFunc func(*Frame)

// WriteFrame calls fn(f).
func (fn FrameWriterFunc) WriteFrame(f *Frame) { fn(f) }

// Sources is the list of speakers who are heard in a frame, loudest first: the CSRC list of a mixer (RFC 3550 §7.1).
// The zero value is empty. It has a fixed size so that frames need no memory of their own.
type Sources struct {
	n   uint8
	ids [SourcesMax]SSRC
}

// SourcesOf lists ids; those past SourcesMax are left out.
func SourcesOf(ids ...SSRC) Sources {
	var s Sources
	for _, id := range ids {
		s.Add(id)
	}
	return s
}

// Add appends id and reports whether there was room.
func (s *Sources) Add(id SSRC) bool {
	if int(s.n) == SourcesMax {
		return false
	}
	s.ids[s.n] = id
	s.n++
	return true
}

// Len is the number of sources listed.
func (s *Sources) Len() int { return int(s.n) }

// At returns the i-th source, 0 ≤ i < Len.
func (s *Sources) At(i int) SSRC { return s.ids[:s.n][i] }
