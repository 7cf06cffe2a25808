package mix

import (
	"math"

	"rotunda/node/audio/opus/packet"
)

const (
	// steadyPackets is how many packets in a row must have about the same level to count as background noise: 2 s.
	// Speech changes its level several times a second.
	steadyPackets = 100
	// steadyWithin is how far, in dB, the level of such a packet may be from the mean.
	steadyWithin = 3
	// noiseLoudest is the loudest level, in -dBov, that can count as background noise.
	noiseLoudest = 40
	// aboveNoise is how many dB louder than its background noise a packet must be to count as a voice.
	aboveNoise = 4
	// belowNoise is how many dB quieter than the background noise a packet must be to show that the noise has stopped.
	belowNoise = 12
)

// noiseFloor detects steady background noise at a microphone, such as a fan. Without it, such a microphone would count
// as a voice all the time, and the room would always be mixed.
type noiseFloor struct {
	level uint8   // of the noise, in -dBov; 0 if there is none
	mean  float64 // level of the current run of similar packets
	run   int     // length of that run
}

// observe updates the estimate with the next packet.
func (n *noiseFloor) observe(payload []byte, level uint8) {
	info, err := packet.Parse(payload)
	// Encoders choose stereo or CELT for music, in which a quiet sustained note is not noise.
	music := err != nil || info.Stereo || info.Mode == packet.CELT
	if music || n.level != 0 && level >= n.level+belowNoise {
		*n = noiseFloor{}
		return
	}
	if level < noiseLoudest || math.Abs(float64(level)-n.mean) > steadyWithin {
		n.run = 0
	}
	n.run = min(n.run+1, steadyPackets)
	n.mean += (float64(level) - n.mean) / float64(n.run)
	if n.run == steadyPackets {
		n.level = uint8(n.mean + .5)
	}
}

// threshold returns the level, in -dBov, up to which a packet of s counts as a voice.
func (m *Mixer) threshold(s *speaker) uint8 {
	if s.noise.level == 0 {
		return m.opt.Threshold
	}
	return min(m.opt.Threshold, s.noise.level-aboveNoise)
}
