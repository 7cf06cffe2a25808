package segment_test

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"rotunda"
	"rotunda/node/audio/ceiling"
	"rotunda/node/audio/ceiling/ceilingtest"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/feature/recording/segment"
)

// callerPackets returns the recorded packets of a caller, with their true level and loudness.
func callerPackets(t *testing.T, payloads [][]byte) (packets []segment.Packet) {
	t.Helper()
	audio, err := ceilingtest.Decode(payloads)
	if err != nil {
		t.Fatal(err)
	}
	var meter ceiling.Meter
	for n, payload := range payloads {
		f := rotunda.Frame{Seq: rotunda.Seq(n + 1), Timestamp: uint32(n) * rotunda.FrameTicks, Payload: payload}
		meter.Measure(&f)
		packets = append(packets, segment.Packet{
			Seq: f.Seq, Timestamp: f.Timestamp, Origin: rotunda.Micros(began.Add(time.Duration(n) * rotunda.FrameDuration)),
			Level: pcm.Level(audio[2*n*opus.FrameSamples:][:2*opus.FrameSamples]), Loudness: f.Loudness, Payload: payload,
		})
	}
	return packets
}

// A caller's loud audio is directly followed by the start of a blast from their next session or from another caller.
func TestCeilingHoldsWhereTracksAreJoined(t *testing.T) {
	const joint = 60
	quiet := slices.Repeat([][]byte{opus.Silence()}, joint)
	hiss, rng := make([]float32, joint*opus.FrameSamples), rand.New(rand.NewPCG(0, 6))
	for i := range hiss {
		hiss[i] = float32(rng.NormFloat64() * .01)
	}
	noise, err := ceilingtest.Encode(opus.EncoderConfig{Application: opus.LowDelay, Bitrate: 64000, Complexity: 1}, hiss)
	if err != nil {
		t.Fatal(err)
	}
	for seed := range uint64(2 * ceilingtest.Kinds * ceilingtest.Kinds) {
		rng := rand.New(rand.NewPCG(seed, 6))
		before, first := ceilingtest.Blast(rng, int(seed), 1+rng.IntN(2))
		if first = slices.Concat(quiet[len(first):], first); rng.IntN(2) == 0 {
			before, first = "steady noise", noise
		}
		after, blast := ceilingtest.Blast(rng, int(seed/ceilingtest.Kinds), 25)
		next, limit := rotunda.SSRC(1), ceilingtest.Ceiling
		if rng.IntN(2) == 0 {
			next, limit = 2, ceilingtest.Together
		}
		second := callerPackets(t, slices.Concat(quiet, blast))[joint-10*rng.IntN(2):]
		var played [][]byte
		sources := []segment.Source{sourceOf(1, 1, callerPackets(t, first)), sourceOf(next, 2, second)}
		_, err := play(sources, opus.Codecs(), func(_ time.Time, f *rotunda.Frame) error {
			played = append(played, slices.Clone(f.Payload))
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		audio, err := ceilingtest.Decode(played)
		if got := ceilingtest.Loudest(audio); err != nil || !got.Within(limit) || got.Momentary < -30 {
			t.Errorf("seed %d, %s of speaker %d after %s: %v, error %v", seed, after, next, before, got, err)
		}
	}
}
