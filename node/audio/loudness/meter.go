package loudness

const (
	meterFrames  = 4 * framesPerSecond // a Meter remembers this many frames
	relativeGate = 0.1                 // frames more than 10 dB below the mean do not count, as in BS.1770
)

// Meter measures the loudness of the last 4 s of audio that it was given. Unlike a [Tracker], it does not detect speech,
// so it also measures music. Callers leave out pauses.
type Meter struct {
	weighting Weighting
	powers    [meterFrames]float32 // a ring
	frames    int                  // number of calls of Add
}

// NewMeter returns a Meter for mono audio at 48 kHz.
func NewMeter() *Meter { return new(Meter) }

// Add measures the next 20 ms of audio. The samples must be finite.
func (m *Meter) Add(frame []float32) {
	m.powers[m.frames%meterFrames] = float32(m.weighting.Power(frame, 1))
	m.frames++
}

// Power returns the gated, K-weighted mean square. It returns 0 if m is nil or has measured nothing.
func (m *Meter) Power() float64 {
	if m == nil {
		return 0
	}
	return meanAbove(m.powers[:], relativeGate*meanAbove(m.powers[:], 0))
}

func meanAbove(powers []float32, gate float64) float64 {
	sum, n := 0.0, 0
	for _, p := range powers {
		if float64(p) > gate {
			sum, n = sum+float64(p), n+1
		}
	}
	return sum / float64(max(n, 1))
}
