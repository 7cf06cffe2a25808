package egress

import (
	"encoding/binary"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"rotunda"
	"rotunda/node/audio/opus/packet"
)

// mergedArrival is a packet on its way to a listener.
type mergedArrival struct {
	at    time.Time
	epoch rotunda.Epoch
	frame rotunda.Frame
}

// drawMergedSession returns the packets of the frames from first to last. As on a node, the first few frames come singly.
// Sessions with the same encoding have the same frames.
func drawMergedSession(t *rapid.T, epoch rotunda.Epoch, first, last int, encoding byte) (all []mergedArrival) {
	group := rapid.IntRange(1, MergeMax).Draw(t, "frames per packet")
	mergedFrom := first + rapid.IntRange(0, group-1).Draw(t, "single frames")
	delay, ts := time.Duration(rapid.IntRange(0, 100).Draw(t, "delay"))*time.Millisecond, rapid.Uint32().Draw(t, "timestamp")
	for i := first; i <= last; {
		f := rotunda.Frame{Seq: rotunda.Seq(100 + len(all)), Timestamp: ts + uint32(i)*rotunda.FrameTicks}
		var parts [][]byte
		for len(parts) == 0 || i > mergedFrom && len(parts) < group && i <= last {
			parts = append(parts, append(binary.BigEndian.AppendUint32([]byte{15 << 3}, uint32(i)), encoding, 2, 3, 4))
			i++
		}
		at := time.Unix(1e9, 0).Add(time.Duration(i)*rotunda.FrameDuration + delay)
		f.Origin = rotunda.Micros(at)
		f.Payload, _ = packet.Merge(nil, parts)
		all = append(all, mergedArrival{at, epoch, f})
	}
	return all
}

// A listener moves between two nodes that merge the frames differently, and leaves the old one when the new one has taken over.
// If the frames are the same, each is played once. Otherwise the stream is at least continuous.
func TestSwitchoverOfMergedPackets(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		const first, oldEnd, last = 40, 100, 140
		encoding := rapid.ByteMax(1).Draw(t, "encoding")
		all := slices.Concat(drawMergedSession(t, 1, 0, oldEnd, 0), drawMergedSession(t, 2, first, last, encoding))
		slices.SortStableFunc(all, func(a, b mergedArrival) int { return a.at.Compare(b.at) })
		var played []int
		var next rotunda.Frame
		joined := false
		s := Switchover{Planned: true, Joined: func() { joined = true }, Fresh: func() { t.Fatal("the stream began again") }}
		s.Pass = rotunda.FrameWriterFunc(func(f *rotunda.Frame) {
			if len(played) > 0 && (f.Seq != next.Seq || f.Timestamp != next.Timestamp && encoding == 0) {
				t.Fatalf("packet %d at %d follows frames %v, want %d at %d", f.Seq, f.Timestamp, played, next.Seq, next.Timestamp)
			}
			parts := packet.Split(f.Payload)
			for _, p := range parts {
				played = append(played, int(binary.BigEndian.Uint32(p[1:])))
			}
			next.Seq, next.Timestamp = f.Seq+1, f.Timestamp+uint32(len(parts))*rotunda.FrameTicks
		})
		s.Expect(1)
		s.Expect(2)
		for _, a := range all {
			if a.epoch == 2 || !joined {
				s.Frame(a.at, a.epoch, &a.frame)
			}
			if !joined && len(played) > oldEnd-20 {
				t.Fatalf("the new session has not taken over after %d frames", len(played)-first)
			}
		}
		for i, frame := range played {
			if frame != i && encoding == 0 {
				t.Fatalf("the frames are %v", played)
			}
		}
		if played[len(played)-1] != last {
			t.Fatalf("the frames are %v", played)
		}
	})
}

// mergedFrom returns a packet of three frames that begins with the given one.
func mergedFrom(first int) *rotunda.Frame {
	var parts [][]byte
	for i := range 3 {
		parts = append(parts, []byte{15 << 3, byte(first + i), 1, 2, 3, 4, 5, 6, 7})
	}
	payload, _ := packet.Merge(nil, parts)
	return &rotunda.Frame{Seq: rotunda.Seq(1 + first/3), Timestamp: uint32(first) * rotunda.FrameTicks, Payload: payload}
}

func TestMergedSwitchoverWithBadNetworks(t *testing.T) {
	for name, c := range map[string]struct {
		old, new []int // the first frames of the packets, in order of arrival
		want     []int // the first frames of the packets passed from the new session
		lost     bool
	}{
		"the old session is reordered": {old: []int{0, 6, 3}, new: []int{1, 4, 7, 10}, want: []int{9, 10}},
		"the first new audio is lost":  {old: []int{0, 3}, new: []int{1, 7}, want: []int{7}, lost: true},
	} {
		var got []int
		lost := false
		s := Switchover{Planned: true, ByTime: func() { lost = true }, Pass: rotunda.FrameWriterFunc(func(f *rotunda.Frame) {
			first := int(packet.Split(f.Payload)[0][1])
			if got = append(got, first); f.Timestamp != uint32(first)*rotunda.FrameTicks {
				t.Errorf("%s: frame %d has the timestamp %d", name, first, f.Timestamp)
			}
		})}

		s.Expect(1)
		s.Expect(2)
		for epoch, packets := range [][]int{c.old, c.new} {
			got = nil
			for _, first := range packets {
				s.Frame(time.Unix(1, 0), rotunda.Epoch(1+epoch), mergedFrom(first))
			}
		}
		if !slices.Equal(got, c.want) || lost != c.lost {
			t.Errorf("%s: passed %v and reported a loss: %v; want %v and %v", name, got, lost, c.want, c.lost)
		}
	}
}
