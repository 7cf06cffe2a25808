// Package ingest turns one speaker's RTP packets into the regular stream of frames that the rest of the mesh relies on:
//
//   - Each frame is a well-formed Opus packet of 20 ms and at most rotunda.PayloadMax bytes, with an audio level.
//   - Timestamps advance by whole frames, never overlap, and follow this node's clock.
//   - Sequence numbers count from 1, and have gaps only where audio was lost.
//   - Each frame has the time at which it was spoken, however late it arrived.
//   - No audio passes that arrived or was spoken while the gate was shut, except for a kept onset (see Gate.KeepOnsets).
//   - The rate is bounded.
//
// A Repairer recovers lost packets before they reach the Gate, and Quality rates the speaker's connection.
//
// The package is pure: the caller supplies the time. Nothing in it is safe for concurrent use.
package ingest

import "time"

// Packet is one RTP packet of a speaker, as far as the ingest looks at it.
type Packet struct {
	SSRC      uint32 // a change starts new sequence numbers and timestamps
	Sequence  uint16 // RFC 3550 §5.1
	Timestamp uint32 // 48 kHz ticks (RFC 7587 §4.1)
	Level     uint8  // RFC 6464 §3: 0 (loudest) to 127 (silence), in -dBov; only where HasLevel
	Voice     bool   // the sender's own opinion that this is speech (RFC 6464 §3, bit V); only where HasLevel
	HasLevel  bool   // the packet carried the extension
	Payload   []byte // one Opus packet; aliases the reader's buffer
	Arrival   time.Time
	Repaired  Repair // how the packet was recovered; "" if it was not lost
	Delayed   bool   // the packet was recovered, reordered or held, so its audio is older than Arrival implies
}

// A PacketWriter receives a speaker's packets. The payload is valid during the call.
type PacketWriter interface{ WritePacket(Packet) }

// PacketWriterFunc adapts a function to a PacketWriter.
type PacketWriterFunc func(Packet)

// WritePacket calls fn(p).
func (fn PacketWriterFunc) WritePacket(p Packet) { fn(p) }

// Drop says why a packet went no further. The values are labels of rotunda_ingest_dropped_total; None is no drop.
type Drop string

// The reasons.
const (
	None       Drop = ""
	Muted      Drop = "muted"       // the gate is shut: the speaker is muted
	NotGranted Drop = "not_granted" // the gate is shut: the log has not put this person on stage
	Rate       Drop = "rate"        // the audio arrives faster than real time
	Size       Drop = "size"        // no audio, or a datagram that is too long
	Malformed  Drop = "malformed"   // breaks the framing rules of RFC 6716 §3.4
	Late       Drop = "late"        // reordered, and its place in the stream is no longer free
	Duplicate  Drop = "duplicate"   // came before
	Codec      Drop = "codec"       // needs re-encoding and cannot be decoded
)

// Advice explains a result of Gate.Unusable.
func (d Drop) Advice() string {
	switch d {
	case Rate:
		return "the audio arrives faster than real time; with ffmpeg, add -re"
	case Size:
		return "the packets exceed 1,500 bytes, are empty or have the wrong payload type; try frames of 20 ms or a lower bitrate"
	}
	return "the packets are not valid Opus"
}

// Drops lists every reason, for the test that compares them with the metric's labels.
var Drops = [...]Drop{Muted, NotGranted, Rate, Size, Malformed, Late, Duplicate, Codec}

// misorderMax is how far behind the newest packet another may arrive. It equals the replay window of SRTP.
const misorderMax = 64
