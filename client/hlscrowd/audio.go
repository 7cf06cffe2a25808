package hlscrowd

import (
	"slices"
	"time"

	"rotunda"
	"rotunda/internal/hlswire"
	"rotunda/node/audio/mp4"
	"rotunda/node/audio/opus"
)

const (
	// A step with a speaker louder than speechLevel, in -dBov, must have a sample above silentPeak, which is -70 dBov.
	speechLevel, silentPeak = 40, 0.0003
	// packetMax is how much shorter than hlswire.Length a complete segment may be, because packets are not split.
	packetMax = 120 * time.Millisecond
)

// A Decoder decodes consecutive segments as one stream. The zero value is ready to use. It is not safe for concurrent use.
type Decoder struct {
	opus interface {
		Decode(packet []byte, pcm []float32) (int, error)
	}
}

// Decode returns the audio of a segment, in mono.
func (d *Decoder) Decode(segment []byte) (audio []float32, err error) {
	if d.opus == nil {
		decoder, err := opus.Codecs().NewDecoder(1)
		if err != nil {
			return nil, err
		}
		d.opus = decoder
	}
	_, fragment, err := hlswire.Split(segment)
	if err != nil {
		return nil, err
	}
	samples, err := mp4.Samples(fragment)
	if err != nil {
		return nil, err
	}
	var pcm [opus.SamplesMax]float32
	for _, s := range samples {
		n, err := d.opus.Decode(s.Payload, pcm[:])
		if err != nil {
			return nil, err
		}
		audio = append(audio, pcm[:n]...)
	}
	return audio, nil
}

// missingIn returns how much of a segment is silence that the source did not have. Only the writer can tell a pause from an outage, so this
// is the filler that it has declared, and the declared speech that the decoded audio lacks. A segment without a state is all filler.
func missingIn(audio []float32, state *hlswire.State) time.Duration {
	if state == nil {
		return hlswire.Length
	}
	missing, step := time.Duration(state.Missing)*time.Millisecond, int(rotunda.TicksIn(hlswire.Step))
	if short := hlswire.Length - rotunda.DurationOf(int64(len(audio))); short > packetMax {
		missing += short
	}
	for i := 0; (i+1)*step <= len(audio); i++ {
		speech := false
		for _, levels := range state.Speech {
			speech = speech || i < len(levels) && levels[i] < speechLevel
		}
		// A packet that begins in this step may be audible only in the next.
		if speech && !slices.ContainsFunc(audio[i*step:min((i+2)*step, len(audio))], func(x float32) bool { return max(x, -x) > silentPeak }) {
			missing += hlswire.Step
		}
	}
	return min(missing, hlswire.Length)
}
