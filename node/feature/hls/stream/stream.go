// Package stream cuts a room's program into HLS segments, lists them, and estimates their audience. It is pure, and its types are
// not safe for concurrent use.
package stream

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"rotunda"
	"rotunda/internal/hlswire"
	"rotunda/node/audio/mp4"
	"rotunda/node/audio/opus/packet"
	"rotunda/node/media/egress"
	"rotunda/node/media/playout"
)

const (
	// Listed is the number of segments in a full playlist. VLC stutters with fewer. A room's first segment has this number.
	Listed = 6
	// History is how much earlier audio a Cutter needs to fill a playlist at once.
	History = (Listed+1)*hlswire.Length + time.Second
	// Kept is the number of segments that stay available. A segment must outlast its playlists by their length (RFC 8216 §6.2.2).
	Kept = 2*Listed + 2

	segmentTicks = int64(hlswire.Length / rotunda.FrameDuration * rotunda.FrameTicks)
	stepTicks    = int64(hlswire.Step / rotunda.FrameDuration * rotunda.FrameTicks)
	silentLevel  = 127
	// speechLevel is the level, in -dBov, above which a program does not stop unless packets are lost.
	speechLevel = 50
	// concealedMax is the longest gap in speech that a decoder conceals well.
	concealedMax = 3 * rotunda.FrameDuration
	// arrivalTime is how long a program takes to arrive after a node has subscribed.
	arrivalTime = 300 * time.Millisecond
)

// frame is one packet of the stream.
type frame struct {
	mp4.Sample
	level   uint8
	sources rotunda.Sources
	filler  bool // it is not from the program
	missing bool // it is filler in an outage, not in a pause
	early   bool // it precedes the first packet
}

// A Cutter divides a program into segments of equal length. Create it with NewCutter.
type Cutter struct {
	// Begins is the number of the first segment that is expected to have some of the program.
	Begins int64

	timeline *playout.Timeline
	number   int64     // of the next segment
	begins   time.Time // when the next segment's audio begins
	start    int64     // of frames, in ticks from the start of segment 0
	frames   []frame
	ticks    int64 // the duration of frames

	replays bool          // the earlier packets are being written
	started bool          // the program has arrived
	speech  bool          // the newest packet was speech
	quiet   time.Duration // the filler since the newest packet
}

// NewCutter returns a Cutter for a room of the given age. earlier has the program's speech since a time, which may be now.
// The first segment is due at once. It begins before that time, so it has filler.
func NewCutter(now time.Time, age time.Duration, since time.Time, earlier []egress.Kept) *Cutter {
	position := max(age, 0) + Listed*hlswire.Length
	from := position - min(now.Sub(since), max(age, 0))
	number := min(int64((position-playout.Lag)/hlswire.Length)-1, int64(from/hlswire.Length))
	c := &Cutter{number: number, begins: now.Add(time.Duration(number)*hlswire.Length - position), start: number * segmentTicks}
	c.Begins = int64((from + arrivalTime) / hlswire.Length)
	c.timeline = playout.New(c.begins, c.write)
	if since.Before(now) {
		c.timeline.Fill(since)
		c.replays, c.started, c.quiet = true, true, 0
		slices.SortStableFunc(earlier, func(a, b egress.Kept) int { return int(int32(a.Timestamp - b.Timestamp)) })
		for _, k := range earlier {
			c.timeline.Replay(k)
		}
		c.timeline.Fill(now)
		c.replays = false
	}
	return c
}

// Push adds a packet of the program.
func (c *Cutter) Push(now time.Time, p *egress.Packet) { c.timeline.Push(now, p) }

func (c *Cutter) write(payload []byte, ticks int, from *egress.Packet) {
	f := frame{Payload: bytes.Clone(payload), Ticks: ticks}
	switch {
	case from != nil:
		f.level, f.sources = from.Level, from.Sources
		c.started, c.quiet, c.speech = true, 0, !c.replays && from.Level < speechLevel && !packet.IsDTX(payload)
	case !c.replays: // a rewind buffer has no packets of silence
		c.quiet += rotunda.DurationOf(int64(ticks))
		f.filler, f.early = true, !c.started
	}
	c.frames, c.ticks = append(c.frames, f), c.ticks+int64(ticks)
	if f.early || c.quiet > egress.QuietMax || c.speech && c.quiet > concealedMax {
		for i := len(c.frames) - 1; i >= 0 && c.frames[i].filler && !c.frames[i].missing; i-- {
			c.frames[i].missing = true
		}
	}
}

// Due returns when the next segment is complete.
func (c *Cutter) Due() time.Time { return c.begins.Add(hlswire.Length + playout.Lag) }

// Position returns the position of the live audio, given the number of the newest segment and the time until the next is due.
func Position(newest int64, untilDue time.Duration) time.Duration {
	return time.Duration(newest+2)*hlswire.Length + playout.Lag - untilDue
}

// Cut removes the next segment's audio. ok is false if it is not due, or if it waits for a reordered packet.
func (c *Cutter) Cut(now time.Time) (a Audio, ok bool) {
	end := (c.number + 1) * segmentTicks
	if c.timeline.Fill(now); now.Before(c.Due()) || c.start+c.ticks < end {
		return Audio{}, false
	}
	a, n := Audio{Number: c.number, Begins: c.begins, start: c.start}, 0
	for ; c.start < end; n++ {
		c.start, c.ticks = c.start+int64(c.frames[n].Ticks), c.ticks-int64(c.frames[n].Ticks)
	}
	a.frames, c.frames = c.frames[:n:n], c.frames[n:]
	c.number, c.begins = c.number+1, c.begins.Add(hlswire.Length)
	return a, true
}

// Audio is the audio of one segment.
type Audio struct {
	Number int64
	Begins time.Time
	start  int64
	frames []frame
}

// Silent returns a segment of digital silence.
func Silent(number int64) Audio {
	silence := frame{Payload: playout.Silence, Ticks: rotunda.FrameTicks}
	return Audio{Number: number, start: number * segmentTicks, frames: slices.Repeat([]frame{silence}, int(segmentTicks/rotunda.FrameTicks))}
}

// Withdraw replaces the frames that contain a speaker with silence.
func (a Audio) Withdraw(speaker rotunda.SSRC) {
	for i, f := range a.frames {
		for s := range f.sources.Len() {
			if f.sources.At(s) == speaker {
				a.frames[i] = frame{Payload: playout.Silence, Ticks: f.Ticks}
			}
		}
	}
}

// Missing returns the duration of the filler that replaces the program. early reports whether some of it precedes the program's arrival.
func (a Audio) Missing() (d time.Duration, early bool) {
	for _, f := range a.frames {
		if f.missing {
			d, early = d+rotunda.DurationOf(int64(f.Ticks)), early || f.early
		}
	}
	return d, early
}

// Speech returns the value of hlswire.State.Speech.
func (a Audio) Speech() map[rotunda.SSRC][]int {
	const steps = int(segmentTicks / stepTicks)
	speech, at := map[rotunda.SSRC][]int{}, int64(0)
	for _, f := range a.frames {
		for s := range f.sources.Len() {
			speaker, step := f.sources.At(s), min(int(at/stepTicks), steps-1)
			if speech[speaker] == nil {
				speech[speaker] = slices.Repeat([]int{silentLevel}, steps)
			}
			speech[speaker][step] = min(speech[speaker][step], int(f.level), silentLevel-1)
		}
		at += int64(f.Ticks)
	}
	return speech
}

// Fragment returns the audio as an MP4 fragment.
func (a Audio) Fragment() []byte {
	samples := make([]mp4.Sample, len(a.frames))
	for i, f := range a.frames {
		samples[i] = f.Sample
	}
	return mp4.Fragment(uint32(a.Number+1), a.start, samples)
}

// Playlist returns the media playlist that ends with the segment newest, and has none before begins. It names no writer.
func Playlist(begins, newest int64, final bool) []byte {
	first, seconds := max(newest-Listed+1, min(begins, newest), 0), int(hlswire.Length.Seconds())
	b := fmt.Appendf(nil, "#EXTM3U\n#EXT-X-VERSION:7\n#EXT-X-TARGETDURATION:%d\n#EXT-X-MEDIA-SEQUENCE:%d\n#EXT-X-MAP:URI=\"init.mp4\"\n", seconds, first)
	for n := first; n <= newest; n++ {
		b = fmt.Appendf(b, "#EXTINF:%d.000,\n%d.mp4\n", seconds, n)
	}
	if final {
		b = append(b, "#EXT-X-ENDLIST\n"...)
	}
	return b
}
