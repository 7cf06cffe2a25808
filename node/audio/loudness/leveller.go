package loudness

import (
	"math"

	"rotunda/node/audio/pcm"
)

// FrameSamples is the length of the frames that a Leveller processes: 20 ms at 48 kHz.
const FrameSamples = pcm.Rate / framesPerSecond

// Lookahead is the number of frames by which a Leveller delays its input. It lets the consonant at the start of a word
// be amplified together with the vowel that identifies the word as speech.
const Lookahead = 8

const (
	ceiling     = 0.79 // peak amplitude, -2 dBFS; leaves room for the overshoot of a lossy codec
	hangover    = 10   // frames after speech that may still hold the word's last consonant
	noiseMargin = 6    // dB; a frame that exceeds the noise floor by less is noise, even next to speech
	release     = 3    // dB per frame by which amplification fades after a word
)

// Leveller brings speech to [Target]. It amplifies only words: in a pause, the gain returns to 0 dB within 0.4 s, and it is
// restored for the next word. Attenuation also applies to pauses. No output sample exceeds -2 dBFS.
type Leveller struct {
	tracker     *Tracker
	delayed     [Lookahead + 1]delayedFrame // a ring
	oldest      int                         // index in delayed
	sinceSpeech int                         // frames since the input last had speech
	gain        float64                     // dB at the end of the last output frame, before limiting
	factor      float64                     // the factor at the end of the last output frame, after limiting
}

type delayedFrame struct {
	samples [FrameSamples]float32
	peak    float64
	audible bool // it is louder than the noise
}

// NewLeveller returns a Leveller for mono audio at 48 kHz.
func NewLeveller() *Leveller {
	return &Leveller{tracker: NewTracker(pcm.Rate), sinceSpeech: Lookahead + hangover, factor: 1}
}

// Process replaces a frame with the levelled frame from [Lookahead] calls earlier. The first calls return silence.
// Samples that are not finite count as silence.
func (l *Leveller) Process(frame *[FrameSamples]float32) {
	in := &l.delayed[l.oldest]
	in.peak = 0
	for i, x := range frame {
		size := math.Abs(float64(x))
		if !(size <= math.MaxFloat32) {
			x, size = 0, 0
		}
		in.samples[i], in.peak = x, max(in.peak, size)
	}
	a := l.tracker.Add(in.samples[:])
	in.audible = a.AboveFloor > noiseMargin
	if l.sinceSpeech++; a.Speech {
		l.sinceSpeech = 0
	}

	l.oldest = (l.oldest + 1) % len(l.delayed)
	out, next := &l.delayed[l.oldest], &l.delayed[(l.oldest+1)%len(l.delayed)]
	if l.sinceSpeech < Lookahead+hangover && (out.audible || next.audible) {
		l.gain = a.Gain
	} else {
		l.gain = min(a.Gain, max(0, l.gain-release))
	}
	// The factor is interpolated between frame boundaries. Each boundary respects the peaks on both of its sides, so no
	// sample in between exceeds the ceiling.
	from := l.factor
	l.factor = min(math.Pow(10, l.gain/20), ceiling/max(out.peak, next.peak))
	for i, x := range out.samples {
		at := float64(i+1) / FrameSamples
		frame[i] = float32(float64(x) * (from*(1-at) + l.factor*at))
	}
}
