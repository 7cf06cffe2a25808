package segment_test

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"rotunda"
	"rotunda/node/audio/opus"
	"rotunda/node/feature/recording/segment"
)

// With jitter, reordering, drift and any division among nodes, each packet of a single speaker is played once, in order
// and without gaps.
func TestEveryPacketOnce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		random := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
		jitter, ppm := rapid.Int64Range(1, 90_000).Draw(t, "jitter"), rapid.Int64Range(-200, 200).Draw(t, "ppm")
		pauses := rapid.Bool().Draw(t, "pauses")
		packets := make([]segment.Packet, 2000)
		for i := range packets {
			at := int64(i) * 20_000
			packets[i] = segment.Packet{
				Seq: rotunda.Seq(i + 1), Timestamp: uint32(i*rotunda.FrameTicks) - 500_000, Origin: began.UnixMicro() + at + at*ppm/1e6 + random.Int64N(jitter),
				Level: 20, Payload: binary.BigEndian.AppendUint32([]byte{0xf8}, uint32(i)),
			}
			if pauses && i%170 > 155 {
				packets[i].Level = 53
			}
		}
		var held [2][]segment.Packet
		for _, p := range packets {
			for node := range held {
				if int(p.Seq)%7 != node*3 { // each node lost other packets
					held[node] = append(held[node], p)
				}
			}
		}
		var sources []segment.Source
		for _, all := range held {
			for segment := range slices.Chunk(all, 300+random.IntN(2000)) {
				sources = append(sources, sourceOf(1, 1, segment))
			}
		}
		random.Shuffle(len(sources), func(i, j int) { sources[i], sources[j] = sources[j], sources[i] })
		var first time.Time
		next := 0
		_, err := play(sources, opus.Codecs(), func(at time.Time, f *rotunda.Frame) error {
			if len(f.Payload) != 5 {
				return nil
			}
			if next == 0 {
				first = at
			}
			if n := int(binary.BigEndian.Uint32(f.Payload[1:])); n != next || at.Sub(first).Round(time.Millisecond) != time.Duration(n)*rotunda.FrameDuration {
				t.Fatalf("packet %d at %v, want packet %d", n, at.Sub(first), next)
			}
			next++
			return nil
		})
		if err != nil || next != len(packets) {
			t.Fatalf("%d of %d packets were played: %v", next, len(packets), err)
		}
	})
}

// Both sides of a partition have assigned the same epoch. Without IDs, the numbers of the second session repeat those of the first.
func TestTwoSessionsInOneEpoch(t *testing.T) {
	t.Run("unrelated timestamps", func(t *testing.T) { testTwoSessionsInOneEpoch(t, 1<<30, [2]int{}, 0) })
	t.Run("timestamps like those of late packets", func(t *testing.T) { testTwoSessionsInOneEpoch(t, -3*48000, [2]int{}, 0) })
	t.Run("the second lacks its first packet", func(t *testing.T) { testTwoSessionsInOneEpoch(t, -3*48000, [2]int{0, 1}, 0) })
	t.Run("the first lacks its first packet", func(t *testing.T) { testTwoSessionsInOneEpoch(t, 48000, [2]int{1, 0}, 0) })
	t.Run("the second has a lower ID", func(t *testing.T) { testTwoSessionsInOneEpoch(t, 0, [2]int{}, 7) })
}

// testTwoSessionsInOneEpoch shifts the second session's timestamps. lost is the number of packets that each session lacks at its start.
func testTwoSessionsInOneEpoch(t *testing.T, shift int, lost [2]int, id rotunda.Session) {
	var sources []segment.Source
	for session := range 2 {
		packets := make([]segment.Packet, 200)
		for i := range packets {
			packets[i] = segment.Packet{
				Seq: (id >> session).Base() + rotunda.Seq(i+1), Timestamp: uint32(session*shift + i*rotunda.FrameTicks),
				Origin: began.UnixMicro() + int64(250*session+i)*20_000, Level: 20, Payload: binary.BigEndian.AppendUint32([]byte{0xf8}, uint32(i)),
			}
		}
		sources = append(sources, sourceOf(1, 1, packets[lost[session]:]))
	}
	aligned := 0
	if _, err := segment.Align(sources, func(segment.Placed) error { aligned++; return nil }); aligned != 400-lost[0]-lost[1] || err != nil {
		t.Errorf("the track has %d packets (%v)", aligned, err)
	}
	played := 0
	_, err := play(sources, opus.Codecs(), func(_ time.Time, f *rotunda.Frame) error {
		if len(f.Payload) == 5 {
			played++
		}
		return nil
	})
	if want := 400 - lost[0] - lost[1]; played != want || err != nil {
		t.Errorf("%d packets were played (%v), want %d", played, err, want)
	}
}
