package egress

import (
	"hash/crc32"
	"slices"
	"time"

	"rotunda"
)

// alignMax is the longest outage across which a voice keeps its position.
const alignMax = 2 * time.Second

// castagnoli selects the polynomial that processors compute in hardware, without lookup tables.
var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// A fingerprint identifies the audio of a program's frame.
type fingerprint struct {
	arrived        time.Time
	spoken         time.Duration // spoken and speaker are the result of Frame.Spoken
	speaker        rotunda.SSRC
	timestamp      uint32
	checksum       uint32 // 0 if the payload is too short to be distinctive
	level, sources uint8
}

func fingerprintOf(now time.Time, f *rotunda.Frame) fingerprint {
	p := fingerprint{arrived: now, timestamp: f.Timestamp, level: f.Level, sources: uint8(f.Sources.Len())}
	if p.speaker, p.spoken = f.Spoken(); len(f.Payload) >= speakingMin {
		p.checksum = crc32.Checksum(f.Payload, castagnoli)
	}
	return p
}

func (p *fingerprint) samePacket(o *fingerprint) bool {
	return p.checksum != 0 && p.checksum == o.checksum
}

// after returns how long after a timestamp the frame begins.
func (p *fingerprint) after(timestamp uint32) time.Duration {
	return rotunda.DurationOf(int32(p.timestamp - timestamp))
}

func (p *fingerprint) arrivedAfter(o *fingerprint) time.Duration {
	return p.arrived.Sub(o.arrived)
}

// spokenAfter returns how long after o the frame was spoken. Stamps wrap, so it chooses the result nearest to an estimate.
func (p *fingerprint) spokenAfter(o *fingerprint, estimate time.Duration) time.Duration {
	d := p.spoken - o.spoken
	return d + (estimate - d).Round(rotunda.StampPeriod)
}

// align returns the timestamp that the last frame of old has in the program of next. It reports false if the two
// have nothing in common, or if nobody is speaking.
func align(old, next []fingerprint) (end uint32, ok bool) {
	if len(old) == 0 || old[len(old)-1].sources == 0 {
		return 0, false
	}
	// A forwarded packet is better evidence than a stamp, whose time jumps when its speaker moves to another node.
	for _, o := range slices.Backward(old) {
		for _, n := range slices.Backward(next) {
			if n.samePacket(&o) {
				return n.timestamp + old[len(old)-1].timestamp - o.timestamp, true
			}
		}
	}
	for _, o := range slices.Backward(old) {
		nearest := alignMax // a voice's offset may change, so the closest pair of frames counts
		for _, n := range next {
			apart := n.spokenAfter(&o, n.arrivedAfter(&o)).Round(rotunda.FrameDuration)
			if o.speaker != 0 && n.speaker == o.speaker && apart.Abs() < nearest {
				nearest, ok = apart.Abs(), true
				end = n.timestamp - uint32(rotunda.TicksIn(apart)) + old[len(old)-1].timestamp - o.timestamp
			}
		}
		if ok {
			break
		}
	}
	return end, ok
}
