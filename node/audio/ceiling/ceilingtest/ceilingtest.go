// Package ceilingtest makes loud audio and measures loudness, for tests of the loudness ceiling.
package ceilingtest

import (
	"bytes"
	"embed"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"

	"rotunda/node/audio/loudness"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
)

// Kinds is the number of different signals that Blast makes.
const Kinds = 6

// Blast returns frames of noise, a tone, bursts, stereo noise, a square wave or overdriven speech, as kind selects, at up to full scale.
// rng chooses the details.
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
	case 5:
		words := recording(0, 25+frames)[pcm.Rate/2:]
		name, signal = "overdriven speech", func(i int) float64 { return max(-1, min(1, 200*float64(words[i%len(words)]))) }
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

// Decode returns the interleaved stereo audio of packets that have one frame each. An empty packet is a lost one.
func Decode(packets [][]byte) ([]float32, error) {
	decoder, err := opus.NewStereoDecoder()
	audio := make([]float32, 2*opus.FrameSamples*len(packets))
	for n := 0; n < len(packets) && err == nil; n++ {
		switch samples := audio[2*opus.FrameSamples*n:][:2*opus.FrameSamples]; {
		case len(packets[n]) > 0:
			_, err = decoder.Decode(packets[n], samples)
		case n+1 < len(packets) && len(packets[n+1]) > 0:
			_, err = decoder.DecodeLost(packets[n+1], samples)
		default:
			_, err = decoder.Conceal(samples)
		}
	}
	return audio, err
}

// Voices is the number of different recordings that Speech returns.
const Voices = len(recordings)

// recordings names the files in testdata, whose README has their sources.
var recordings = [...]string{"librivox", "cards", "goforward", "numbers", "something"}

//go:embed testdata/*.opus
var files embed.FS

// Speech returns whole frames of recorded mono speech with an integrated loudness on one channel, clipped at full scale. The first voice lasts 24 s.
func Speech(voice int, lufs float64) []float32 {
	x := recording(voice, 1500)
	loudness.Normalize(x, lufs)
	for i, v := range x {
		x[i] = max(-1, min(1, v))
	}
	return x
}

// recording returns at most the given number of frames of a voice.
func recording(voice, frames int) []float32 {
	b, _ := files.ReadFile("testdata/" + recordings[voice] + ".opus") // a missing file fails below
	x, err := opus.DecodeFile(bytes.NewReader(b), frames*opus.FrameSamples)
	if err != nil {
		panic(err)
	}
	return x[:len(x)-len(x)%opus.FrameSamples]
}

// Stereo returns mono audio as a player sends it to two channels.
func Stereo(mono []float32) []float32 {
	stereo := make([]float32, 0, 2*len(mono))
	for _, v := range mono {
		stereo = append(stereo, v, v)
	}
	return stereo
}

// Loudness is the highest loudness of any 400 ms and of any 3 s, in LUFS.
type Loudness struct{ Momentary, ShortTerm float64 }

// The guaranteed limits of one speaker, and of several together.
var Ceiling, Together = Loudness{-10, -14}, Loudness{-7, -11}

// Within reports whether neither value exceeds its limit.
func (l Loudness) Within(limit Loudness) bool {
	return l.Momentary <= limit.Momentary && l.ShortTerm <= limit.ShortTerm
}

func (l Loudness) String() string {
	return fmt.Sprintf("%.1f LUFS over 400 ms and %.1f over 3 s", l.Momentary, l.ShortTerm)
}

// Loudest measures interleaved stereo at 48 kHz. It has the coefficients of ITU-R BS.1770, and shares no code with the meter that it checks.
func Loudest(stereo []float32) Loudness {
	const short, long = 2 * pcm.Rate * 4 / 10, 2 * pcm.Rate * 3
	stages := [2][5]float64{
		{1.53512485958697, -2.69169618940638, 1.19839281085285, -1.69065929318241, .73248077421585},
		{1, -2, 1, -1.99004745483398, .99007225036621},
	}
	var states [2][2][2]float64
	var sum, most [2]float64
	squares := make([]float64, long)
	for i, sample := range stereo {
		x := float64(sample) + 1e-20
		for stage, c := range stages {
			z := &states[i%2][stage]
			y := c[0]*x + z[0]
			z[0], z[1], x = c[1]*x-c[3]*y+z[1], c[2]*x-c[4]*y, y
		}
		sum[0] += x*x - squares[(i+long-short)%long]
		sum[1] += x*x - squares[i%long]
		squares[i%long], most[0], most[1] = x*x, max(most[0], sum[0]), max(most[1], sum[1])
	}
	return Loudness{10*math.Log10(most[0]/(short/2)) - .691, 10*math.Log10(most[1]/(long/2)) - .691}
}
