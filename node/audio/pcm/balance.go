package pcm

const (
	// Audio is on one side if the channels' powers differ by more than sideRatio (15 dB), and on both if they differ by less than bothRatio (9 dB).
	sideRatio, bothRatio = 32, 8
	// balancePowerMin is the power of the quietest audio that counts, -50 dBov. Noise is often on both channels.
	balancePowerMin = 1e-5
	// balanceHold is how many samples of the other kind change the result: one second.
	balanceHold = Rate
)

// Balance detects a stereo stream that has audio on one side at a time, such as a microphone on one input of an audio interface.
// The first audible samples decide, and later ones change the result only slowly. The zero value is ready to use.
type Balance struct {
	oneSided bool
	heard    int // audible samples so far, up to balanceHold
	against  int // samples that contradict oneSided, less those that confirm it
}

// OneSided adds interleaved stereo samples, and reports whether the stream is one-sided.
func (b *Balance) OneSided(stereo []float32) bool {
	var left, right float32
	n := len(stereo) / 2
	for i := range n {
		left, right = left+stereo[2*i]*stereo[2*i], right+stereo[2*i+1]*stereo[2*i+1]
	}
	louder, quieter := max(left, right), min(left, right)
	if louder <= balancePowerMin*float32(n) {
		return b.oneSided
	}
	if b.oneSided && louder < bothRatio*quieter || !b.oneSided && louder > sideRatio*quieter {
		b.against += n
	} else {
		b.against, b.heard = max(0, b.against-n), min(b.heard+n, balanceHold)
	}
	if b.against > b.heard {
		b.oneSided, b.against = !b.oneSided, 0
	}
	return b.oneSided
}
