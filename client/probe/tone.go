package probe

import (
	"bytes"
	"slices"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
)

// The tone is a repeating scale of steps, each with its own frequency. A listener can therefore tell from the decoded
// audio alone when the speaker sent it. The delay is measured on one clock, and is unambiguous up to the scale's
// length of five seconds.
const (
	steps         = 25
	framesPerStep = 10
	amplitude     = 0.25
	// stepsWanted is how many consecutive steps (one second) a listener must hear, each with at least half its frames.
	stepsWanted = 5
)

// hertz returns a step's frequency. Each frame holds a whole number of periods, so the scale loops without a click.
func hertz(step int) float64 { return 400 + 100*float64(step) }

// encodeScale returns the Opus packets of one pass through the scale.
func encodeScale() (packets [][]byte, err error) {
	encoder, err := opus.NewEncoder(opus.EncoderConfig{Application: opus.Music})
	if err != nil {
		return nil, err
	}
	tone, samples, packet := pcm.Tone{Amplitude: amplitude}, make([]float32, opus.FrameSamples), make([]byte, opus.PacketMax)
	for i := range steps * framesPerStep {
		tone.Hertz = hertz(i / framesPerStep)
		tone.Fill(samples)
		n, err := encoder.Encode(samples, packet)
		if err != nil {
			return nil, err
		}
		packets = append(packets, bytes.Clone(packet[:n]))
	}
	return packets, nil
}

// stepOf returns the step that dominates a frame of samples, or -1 if the frame is silence or some other sound.
func stepOf(frame []float32) int {
	best, strongest := -1, amplitude/8
	for step := range steps {
		if a := pcm.ToneAmplitude(frame, hertz(step)); a > strongest {
			best, strongest = step, a
		}
	}
	if strongest*strongest/2 < pcm.Power(frame)/2 { // the sine has less than half of the frame's power
		return -1
	}
	return best
}

// sendTimes records when the speaker last began each step. It is safe for concurrent use.
type sendTimes [steps]atomic.Pointer[time.Time]

// detector recognizes the scale in the packets of one listener.
type detector struct {
	sent    *sendTimes
	decoder *opus.Decoder
	samples [opus.SamplesMax]float32

	step, frames int             // the current step, and how many of its frames were heard
	delay        time.Duration   // of the current step's first frame
	delays       []time.Duration // of the consecutive steps that were heard before the current one
}

func newDetector(sent *sendTimes) (*detector, error) {
	decoder, err := opus.NewDecoder()
	return &detector{sent: sent, decoder: decoder, step: -1}, err
}

// receive processes a packet. Once the tone has been heard for long enough, it returns the median delay and true.
func (d *detector) receive(payload []byte, arrival time.Time) (delay time.Duration, heard bool) {
	n, err := d.decoder.Decode(payload, d.samples[:])
	if err != nil {
		return 0, false
	}
	for i := 0; i+opus.FrameSamples <= n; i += opus.FrameSamples {
		d.frame(stepOf(d.samples[i:i+opus.FrameSamples]), arrival)
	}
	if len(d.delays) < stepsWanted {
		return 0, false
	}
	return slices.Sorted(slices.Values(d.delays))[len(d.delays)/2], true
}

func (d *detector) frame(step int, arrival time.Time) {
	if step < 0 || (step+1)%steps == d.step { // not the tone, or a late frame of the previous step
		return
	}
	if step == d.step {
		d.frames++
		return
	}
	if step == (d.step+1)%steps && d.frames >= framesPerStep/2 {
		d.delays = append(d.delays, d.delay)
	} else {
		d.delays = d.delays[:0]
	}
	d.step, d.frames = -1, 0
	if sent := d.sent[step].Load(); sent != nil {
		d.step, d.frames, d.delay = step, 1, max(0, arrival.Sub(*sent))
	}
}

// toneLevel is the tone's audio level in -dBov (RFC 6464).
var toneLevel = pcm.LevelOf(amplitude * amplitude / 2)

// frameAt returns the number of the frame that is due when the tone has played for d.
func frameAt(d time.Duration) int64 { return int64(d / rotunda.FrameDuration) }
