package ceiling

import (
	"cmp"
	"time"

	"rotunda"
	"rotunda/node/audio/opus/packet"
)

const (
	// passShare is the part of the group's remaining budget that a speaker may use without being limited. Because
	// it is below 1, the loudest speaker is limited first.
	passShare = .8
	// syllableRatio is the power by which the momentary loudness of speech exceeds its short-term loudness.
	syllableRatio = 2.5
	gainRise      = 1.12 // of the power, per frame: 25 dB/s
	codecError    = 1.15 // by which the encoder may raise the power of a frame
)

// A Limiter applies the ceiling to one stream. It is not safe for concurrent use.
type Limiter struct {
	group    *Group
	ssrc     rotunda.SSRC
	language string
	state    *limiterState // nil unless the stream is subject to the ceiling
}

type limiterState struct {
	voice
	timestamp  uint32 // of the newest frame
	in         trend
	gain       float64 // of the power; 0 while the frames pass unchanged
	began      int64   // the index in out at which limiting began
	onsetError float64 // the factor by which onsetPower exceeds the measured power
	starts     starts
	splice     splice
	attenuator attenuator
	frame      rotunda.Frame
}

// Limit returns f itself if it may be played, or else a quieter frame that is valid until the next call. It returns nil if the frame
// must be dropped. A frame without Loudness always passes.
func (l *Limiter) Limit(now time.Time, f *rotunda.Frame) *rotunda.Frame {
	if f.Loudness == 0 {
		l.state = nil
		return f
	}
	if l.state == nil {
		l.state = &limiterState{ssrc: l.ssrc, language: l.language, heard: now, timestamp: f.Timestamp - frameSamples}
		if l.state.out = l.group.earlier(&l.state.voice); f.Recent != 0 {
			l.state.out.assume(powers[f.Recent], powers[f.Loudness])
		}
		if powers[f.Recent]*shortTerm > limits[1] { // a decoder that starts within a blast can play even a quiet frame far too loud
			l.state.gain, l.state.began, l.state.in.recent = 1, l.state.out.newest, forgetFrames
		}
	}
	s, v, power := l.state, &l.state.voice, powers[f.Loudness]
	v.hear(now, power)
	others, limited := l.group.others(v)
	if n := framesBetween(s.timestamp, f.Timestamp); n > 0 {
		s.timestamp = f.Timestamp
		s.in.add(n, power)
		s.out.advance(n)
		f, power = s.limit(f, power, others, limited)
		s.out.set(power)
	} else if !s.admitLate(s.out.newest+n, power, limitsBeside(others, passShare)) {
		return nil
	}
	for w, frames := range windows {
		v.played[w] = s.out.sum(s.out.newest, frames+1)
	}
	v.limited = s.gain > 0 && s.in.mean(momentary) > reservedPower
	l.group.update(v)
	return f
}

// limitsBeside returns a speaker's limits: the ceiling, or a share of the group's remaining budget. The group has twice the ceiling.
func limitsBeside(others energies, share float64) (own energies) {
	for w, limit := range limits {
		own[w] = max(0, min(limit, share*(2*limit-others[w])))
	}
	return own
}

// limit returns the newest frame or its replacement, and the power of that. limited is the number of other speakers who are limited.
func (s *limiterState) limit(f *rotunda.Frame, power float64, others energies, limited int) (*rotunda.Frame, float64) {
	if calm := forgetFrames - s.in.recent; s.gain == 1 && (calm >= 2*second || calm >= second && power < pausePower) {
		s.gain = 0
	}
	power = max(power, s.splicedPower(f))
	most := s.onsetPower(f.Payload, power)
	if most > pausePower && most*cmp.Or(s.gain, 1) > s.out.allowance(limitsBeside(others, passShare)) {
		if s.in.recent = forgetFrames; s.gain == 0 {
			s.gain, s.began = 1, s.out.newest
		}
	}
	if s.gain == 0 {
		s.attenuator.pass(f.Payload)
		return f, most
	}
	// Limited speakers share an amplitude, so their sum stays within its limits even if they all send the same audio.
	target := speechPower * min(1, 3/float64((limited+1)*(limited+1)))
	s.adjustGain(power, target)
	if packet.IsDTX(f.Payload) && power < pausePower {
		return f, power
	}
	most = min(2*power, s.out.allowance(limitsBeside(others, 1))/codecError)
	if s.out.newest-s.began < momentary { // the gain has not settled
		most = min(most, 2*target)
	}
	s.frame = *f
	power, ok := s.attenuator.replace(&s.frame, s.gain, most)
	if !ok {
		return nil, 0
	}
	return &s.frame, power * codecError
}

// adjustGain lowers the gain until the speaker's loudest passage has the target power, and holds it there. The gain rises a second after
// a loud moment, or when the speaker has become 10 dB quieter.
func (s *limiterState) adjustGain(power, target float64) {
	level := max(s.in.short, s.in.mean(momentary)/syllableRatio, s.in.least(momentary))
	if !s.in.steady && forgetFrames-s.in.recent >= second || power > pausePower && max(level, power)*s.gain < target/10 {
		s.gain = min(1, s.gain*gainRise)
	} else {
		s.gain = min(s.gain, target/level)
	}
}

// admitLate reports whether a reordered frame fits in all its windows, and counts it if so. It cannot be played between re-encoded frames.
func (s *limiterState) admitLate(index int64, power float64, limit energies) bool {
	h := &s.out
	if s.gain > 0 || 2*power > limit[0] || h.newest-index >= historyFrames-shortTerm {
		return false
	}
	added := max(0, power-float64(*h.at(index)))
	for w, frames := range windows {
		for end := index; end <= min(h.newest, index+frames); end++ {
			if h.sum(end, frames+1)+added > limit[w] {
				return false
			}
		}
	}
	*h.at(index) += float32(added)
	return true
}
