package mix

import (
	"rotunda"
	"rotunda/node/audio/opus/packet"
	"rotunda/node/audio/pcm"
)

// Detector tells one microphone's voice from its silence and its steady noise. The zero value is ready for use.
type Detector struct {
	afterEmpty bool
	level      uint8 // of the last packet that was not empty
	noise      noiseFloor
	listed     int // for how many more frames Speaking reports true
}

// Speaking adds the microphone's next frame, and reports whether a mixer would list its speaker as a source: the frame has a
// voice or closely follows one, and is not part of DTX.
func (d *Detector) Speaking(f *rotunda.Frame) bool {
	info, err := packet.Parse(f.Payload)
	if err != nil {
		return false
	}
	switch in := d.classify(f, info); {
	case in.voice:
		d.listed = listedFor
	case in.paused:
		d.listed = 0
	case d.listed > 0:
		d.listed--
	}
	return d.listed > 0
}

// classify adds a frame, and returns what its header and level say.
func (d *Detector) classify(f *rotunda.Frame, info packet.Info) input {
	level := min(f.Level, pcm.Silence)
	in := input{seq: f.Seq, origin: f.Origin, level: level, measured: f.Loudness, stereo: info.Stereo, celt: info.Mode == packet.CELT, payload: f.Payload}
	// DTX updates its comfort noise with single packets. One that is much louder than the previous one is the start of a word.
	in.paused = info.Empty || d.afterEmpty && level > noiseLevel && (level > voiceLevel || level+belowNoise > d.level)
	if d.afterEmpty = info.Empty; !info.Empty {
		d.level = level
	}
	in.voice = d.noise.above(&in) && !in.paused
	return in
}
