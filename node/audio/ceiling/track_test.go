package ceiling_test

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"rotunda"
	"rotunda/node/audio/ceiling"
	"rotunda/node/audio/ceiling/ceilingtest"
	"rotunda/node/audio/mix"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/media/egress"
)

// A track on stage carries a loud frame, and then the start of a blast from another speaker or from the same speaker's next session.
func TestTrackThatChangesSpeakers(t *testing.T) {
	const pause = 25
	for seed := range uint64(4 * ceilingtest.Kinds * ceilingtest.Kinds) {
		rng := rand.New(rand.NewPCG(seed, 3))
		before, holder := ceilingtest.Blast(rng, int(seed), 1)
		after, blast := ceilingtest.Blast(rng, int(seed/ceilingtest.Kinds), 25)
		var group ceiling.Group
		var played [][]byte
		slots := egress.NewSlots(1, 0, 0)
		send := func(ssrc rotunda.SSRC, epoch rotunda.Epoch, f *rotunda.Frame) {
			if _, p, drop := slots.Frame(start, ssrc, epoch, f); drop == egress.None {
				played = append(played, bytes.Clone(p.Payload))
			}
		}
		send(1, 1, group.NewLimiter(1, "").Limit(start, measured(holder)[0]))
		next := rotunda.SSRC(1 + rng.IntN(2))
		if next != 1 {
			slots.Remove(1)
		}
		limiter := group.NewLimiter(next, "")
		for n, f := range measured(slices.Concat(slices.Repeat([][]byte{opus.Silence()}, pause), blast)) {
			if f = limiter.Limit(start, f); n >= pause {
				send(next, 2, f)
			}
		}
		if len(played) != 1+len(blast) {
			t.Fatalf("seed %d: the track has %d packets, want %d", seed, len(played), 1+len(blast))
		}
		if got := ceilingtest.Loudest(decode(played)[2*opus.FrameSamples:]); !got.Within(ceilingtest.Ceiling) {
			t.Errorf("seed %d, %s after %s: %v", seed, after, before, got)
		}
	}
}

// program collects a mixer's packets.
type program [][]byte

func (p *program) WriteFrame(f *rotunda.Frame) { *p = append(*p, bytes.Clone(f.Payload)) }

// mixed returns the program of some streams with true levels. A speaker is muted when their stream ends.
func mixed(streams ...[][]byte) (out program) {
	var group ceiling.Group
	mixer := mix.New(mix.Options{}, opus.Codecs(), &out)
	var steps []func(n int, now time.Time)
	for i, packets := range streams {
		ssrc, frames, audio := rotunda.SSRC(i), measured(packets), decode(packets)
		limiter := group.NewLimiter(ssrc, "")
		mixer.Add(ssrc)
		steps = append(steps, func(n int, now time.Time) {
			if n >= len(frames) {
				mixer.Remove(ssrc)
				return
			}
			frames[n].Origin, frames[n].Level = rotunda.Micros(now), pcm.Level(audio[2*n*opus.FrameSamples:][:2*opus.FrameSamples])
			mixer.Push(now, ssrc, limiter.Limit(now, frames[n]))
		})
	}
	for n := range streams[len(streams)-1] {
		now := start.Add(time.Duration(n) * rotunda.FrameDuration)
		for _, step := range steps {
			step(n, now)
		}
		for at := now; at.Before(now.Add(rotunda.FrameDuration)); at = at.Add(time.Millisecond) {
			mixer.Tick(at)
		}
	}
	return out
}

// The program forwards one speaker's words or steady noise, and then the start of another's blast.
func TestProgramThatChangesSpeakers(t *testing.T) {
	const pause = 100
	words := speech(0, -20)
	for seed := range uint64(10 * ceilingtest.Kinds) {
		rng := rand.New(rand.NewPCG(seed, 4))
		name, blast := ceilingtest.Blast(rng, int(seed), 25)
		before, first := "speech", words[rng.IntN(40):][:pause+rng.IntN(2)]
		if rng.IntN(2) == 0 {
			level := -20 - 5*rng.IntN(6)
			hiss := make([]float32, (pause+rng.IntN(2)*len(blast))*opus.FrameSamples)
			for i := range hiss {
				hiss[i] = float32(rng.NormFloat64() * math.Pow(10, float64(level)/20))
			}
			before, first = fmt.Sprintf("noise at %d dBov", level), encode(celt, hiss)
		}
		got := ceilingtest.Loudest(decode(mixed(first, slices.Concat(slices.Repeat([][]byte{opus.Silence()}, pause), blast))))
		if !got.Within(ceilingtest.Together) || got.Momentary < -24 {
			t.Errorf("seed %d, %s after %s: %v", seed, name, before, got)
		}
	}
}
