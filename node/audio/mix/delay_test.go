package mix_test

import (
	"slices"
	"testing"
	"time"

	"rotunda"
	"rotunda/node/audio/mix"
	"rotunda/node/audio/pcm"
)

const (
	// A cycle of a reader has two seconds of speech and a pause of 600 ms.
	cycleFrames, speechFrames = 130, 100
	transit                   = 40 * time.Millisecond
)

// reader is a speaker whose packets have their own index as payload.
type reader struct {
	ssrc            rotunda.SSRC
	phase           time.Duration
	dtx             bool
	speaks          func(index int) bool
	stallAt, stalls time.Duration
	joinsAt         time.Duration
}

func silent(int) bool { return false }

func inCycles(index int) bool { return index%cycleFrames < speechFrames }

// due returns when a frame arrives without a stall.
func (r reader) due(index int) time.Duration {
	return r.phase + rotunda.DurationOf(index*frame) + transit
}

func (r reader) arrivals(frames int) (out []arrival) {
	quiet := 0
	for i := range frames {
		f := rotunda.Frame{Seq: rotunda.Seq(len(out) + 1), Timestamp: uint32(i * frame), Level: 70, Payload: []byte{15 << 3, byte(i >> 8), byte(i), byte(r.ssrc)}}
		if quiet++; r.speaks(i) {
			f.Level, quiet = uint8(20+i%10), 0
		}
		if r.dtx && quiet > 10 { // Opus then sends one empty packet, and the background every 21 frames
			if (quiet-11)%21 == 0 {
				f.Payload = f.Payload[:1]
			} else if (quiet-11)%21 < 20 {
				continue
			}
		}
		at := r.due(i)
		if at >= r.stallAt {
			at = max(at, r.stallAt+r.stalls)
		}
		out = append(out, arrival{at: at, ssrc: r.ssrc, frame: f})
	}
	return out
}

// runReaders passes each frame of the program to out, with the time at which it leaves. A tick that is not urgent is late, as at a home.
func runReaders(frames int, readers []reader, out func(at time.Duration, f *rotunda.Frame)) {
	var all []arrival
	now := start
	m := mix.New(mix.Options{}, mix.Codecs{
		NewDecoder: func(int) (mix.Decoder, error) { return &hum{pcm.Tone{Hertz: 300, Amplitude: .1}}, nil },
		NewEncoder: func(int, int) (mix.Encoder, error) { return deaf{}, nil },
	}, rotunda.FrameWriterFunc(func(f *rotunda.Frame) { out(now.Sub(start), f) }))
	for _, r := range readers {
		if r.joinsAt == 0 {
			m.Add(r.ssrc)
		}
		all = append(all, slices.DeleteFunc(r.arrivals(frames), func(a arrival) bool { return a.at < r.joinsAt })...)
	}
	slices.SortStableFunc(all, func(a, b arrival) int { return int(a.at - b.at) })
	next := func() time.Time {
		if m.Urgent() {
			return m.Next()
		}
		return m.Next().Add(15 * time.Millisecond)
	}
	for _, a := range all {
		for next().Before(start.Add(a.at)) {
			if next().After(now) {
				now = next()
			}
			m.Tick(now)
		}
		if now = start.Add(a.at); !m.Has(a.ssrc) {
			m.Add(a.ssrc)
		}
		m.Push(now, a.ssrc, &a.frame)
	}
}

// mixerDelays returns how long after its due time each forwarded frame of the first reader's speech leaves the mixer, by index.
func mixerDelays(frames int, readers ...reader) map[int]time.Duration {
	delays := map[int]time.Duration{}
	runReaders(frames, readers, func(at time.Duration, f *rotunda.Frame) {
		if p, r := f.Payload, readers[0]; len(p) == 4 && p[3] == byte(r.ssrc) && f.Level < 50 {
			index := int(p[1])<<8 | int(p[2])
			delays[index] = at - r.due(index)
		}
	})
	return delays
}

// Music has no pause in which a delay could end. The listeners have recovered from its stall long before the second speaker joins.
func TestJoinAfterAStallDoesNotStallTheProgram(t *testing.T) {
	always := func(int) bool { return true }
	for name, speaks := range map[string]func(int) bool{"silent": silent, "speaking": always} {
		var last time.Duration
		music := reader{ssrc: 1, speaks: always, stallAt: time.Second, stalls: 2 * time.Second}
		runReaders(1000, []reader{music, {ssrc: 2, speaks: speaks, joinsAt: 10 * time.Second}}, func(at time.Duration, _ *rotunda.Frame) {
			if last > 5*time.Second && at-last > 3*rotunda.FrameDuration {
				t.Errorf("with a %s guest, the program stalls for %v at %v", name, at-last, last)
			}
			last = at
		})
	}
}

// Listeners size their jitter buffers by all packets, so those of a pause must be as punctual as speech.
func TestPausesAddNoJitter(t *testing.T) {
	for phase := time.Duration(0); phase < rotunda.FrameDuration; phase += time.Millisecond {
		first := reader{ssrc: 1, phase: phase, dtx: true, speaks: func(i int) bool { return i >= cycleFrames && inCycles(i) }}
		var before, after []time.Duration // departure minus timestamp, before and from the first word
		runReaders(3*cycleFrames, []reader{first, {ssrc: 2, dtx: true, speaks: silent}}, func(at time.Duration, f *rotunda.Frame) {
			if lag := at - rotunda.DurationOf(f.Timestamp); f.Level < 50 || len(after) > 0 {
				after = append(after, lag)
			} else {
				before = append(before, lag)
			}
		})
		if jitter := slices.Max(after) - slices.Min(after); jitter != 0 {
			t.Errorf("phase %v: speech and its pauses have a jitter of %v", phase, jitter)
		}
		if step := after[0] - slices.Min(before[1:]); step.Abs() >= rotunda.FrameDuration {
			t.Errorf("phase %v: speech is %v later than the silence before it, want less than a frame", phase, step)
		}
	}
}

// The mixer adds no delay to one microphone, and one frame to several. What a stall or an overlap adds ends in the next pause.
func TestDelayReturnsInTheNextPause(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	const cycle = cycleFrames * rotunda.FrameDuration
	for _, c := range []struct {
		name  string
		other func(index int) bool // nil: there is no other microphone
		stall time.Duration
		want  time.Duration
	}{
		{"one microphone", nil, 300 * ms, 0},
		{"silent microphone", silent, 0, 20 * ms},
		{"silent microphone and a stall", silent, 300 * ms, 20 * ms},
		{"taking the turn", func(i int) bool { return i < cycleFrames+10 }, 0, 20 * ms},
		{"short stall in an overlap", func(i int) bool { return i > cycleFrames+10 && i < cycleFrames+40 }, 60 * ms, 20 * ms},
		{"long stall in an overlap", func(i int) bool { return i > cycleFrames+10 && i < cycleFrames+40 }, 300 * ms, 20 * ms},
	} {
		t.Run(c.name, func(t *testing.T) {
			for i := range 26 {
				step, dtx := time.Duration(i/2), i%2 == 0
				first := reader{ssrc: 1, phase: step * 3 * ms / 2, dtx: dtx, stallAt: cycle + step*cycle/13, stalls: c.stall}
				first.speaks = func(i int) bool { return inCycles(i) && (i >= cycleFrames || c.other == nil || !c.other(0)) }
				readers := []reader{first}
				if c.other != nil {
					readers = append(readers, reader{ssrc: 2, phase: 9 * ms, dtx: dtx, speaks: c.other})
				}
				delays := mixerDelays(4*cycleFrames, readers...)
				from := 2 * cycleFrames
				if first.stallAt+c.stall > first.due(cycleFrames+speechFrames) { // the stall reaches into the pause
					from += cycleFrames
				}
				for index := from; index < from+speechFrames; index++ {
					if got, ok := delays[index]; !ok || got != c.want {
						t.Fatalf("DTX %v, stall at %v: frame %d is delayed by %v (forwarded: %v), want %v", dtx, first.stallAt, index, got, ok, c.want)
					}
				}
			}
		})
	}
}
