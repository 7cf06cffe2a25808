package source

import (
	"cmp"
	"errors"
	"io"
	"math"
	"time"

	"rotunda"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
)

const (
	// voiceLevel is the audio level, in -dBov, of the quietest packet that counts as voice (RFC 6464 §3, flag V).
	voiceLevel = 50
	// dtxMax is the size of the largest packet that stands for silence (RFC 6716 §2.1.9).
	dtxMax = 2
	// toneAmplitude makes a tone as loud as somebody talking, -9 dBov.
	toneAmplitude = 0.5
)

// utterance is one packet to send.
type utterance struct {
	payload  []byte // empty: silence, which is not sent; valid until the next call
	duration time.Duration
	level    uint8 // -dBov, 0 (loudest) to 127 (RFC 6464 §3)
}

// Sound is something to say. next returns io.EOF at its end.
type Sound interface {
	next() (utterance, error)
}

// ErrTone says that a tone is too low or too high.
var ErrTone = errors.New("a tone has 20 to 20000 Hz")

// newTone returns an endless sine wave.
func newTone(hertz float64) (Sound, error) {
	if !(hertz >= 20 && hertz <= 20000) { // NaN is refused too
		return nil, ErrTone
	}
	tone := pcm.Tone{Hertz: hertz, Amplitude: toneAmplitude}
	return newEncoded(opus.EncoderConfig{Application: opus.Music}, func(out []float32) (int, error) {
		tone.Fill(out)
		return len(out), nil
	})
}

// newEncoded encodes the samples of fill. Fill returns fewer than it is asked for only at the end.
func newEncoded(c opus.EncoderConfig, fill func(out []float32) (int, error)) (*encoded, error) {
	encoder, err := opus.NewEncoder(c)
	if err != nil {
		return nil, err
	}
	size := opus.FrameSamples
	if c.Stereo {
		size *= 2
	}
	return &encoded{fill: fill, encoder: encoder, samples: make([]float32, size)}, nil
}

// encoded encodes samples while they are said. It sends every packet: what an encoder takes for silence may be the end of a note.
type encoded struct {
	fill    func(out []float32) (int, error)
	encoder *opus.Encoder
	samples []float32
	packet  [opus.PacketMax]byte
}

func (v *encoded) next() (utterance, error) {
	n, err := v.fill(v.samples)
	if err != nil {
		return utterance{}, err
	}
	if n == 0 {
		return utterance{}, io.EOF
	}
	clear(v.samples[n:])
	size, err := v.encoder.Encode(v.samples, v.packet[:])
	if err != nil {
		return utterance{}, err
	}
	return utterance{payload: v.packet[:size], duration: rotunda.FrameDuration, level: pcm.Level(v.samples)}, nil
}

// framed puts silence before and after a sound. The first gives the mesh time to open its gates, the second lets listeners hear the
// sound's end.
type framed struct {
	Sound
	before, after time.Duration
	hush          Sound // silence, encoded when it is needed
	ended         bool
	left          time.Duration // that the sound may still last
}

// newFramed says at most length of s; 0 means all of it.
func newFramed(s Sound, before, length, after time.Duration) (*framed, error) {
	length = cmp.Or(length, math.MaxInt64)
	hush, err := newEncoded(opus.EncoderConfig{Application: opus.Music}, func(out []float32) (int, error) { clear(out); return len(out), nil })
	return &framed{Sound: s, before: before, after: after, hush: hush, left: length}, err
}

func (f *framed) next() (utterance, error) {
	if f.before > 0 {
		f.before -= rotunda.FrameDuration
		return f.hush.next()
	}
	if !f.ended && f.left > 0 {
		u, err := f.Sound.next()
		if !errors.Is(err, io.EOF) {
			f.left -= u.duration
			return u, err
		}
	}
	f.ended = true
	if f.after > 0 {
		f.after -= rotunda.FrameDuration
		return f.hush.next()
	}
	return utterance{}, io.EOF
}
