package mix

import (
	"math"

	"rotunda"
	"rotunda/node/audio/opus/packet"
)

// Levels in -dBov.
const (
	voiceLevel  = 55 // a louder packet is a voice, unless it is steady noise
	silentLevel = 70 // a quieter packet is not even background
	noiseLevel  = 40 // a louder packet is neither comfort noise nor a microphone's own noise
)

const (
	// A sound is steady after steadyPackets packets within steadyWithin dB of their mean. Each other packet takes steadyPenalty
	// off the count. Speech changes its level several times a second.
	steadyPackets, steadyWithin, steadyPenalty = 100, 3, 20
	// A voice is aboveNoise dB louder than its microphone's noise. The noise has stopped if a packet is belowNoise dB quieter.
	aboveNoise, belowNoise = 4, 12
	// farBelow is how many dB below another speaker's peaks any steady sound counts as noise.
	farBelow = 20
	// loudFall and peakFall are the decay of a speaker's and of the room's recent peak, in dB per frame.
	loudFall, peakFall = .4, .05
)

// classify returns the speaker of a frame and what its header and level say. The speaker is nil if the frame is refused.
func (m *Mixer) classify(ssrc rotunda.SSRC, f *rotunda.Frame) (*speaker, input) {
	i, known := m.find(ssrc)
	info, err := packet.Parse(f.Payload)
	if !known || err != nil || info.Ticks() != window {
		m.stats.Refused++
		return nil, input{}
	}
	s := m.speakers[i]
	in := s.classify(f, info)
	in.oversized = s.rate.exceeds(&in, m.opt.ForwardMax)
	if in.voice && !s.interpreter {
		onset := float64(in.level) <= s.noise.mean-belowNoise
		masked := s.noise.steady() && !onset && m.loudest.by != s && m.loudest.at(m.cursor) >= in.loudness()+farBelow
		if in.voice = !masked; in.loudness() > m.loudest.at(m.cursor) {
			m.loudest = peak{s, in.loudness(), m.cursor}
		}
	}
	return s, in
}

// peak is the loudest recent frame of the floor.
type peak struct {
	by       *speaker
	loudness float64
	slot     int64
}

// at returns the decayed peak, or 0 if its speaker has stopped.
func (p peak) at(slot int64) float64 {
	if p.by == nil || slot-max(p.slot, p.by.spoke+p.by.offset) > turnPause {
		return 0
	}
	return p.loudness - float64(slot-p.slot)*peakFall
}

// noiseFloor detects steady sound at a microphone, such as a fan.
type noiseFloor struct {
	level uint8   // of the microphone's noise; 0 if there is none
	mean  float64 // level of the current run of similar packets
	run   int
}

func (n *noiseFloor) steady() bool { return n.run >= steadyPackets }

// above adds a packet, and reports whether it is loud enough to be a voice.
func (n *noiseFloor) above(in *input) bool {
	if math.Abs(float64(in.level)-n.mean) > steadyWithin {
		n.run = max(0, n.run-steadyPenalty)
	}
	n.run = min(n.run+1, steadyPackets+3*steadyPenalty)
	n.mean += (float64(in.level) - n.mean) / float64(n.run)
	switch {
	case in.stereo || in.celt, n.level != 0 && in.level >= n.level+belowNoise: // in music, a quiet sustained note is not noise
		n.level = 0
	case n.steady() && n.mean >= noiseLevel:
		n.level = uint8(n.mean + .5)
	}
	return in.level <= voiceLevel && (n.level == 0 || in.level <= n.level-aboveNoise)
}

const (
	// A speaker may exceed Options.ForwardMax by the bytes of this many packets. The bitrate of music varies over seconds.
	speechBurst, musicBurst = 12, 150
	// oversizedFor is for how many packets a speaker is re-encoded after that, so that pauses do not cause a switch.
	oversizedFor = 500
)

// rateMeter is a leaky bucket for a speaker's bytes.
type rateMeter struct{ excess, left int }

// exceeds adds a packet, and reports whether it must be re-encoded to stay within a bitrate.
func (r *rateMeter) exceeds(in *input, bitrate int) bool {
	size, burst := bitrate/8*window/rotunda.ClockRate, speechBurst
	if in.celt && bitrate >= stereoMin {
		burst = musicBurst
	}
	if r.excess = max(0, r.excess+len(in.payload)-size); r.excess > burst*size {
		r.excess, r.left = burst*size, oversizedFor
	} else if r.left > 0 && !in.paused {
		r.left--
	}
	return r.left > 0
}
