package pcm

const (
	// Audio is on one side if the channels' powers differ by more than sideRatio (15 dB), and on both if they differ by less than bothRatio (9 dB).
	sideRatio, bothRatio = 32, 8
	// Channels whose difference is cancelRatio (20 dB) stronger than their sum count as inverted at once. Wide stereo can be
	// briefly out of phase, so a weaker cancellation, down to mixdownInvertRatio, must last for invertedHold samples.
	cancelRatio, invertedHold = 100, Rate / 2
	// balancePowerMin is the power of the quietest audio that counts, -50 dBov. Noise is often on both channels.
	balancePowerMin = 1e-5
	// balanceHold is how many samples of the other kind change the result: one second.
	balanceHold = Rate
)

// Balance detects two wiring faults in a stereo stream: audio on one side at a time, as from a microphone on one input of an audio
// interface, and an inverted channel, which cancels the other in mono. The first audible samples decide, and later ones change
// the result only slowly. The zero value is ready to use.
type Balance struct{ oneSided, inverted debounced }

// Add adds interleaved stereo samples, and reports the stream's faults.
func (b *Balance) Add(stereo []float32) (oneSided, inverted bool) {
	var left, right, product float32
	n := len(stereo) / 2
	for i := range n {
		l, r := stereo[2*i], stereo[2*i+1]
		left, right, product = left+l*l, right+r*r, product+l*r
	}
	if louder, quieter := max(left, right), min(left, right); louder > balancePowerMin*float32(n) {
		b.oneSided.add(n, 0, louder > sideRatio*quieter, louder < bothRatio*quieter)
		sum, difference, hold := left+right+2*product, left+right-2*product, invertedHold
		if b.inverted.on || difference > cancelRatio*sum {
			hold = 0
		}
		b.inverted.add(n, hold, difference > mixdownInvertRatio*sum, difference < 2*sum)
	}
	return b.oneSided.on, b.inverted.on
}

// debounced is a flag that changes when more samples contradict it than have confirmed it.
type debounced struct {
	on      bool
	heard   int // confirming samples so far, up to balanceHold
	against int // samples that contradict the flag, less those that confirm it
}

// add adds n samples, which may be evidence for on or for off. A change needs more than hold samples.
func (d *debounced) add(n, hold int, on, off bool) {
	if d.on && off || !d.on && on {
		d.against += n
	} else {
		d.against, d.heard = max(0, d.against-n), min(d.heard+n, balanceHold)
	}
	if d.against > max(d.heard, hold) {
		d.on, d.against = !d.on, 0
	}
}
