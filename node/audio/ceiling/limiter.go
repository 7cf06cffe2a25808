package ceiling

import (
	"cmp"
	"time"

	"rotunda"
)

// Durations in frames.
const (
	windowFrames   = 20 // 400 ms
	coverFrames    = 21 // the frames that a window can overlap
	syllableFrames = 5  // the gain follows the loudest of this mean, the window's, and half of the newest frame
	concealFrames  = 3  // decoders continue the last audio for about this long into a gap
	holdFrames     = 50 // limiting ends in the first pause this long after the speaker was too loud, or else after twice as long
	historyFrames  = 64 // a frame that is reordered by more than this, less a window, is dropped
	burstFrames    = 4  // one frame may use the remaining budget of this many
)

// strictFor is the duration of the lower threshold after a speaker exceeds the ceiling.
const strictFor = 30 * time.Second

const (
	gainRise   = 1.07 // of the power, per frame: 15 dB/s
	codecError = 1.15 // by which the encoder may raise the power of a frame
)

var (
	// A speaker is limited above passPower, and never exceeds hardPower. The margin to -14 LUFS is for rounding and for the codec.
	passPower, hardPower = powerOf(-14.5), powerOf(-14.25)
	// targetPower is the loudness of one limited speaker.
	targetPower = powerOf(-17)
	// A frame above shoutPower is louder than speech. It passes only if it could be concealed twice, and if even the sum of all
	// speakers then stays below passPower. So a blast cannot use up its window before it is limited.
	shoutPower = powerOf(-7)
	// A frame above loudPower is either a peak of loud speech or the start of a weak blast.
	loudPower = powerOf(-10)
	// crowdPower is the limit for the sum of all speakers. Two voices that are each below the ceiling never reach it.
	crowdPower = powerOf(-11)
	// quietPower is the loudness below which other speakers never cause a voice to be limited. Five such voices reach the ceiling.
	quietPower = powerOf(-21)
)

// history holds the powers of a stream's recent frames, by their index.
type history [historyFrames]float32

func (h *history) at(index int64) *float32 { return &h[index&(historyFrames-1)] }

// sum returns the sum of the n frames that end at index.
func (h *history) sum(index, n int64) (total float64) {
	for i := range n {
		total += float64(*h.at(index - i))
	}
	return total
}

// window returns an upper bound on the power of the 400 ms that end in a frame.
func (h *history) window(index int64) float64 { return h.sum(index, coverFrames) / windowFrames }

// advance makes room for the frames after newest, up to index. It fills the start of a gap with the concealment of the last frame.
func (h *history) advance(newest, index int64) {
	last := *h.at(newest)
	for i := max(newest+1, index-historyFrames+1); i <= index; i++ {
		if *h.at(i) = 0; i < index && i <= newest+concealFrames {
			*h.at(i) = last
		}
	}
}

// A Limiter applies the ceiling to one stream. It is not safe for concurrent use.
type Limiter struct {
	group *Group
	voice voice
	state *limiterState // nil unless the stream is subject to the ceiling
}

type limiterState struct {
	timestamp  uint32 // of the newest frame
	newest     int64  // its index
	exceeded   int64  // index of the last frame that was too loud
	in, out    history
	gain       float64 // of the power; 0 while the frames pass unchanged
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
		l.state = &limiterState{timestamp: f.Timestamp - frameSamples}
	}
	s, v, power := l.state, &l.voice, powers[f.Loudness]
	index := s.newest + int64(int32(f.Timestamp-s.timestamp)/frameSamples)
	if index <= s.newest {
		if s.admitLate(index, power) {
			return f
		}
		return nil
	}
	s.in.advance(s.newest, index)
	s.out.advance(s.newest, index)
	s.timestamp, s.newest, *s.in.at(index), v.heard = f.Timestamp, index, float32(power), now

	own := s.in.window(index)
	others, limited := l.group.others(v)
	switch calm, hidden := index-s.exceeded, s.hiddenPower(f.Payload); {
	case tooLoud(power, own, others):
		s.exceeded, v.exceeded, s.gain = index, now, cmp.Or(s.gain, 1)
	case hidden > shoutPower, mayStartBlast(max(power, hidden), own+others, limited > 0, now.Sub(v.exceeded) < strictFor):
		s.exceeded, s.gain = index, cmp.Or(s.gain, 1) // a precaution is not reported, and does not extend strictFor
	case calm >= 2*holdFrames || calm >= holdFrames && power < pausePower:
		s.gain = 0
		s.attenuator.stop()
	}
	if s.gain == 0 {
		s.attenuator.remember(f.Payload)
	} else {
		f, power = s.attenuate(f, power, limited+1)
	}
	*s.out.at(index) = float32(power)
	// A speaker who is limited only because of the sum counts in full, so that limiting does not remove its own cause.
	if v.power, v.limited = own, s.gain > 0 && own > quietPower; own > passPower {
		v.power = s.out.window(index)
	}
	l.group.update(v)
	return f
}

// tooLoud decides from the power of a frame, of its speaker's window and of the other speakers' windows.
func tooLoud(frame, own, others float64) bool {
	return own > passPower || frame > shoutPower && own+others+2*frame/windowFrames > passPower || own > quietPower && own+others > crowdPower
}

// mayStartBlast reports whether a frame below shoutPower is limited as a precaution, because another speaker is limited or its own
// speaker was recently too loud. Such a speaker cannot add even a weak blast to the others. sum is the power of all speakers' windows.
func mayStartBlast(frame, sum float64, anotherLimited, recentlyLoud bool) bool {
	sum += 2 * frame / windowFrames
	if frame > loudPower {
		return anotherLimited && sum > passPower || recentlyLoud && sum > targetPower
	}
	return recentlyLoud && frame > passPower && sum > passPower
}

// admitLate reports whether a reordered frame fits in all its windows. It cannot be played between re-encoded frames.
func (s *limiterState) admitLate(index int64, power float64) bool {
	if s.gain > 0 || power > shoutPower || s.newest-index > historyFrames-coverFrames {
		return false
	}
	added := max(0, power-float64(*s.in.at(index)))
	for end := index; end <= min(s.newest, index+windowFrames); end++ {
		if s.in.window(end)+added/windowFrames > passPower {
			return false
		}
	}
	*s.in.at(index) += float32(added)
	*s.out.at(index) += float32(added)
	return true
}

// attenuate returns the replacement for the newest frame, and its power. The given number of limited speakers share the target's
// amplitude, so their sum stays below it even if they all send the same audio.
func (s *limiterState) attenuate(f *rotunda.Frame, power float64, speakers int) (*rotunda.Frame, float64) {
	input := max(s.in.window(s.newest), s.in.sum(s.newest, syllableFrames)/syllableFrames, power/2)
	s.gain = min(1, s.gain*gainRise, targetPower/float64(speakers*speakers)/input)
	if len(f.Payload) <= 2 && power < pausePower { // DTX
		return f, power
	}
	s.frame = *f
	power, ok := s.attenuator.replace(&s.frame, s.gain, min(s.budget()/codecError, power))
	if !ok {
		return nil, 0
	}
	return &s.frame, power * codecError
}

// budget returns the highest power of the newest frame that leaves some for the rest of each window that contains it.
func (s *limiterState) budget() float64 {
	left, most := hardPower*windowFrames, shoutPower
	for before := range int64(coverFrames) {
		left -= float64(*s.out.at(s.newest - before))
		most = min(most, left/max(1, float64(coverFrames-before)/burstFrames))
	}
	return max(0, most)
}
