// Package ceiling keeps a speaker's audio below -10 LUFS over 400 ms, and below -14 LUFS over 3 s.
//
// The speaker's node measures each frame with a [Meter], and sends the result with the unchanged frame. Its [Monitor] decides whether to
// notify the speaker or the host. Whatever plays the frames passes them through a [Limiter], which re-encodes only those of a speaker who
// is too loud. The limiters of one room share a [Group], which keeps their sum within 3 dB of the ceiling.
//
// Loudness is measured as in ITU-R BS.1770 on two channels, because players send mono audio to both.
package ceiling

import (
	"math"

	"rotunda"
)

// Unmeasured is the rotunda.Frame.Loudness of a frame that is subject to the ceiling and has not passed a Meter.
const Unmeasured = math.MaxUint8

// Other values of rotunda.Frame.Loudness count steps of loudnessStep above loudnessZero, in LUFS.
const loudnessZero, loudnessStep = -50, .25

// powerOf converts LUFS to a K-weighted mean square.
func powerOf(lufs float64) float64 { return math.Pow(10, (lufs+.691)/10) }

// powers maps each rotunda.Frame.Loudness to its power.
var powers = func() (all [math.MaxUint8 + 1]float64) {
	for i := range all {
		all[i] = powerOf(loudnessZero + loudnessStep*float64(i))
	}
	return all
}()

// loudnessOf converts a power to a rotunda.Frame.Loudness. NaN counts as the loudest.
func loudnessOf(power float64) uint8 {
	steps := math.Round(10 * math.Log10(power/powers[0]) / loudnessStep)
	if !(steps < Unmeasured) {
		return Unmeasured - 1
	}
	return uint8(max(1, steps))
}

// pausePower is the power below which a frame belongs to a pause.
var pausePower = powerOf(-40)

const frameSamples = rotunda.FrameTicks

// framesBetween returns the number of frames from one timestamp to another.
func framesBetween(from, to uint32) int64 { return int64(int32(to-from) / frameSamples) }
