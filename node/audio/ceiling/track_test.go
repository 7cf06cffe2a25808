package ceiling_test

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"rotunda"
	"rotunda/node/audio/ceiling"
	"rotunda/node/audio/ceiling/ceilingtest"
	"rotunda/node/audio/opus"
	"rotunda/node/media/egress"
)

// A track on stage carries one speaker's loud frame, and then the start of another's blast. Both claim to be silent.
func TestTrackThatChangesSpeakers(t *testing.T) {
	const pause = 25
	for seed := range uint64(4 * ceilingtest.Kinds * ceilingtest.Kinds) {
		rng := rand.New(rand.NewPCG(seed, 3))
		before, holder := ceilingtest.Blast(rng, int(seed), 1)
		after, blast := ceilingtest.Blast(rng, int(seed/ceilingtest.Kinds), 25)
		var group ceiling.Group
		var played [][]byte
		slots := egress.NewSlots(1, 0, 0)
		send := func(ssrc rotunda.SSRC, f *rotunda.Frame) {
			if _, p, drop := slots.Frame(start, ssrc, 1, f); drop == egress.None {
				played = append(played, bytes.Clone(p.Payload))
			}
		}
		send(1, group.NewLimiter(1, "").Limit(start, measured(holder)[0]))
		limiter := group.NewLimiter(2, "")
		for n, f := range measured(slices.Concat(slices.Repeat([][]byte{opus.Silence()}, pause), blast)) {
			if n == pause {
				slots.Remove(1)
			}
			send(2, limiter.Limit(start, f))
		}
		if len(played) != 1+len(blast) {
			t.Fatalf("seed %d: the track has %d packets, want %d", seed, len(played), 1+len(blast))
		}
		if got := ceilingtest.Loudest(decode(played)[2*opus.FrameSamples:]); !got.Within(ceilingtest.Ceiling) {
			t.Errorf("seed %d, %s after %s: %v", seed, after, before, got)
		}
	}
}
