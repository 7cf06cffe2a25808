package recognize

import (
	"slices"

	"rotunda/node/audio/pcm"
)

// toneFrames is the least length of a steady tone. A shorter steady sound may be a word.
const toneFrames = 40

// steadyTone reports whether nearly all of an utterance's loud frames form one run of constant power and frequency. Speech changes
// both several times a second, even on top of a tone.
func steadyTone(samples []float32) bool {
	var powers []float64
	var crossings []int
	peak := 0.0
	for frame := range slices.Chunk(samples, frameSamples) {
		n := 0
		for i := 1; i < len(frame); i++ {
			if frame[i-1] < 0 != (frame[i] < 0) {
				n++
			}
		}
		power := pcm.Power(frame)
		powers, crossings, peak = append(powers, power), append(crossings, n), max(peak, power)
	}
	loud, run, longest := 0, 0, 0
	for i, power := range powers {
		if power <= peak/1000 { // 30 dB below the peak
			run = 0
			continue
		}
		const ratio = 1.26 // 1 dB
		if i == 0 || power > ratio*powers[i-1] || powers[i-1] > ratio*power || max(crossings[i]-crossings[i-1], crossings[i-1]-crossings[i]) > 2 {
			run = 0
		}
		loud, run = loud+1, run+1
		longest = max(longest, run)
	}
	const edgeFrames = 6 // the tone's start and end, and a codec's response to them
	return longest >= toneFrames && loud-longest <= edgeFrames
}
