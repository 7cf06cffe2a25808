package parity

import (
	"bytes"
	"encoding/hex"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

var (
	token = Token{1, 2, 3, 4, 5, 6, 7, 8}
	start = time.Unix(0, 0)
)

// encode returns the source packets of one group, followed by m parity packets.
func encode(e *Encoder, packets [][]byte, m int) (wire [][]byte) {
	for _, p := range packets {
		wire = append(wire, e.Add(start, nil, p))
	}
	g := e.Next(start.Add(Span), 0)
	defer e.Release(g)
	for _, p := range (&Coder{Token: e.Token}).Parity(g, m) {
		wire = append(wire, slices.Clone(p))
	}
	return wire
}

// A change of these bytes is a change of the protocol.
func TestGolden(t *testing.T) {
	want := []string{"10010203040506070800000000aa", "10010203040506070800000001bbcc", "11010203040506070800000000020000473938"}
	for i, p := range encode(&Encoder{Token: token}, [][]byte{{0xaa}, {0xbb, 0xcc}}, 1) {
		if got := hex.EncodeToString(p); got != want[i] {
			t.Errorf("packet %d is %s, want %s", i, got, want[i])
		}
	}
}

// Any m losses of a group with m parity packets are rebuilt, and more are not. The serial numbers wrap on the way.
func TestRebuild(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 0))
	e, d := &Encoder{Token: token, serial: math.MaxUint32 - 1000}, &Decoder{}
	d.counts.Expected = uint64(e.serial)
	want := d.counts
	for round := range 150 {
		packets, m := make([][]byte, 1+r.IntN(GroupMax)), 1+r.IntN(GroupMax)
		for i := range packets {
			packets[i] = make([]byte, 1+r.IntN(PacketMax))
			for k := range packets[i] {
				packets[i][k] = byte(r.Uint32())
			}
		}
		wire, losses := encode(e, packets, m), min(m+round%2, len(packets)+m-1)
		lost := r.Perm(len(wire))[:losses]
		var got, missing [][]byte
		for i, p := range wire {
			switch {
			case !slices.Contains(lost, i):
				for _, b := range d.Receive(p) {
					got = append(got, slices.Clone(b))
				}
			case i < len(packets):
				missing = append(missing, packets[i])
			}
		}
		want.Expected, want.Received = want.Expected+uint64(len(packets)), want.Received+uint64(len(packets)-len(missing))
		if losses > m {
			missing = nil
		}
		if want.Rebuilt += uint64(len(missing)); !slices.EqualFunc(got, missing, bytes.Equal) {
			t.Fatalf("round %d: %d of %d+%d packets lost: rebuilt %d, want %d", round, losses, len(packets), m, len(got), len(missing))
		}
	}
	d.Receive(e.Add(start, nil, []byte{1})) // reveals a lost end of the last group
	if want.Expected, want.Received = want.Expected+1, want.Received+1; d.Counts() != want {
		t.Errorf("Counts = %+v, want %+v", d.Counts(), want)
	}
}

func TestLatePacketIsNotALoss(t *testing.T) {
	var d Decoder
	wire := encode(&Encoder{Token: token}, [][]byte{{1}, {2}}, 1)
	for _, i := range []int{0, 2, 1, 1, 2} {
		d.Receive(wire[i])
	}
	if want := (Counts{Expected: 2, Received: 2}); d.Counts() != want {
		t.Errorf("Counts = %+v, want %+v", d.Counts(), want)
	}
}

func TestGroupsWaitAndAreBounded(t *testing.T) {
	e := Encoder{Token: token}
	if e.Add(start, nil, []byte{1}); e.Next(start.Add(Span-1), 0) != nil {
		t.Error("a group is complete before its time")
	}
	if e.Next(start.Add(Span), Span) != nil || e.Next(start.Add(2*Span), Span) == nil {
		t.Error("a group did not wait for exactly the delay")
	}
	for range 2 * groupsMax * GroupMax {
		e.Add(start, nil, []byte{1})
	}
	if n := len(e.complete) + len(e.free); n > groupsMax+1 {
		t.Errorf("%d groups in memory, want at most %d", n, groupsMax+1)
	}
}

func TestCount(t *testing.T) {
	for _, c := range []struct {
		n    int
		loss float64
		want int
	}{{48, 0, 1}, {48, .01, 5}, {48, .05, 11}, {1, .02, 2}, {48, .5, GroupMax}, {48, 1, GroupMax}} {
		if got := Count(c.n, c.loss); got != c.want {
			t.Errorf("Count(%d, %g) = %d, want %d", c.n, c.loss, got, c.want)
		}
	}
}

// No sequence of packets makes the decoder panic or return an impossible packet.
func FuzzDecoder(f *testing.F) {
	wire := encode(&Encoder{Token: token}, [][]byte{{1}, {2, 3}, {4, 5, 6}}, 2)
	f.Add(wire[0], wire[3], wire[4])
	f.Add(wire[3], wire[2], wire[1])
	f.Fuzz(func(t *testing.T, a, b, c []byte) {
		var d Decoder
		for _, p := range [][]byte{a, b, c, a} {
			if _, ok := TokenOf(p); !ok {
				continue
			}
			for _, rebuilt := range d.Receive(p) {
				if len(rebuilt) < 1 || len(rebuilt) > PacketMax {
					t.Fatalf("rebuilt a packet of %d bytes", len(rebuilt))
				}
			}
		}
	})
}
