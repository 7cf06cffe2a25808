package rooms

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"rotunda"
	"rotunda/node/audio/ceiling"
	"rotunda/node/audio/ceiling/ceilingtest"
	"rotunda/node/audio/opus"
	"rotunda/node/rooms/desired"
)

// playedPackets is a speakerSink that collects one speaker's packets.
type playedPackets [][]byte

func (*playedPackets) add(desired.Pull)                               {}
func (*playedPackets) remove(desired.Pull)                            {}
func (*playedPackets) recordFrame(time.Time, *pulled, *rotunda.Frame) {}

func (p *playedPackets) frame(_ time.Time, _ *desired.Pull, f *rotunda.Frame) {
	*p = append(*p, slices.Clone(f.Payload))
}

// A caller's first session ends with a loud frame. The second one continues with the start of a blast, or in the middle of one.
func TestCeilingHoldsWhereSessionsAreJoined(t *testing.T) {
	const joint = 30
	quiet := slices.Repeat([][]byte{opus.Silence()}, joint)
	for seed := range uint64(2 * ceilingtest.Kinds * ceilingtest.Kinds) {
		rng := rand.New(rand.NewPCG(seed, 5))
		before, last := ceilingtest.Blast(rng, int(seed), 1+rng.IntN(2))
		after, blast := ceilingtest.Blast(rng, int(seed/ceilingtest.Kinds), 25)
		dtx := slices.Repeat([][]byte{{last[0][0] &^ 3}}, 5*rng.IntN(2))
		sessions := [][][]byte{slices.Concat(quiet[len(last):], last), slices.Concat(quiet, dtx, blast)}
		if rng.IntN(4) == 0 {
			sessions[1] = slices.Concat(quiet[10:], blast)
		}

		var played playedPackets
		ps := pulls{sink: &played}
		stream := ps.join(desired.Pull{Stream: rotunda.StreamID{Epoch: 1}, SSRC: 1})
		stream.seam.Expect(2)
		var meters [2]ceiling.Meter
		for n := range sessions[1] {
			now := time.Unix(1e9, 0).Add(time.Duration(n) * rotunda.FrameDuration)
			for i, packets := range sessions {
				if n >= len(packets) {
					continue
				}
				f := &rotunda.Frame{Seq: rotunda.Seq(n + 1), Timestamp: uint32(n) * rotunda.FrameTicks, Origin: rotunda.Micros(now), Payload: packets[n]}
				if meters[i].Measure(f); i == 0 || n >= joint {
					stream.take(now, rotunda.Epoch(i+1), f)
				}
			}
		}
		if len(played) != len(sessions[1]) {
			t.Fatalf("seed %d: %d packets were played, want %d", seed, len(played), len(sessions[1]))
		}
		audio, err := ceilingtest.Decode(played)
		if got := ceilingtest.Loudest(audio); err != nil || !got.Within(ceilingtest.Ceiling) {
			t.Errorf("seed %d, %s after %s: %v, error %v", seed, after, before, got, err)
		}
	}
}
