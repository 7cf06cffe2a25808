package segment

import (
	"bytes"

	"rotunda"
	"rotunda/node/audio/ceiling"
)

// limit applies the loudness ceiling to frames that are in order of position. It reuses their slice.
func limit(frames []trackPacket) []trackPacket {
	type speaker struct {
		ssrc     rotunda.SSRC
		language string
	}
	type stream struct {
		*ceiling.Limiter
		ceiling.Meter               // for uploaded packets
		at            Ticks         // of the newest packet
		epoch         rotunda.Epoch // of the first packet at that position, which is the one that is played
	}
	var group ceiling.Group
	var f rotunda.Frame
	streams, kept := map[speaker]*stream{}, frames[:0]
	for _, p := range frames {
		key := speaker{p.SSRC, p.label.Language()}
		s := streams[key]
		if s == nil {
			s = &stream{Limiter: group.NewLimiter(key.ssrc, key.language)}
			streams[key] = s
		}
		if p.at > s.at {
			if p.Epoch != s.epoch {
				s.Splice()
			}
			s.at, s.epoch = p.at, p.Epoch
		}
		f = rotunda.Frame{Seq: p.Seq, Timestamp: uint32(p.at), Level: p.Level, Loudness: p.Loudness, Payload: p.Payload}
		if f.Loudness == ceiling.Unmeasured {
			s.Measure(&f)
		}
		limited := s.Limit(p.at.Time(), &f)
		if limited == nil {
			continue
		}
		if p.Level = limited.Level; limited != &f {
			p.Payload = bytes.Clone(limited.Payload)
		}
		kept = append(kept, p)
	}
	return kept
}
