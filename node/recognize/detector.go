package recognize

import (
	"slices"
	"time"

	"rotunda/node/audio/loudness"
)

// Lengths in frames of 20 ms.
const (
	leadFrames       = 25  // audio before the first voiced frame that belongs to the utterance
	pauseFrames      = 35  // a pause of this length ends an utterance
	longFrames       = 350 // after this length, a short pause ends an utterance too
	shortPauseFrames = 12
	utteranceFrames  = 750 // an utterance is cut at this length
)

// detector divides one speaker's audio into utterances and discards the audio between them.
type detector struct {
	tracker *loudness.Tracker
	next    time.Time // expected time of the next sample
	partial []float32 // an incomplete frame
	lead    []Chunk   // the latest frames, while there is no utterance
	length  int       // frames in the current utterance; 0 if there is none
	pause   int       // frames since the last speech
}

func newDetector() *detector { return &detector{tracker: loudness.NewTracker(Rate)} }

// add analyses audio that starts at the given time, and returns the chunks to recognize.
func (d *detector) add(at time.Time, samples []float32) (chunks []Chunk) {
	if at.Sub(d.next).Abs() > pauseFrames*frameDuration {
		chunks = d.flush()
	}
	d.next = at.Add(duration(len(samples)))
	at = at.Add(-duration(len(d.partial)))
	d.partial = append(d.partial, samples...)
	rest := d.partial
	for ; len(rest) >= frameSamples; rest, at = rest[frameSamples:], at.Add(frameDuration) {
		chunks = d.addFrame(chunks, Chunk{Samples: slices.Clone(rest[:frameSamples]), At: at})
	}
	d.partial = d.partial[:copy(d.partial, rest)]
	return chunks
}

func (d *detector) addFrame(chunks []Chunk, c Chunk) []Chunk {
	c.Speech = d.tracker.Add(c.Samples).Speech
	if d.length == 0 {
		if !c.Speech {
			if d.lead = append(d.lead, c); len(d.lead) > leadFrames {
				d.lead = slices.Delete(d.lead, 0, 1)
			}
			return chunks
		}
		chunks, d.length, d.lead = append(chunks, d.lead...), len(d.lead), nil
	}
	d.length++
	if d.pause++; c.Speech {
		d.pause = 0
	}
	c.Last = d.pause >= pauseFrames || d.length >= longFrames && d.pause >= shortPauseFrames || d.length >= utteranceFrames
	if c.Last {
		d.length = 0
	}
	return append(chunks, c)
}

// flush ends the current utterance, if there is one, because the audio has stopped.
func (d *detector) flush() (chunks []Chunk) {
	if d.length > 0 {
		chunks = []Chunk{{At: d.next, Last: true}}
	}
	d.length, d.lead, d.partial = 0, nil, d.partial[:0]
	return chunks
}
