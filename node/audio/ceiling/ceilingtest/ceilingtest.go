// Package ceilingtest makes loud audio and measures loudness, for tests of the loudness ceiling.
package ceilingtest

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"

	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
)

// Kinds is the number of different signals that Blast makes.
const Kinds = 5

// Blast returns frames of noise, a tone, bursts, stereo noise or a square wave, as kind selects, at up to full scale. rng chooses the details.
func Blast(rng *rand.Rand, kind, frames int) (name string, packets [][]byte) {
	config := opus.EncoderConfig{Application: opus.Application(rng.IntN(3)), Bitrate: 64000, Complexity: 1}
	amplitude, hertz, burst := .6+.4*rng.Float64(), 200*math.Pow(40, rng.Float64()), (2+rng.IntN(8))*opus.FrameSamples
	noise := func(int) float64 { return 2*rng.Float64() - 1 }
	tone := func(i int) float64 { return math.Sin(2 * math.Pi * hertz * float64(i) / pcm.Rate) }
	name, signal, length := "noise", noise, frames*opus.FrameSamples
	switch kind % Kinds {
	case 1:
		name, signal = fmt.Sprintf("a tone of %.0f Hz", hertz), tone
	case 2:
		name, signal = "bursts", func(i int) float64 { return noise(i) * float64(1-min(1, i/burst%4)) }
	case 3:
		name, config.Stereo, length = "stereo noise", true, 2*length
	case 4:
		name, signal = fmt.Sprintf("a square wave of %.0f Hz", hertz), func(i int) float64 { return math.Copysign(1, tone(i)) }
	}
	x := make([]float32, length)
	for i := range x {
		x[i] = float32(amplitude * signal(i))
	}
	packets, err := Encode(config, x)
	if err != nil {
		panic(err) // the configuration and the samples are valid
	}
	return fmt.Sprintf("%s (application %d)", name, config.Application), packets
}

// Encode returns the packets of audio that consists of whole frames.
func Encode(config opus.EncoderConfig, audio []float32) (packets [][]byte, err error) {
	encoder, err := opus.NewEncoder(config)
	if err != nil {
		return nil, err
	}
	size, packet := opus.FrameSamples, make([]byte, opus.PacketMax)
	if config.Stereo {
		size *= 2
	}
	for frame := range slices.Chunk(audio, size) {
		n, err := encoder.Encode(frame, packet)
		if err != nil {
			return nil, err
		}
		packets = append(packets, bytes.Clone(packet[:n]))
	}
	return packets, nil
}

// Loudest returns the highest loudness of any 400 ms of interleaved stereo at 48 kHz, in LUFS. It has the coefficients of
// ITU-R BS.1770, and shares no code with the meter that it checks.
func Loudest(stereo []float32) float64 {
	const window = 2 * pcm.Rate * 4 / 10
	stages := [2][5]float64{
		{1.53512485958697, -2.69169618940638, 1.19839281085285, -1.69065929318241, .73248077421585},
		{1, -2, 1, -1.99004745483398, .99007225036621},
	}
	var states [2][2][2]float64
	var sum, most float64
	squares := make([]float64, window)
	for i, sample := range stereo {
		x := float64(sample) + 1e-20
		for stage, c := range stages {
			z := &states[i%2][stage]
			y := c[0]*x + z[0]
			z[0], z[1], x = c[1]*x-c[3]*y+z[1], c[2]*x-c[4]*y, y
		}
		sum += x*x - squares[i%window]
		squares[i%window], most = x*x, max(most, sum)
	}
	return 10*math.Log10(most/(window/2)) - .691
}
