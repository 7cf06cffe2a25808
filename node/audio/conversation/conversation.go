// Package conversation builds the microphone signals of a small stage, for load tests and for tests of the mixer.
//
// The floor passes to the next speaker at fixed intervals, with 300 ms of overlap, and each of the others interjects. The package is pure.
package conversation

import (
	"math"
	"slices"

	"rotunda/node/audio/pcm"
)

// Durations, in samples.
const (
	overlap = 3 * pcm.Rate / 10
	fade    = pcm.Rate / 100
)

// pace holds the durations of a scene, in samples.
type pace struct{ turn, interjection, interjectEvery, firstInterjection int }

var (
	calm = pace{8 * pcm.Rate, pcm.Rate / 2, 12 * pcm.Rate, 2 * pcm.Rate}
	// With three speakers who read LibriVox recordings, pauses included, two are audible at once 12 % of the time.
	lively = pace{4 * pcm.Rate, pcm.Rate / 4, 6 * pcm.Rate, 3 * pcm.Rate / 2}
)

// Levels, in -dBov.
const (
	// quietRoom is the background of a microphone behind a browser's noise suppression.
	quietRoom = 75
	// NoisyRoom is the background of a microphone next to a fan.
	NoisyRoom = 45
)

// SpeakersMax is the largest stage that Tracks builds.
const SpeakersMax = 8

// Scene describes who talks.
type Scene struct {
	Speakers  int  // 1 to SpeakersMax
	Monologue bool // the first speaker talks all the time, and the others are silent
	Lively    bool // turns and interjections are half as long and twice as frequent
	Noise     bool // the last microphone has steady background noise at NoisyRoom
}

// Tracks returns one signal per speaker, at 48 kHz. The signals have the same length and can be played in a loop.
// The speakers read from speech, which must not be empty and is repeated as needed.
func (s Scene) Tracks(speech []float32) [][]float32 {
	p := calm
	if s.Lively {
		p = lively
	}
	length := s.Speakers * calm.turn
	for length%calm.interjectEvery != 0 {
		length += s.Speakers * calm.turn
	}
	tracks := make([][]float32, s.Speakers)
	for i := range tracks {
		level := quietRoom
		if s.Noise && i == s.Speakers-1 {
			level = NoisyRoom
		}
		tracks[i] = noise(length, level, uint64(i))
	}
	if s.Monologue || s.Speakers == 1 {
		say(tracks[0], 0, length, speech, 0)
		return tracks
	}
	for at := 0; at < length; at += p.turn {
		say(tracks[at/p.turn%s.Speakers], at, p.turn+overlap, speech, at)
	}
	words := loudest(speech, p.interjection)
	for i, track := range tracks {
		for at := i*p.interjectEvery/s.Speakers + p.firstInterjection; at < length; at += p.interjectEvery {
			if at/p.turn%s.Speakers != i {
				say(track, at, p.interjection, speech, words)
			}
		}
	}
	return tracks
}

// say adds n samples of speech, starting at from, to track at position at. Both signals wrap around.
func say(track []float32, at, n int, speech []float32, from int) {
	for i := range n {
		gain := float32(min(i, n-1-i, fade)) / fade
		track[(at+i)%len(track)] += gain * speech[(from+i)%len(speech)]
	}
}

// loudest returns where the loudest part of speech with an interjection's length starts, so that an interjection is never a pause.
func loudest(speech []float32, interjection int) int {
	var powers []float64
	for part := range slices.Chunk(speech, interjection) {
		powers = append(powers, pcm.Power(part)*float64(len(part)))
	}
	return slices.Index(powers, slices.Max(powers)) * interjection
}

// noise returns n samples of low-pass noise at a level in -dBov. The same seed gives the same samples.
func noise(n, level int, seed uint64) []float32 {
	x := make([]float32, n)
	last := float32(0)
	for i := range x {
		seed = seed*6364136223846793005 + 1442695040888963407
		last = .9*last + float32(seed>>40)/(1<<24) - .5
		x[i] = last
	}
	gain := float32(math.Pow(10, -float64(level)/20) / math.Sqrt(pcm.Power(x)))
	for i := range x {
		x[i] *= gain
	}
	return x
}
