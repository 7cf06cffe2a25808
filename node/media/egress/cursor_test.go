package egress

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"testing"

	"rotunda"
)

// numbersIn returns the numbers of the packets in a catch-up stream.
func numbersIn(t *testing.T, b []byte) (numbers []int) {
	t.Helper()
	for len(b) > 0 {
		i, end := int(binary.BigEndian.Uint32(b[8:]))/rotunda.FrameTicks, RecordHeaderSize+int(binary.BigEndian.Uint16(b[13:]))
		if want := AppendRecord(nil, whenSaid(i), uint32(i)*rotunda.FrameTicks, uint8(i%128), minutePacket(i).Payload); !slices.Equal(b[:end], want) {
			t.Fatalf("the record of packet %d is %x, want %x", i, b[:end], want)
		}
		numbers, b = append(numbers, i), b[end:]
	}
	return numbers
}

func pushNumber(r *Ring, i int, by rotunda.SSRC) {
	p := minutePacket(i, by)
	p.Level = uint8(i % 128)
	r.Push(whenSaid(i), &p)
}

// A cursor returns each packet once and in order, however its reads interleave with new packets.
func TestCursorReadsEachPacketOnce(t *testing.T) {
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		var r Ring
		first, pushed := 2000+random.IntN(2000), 0
		for ; pushed < 4500; pushed++ {
			pushNumber(&r, pushed, 1)
		}
		c := Cursor{Since: whenSaid(first)}
		var got []int
		for current := false; pushed < 9000 || !current; {
			for range random.IntN(30) {
				pushNumber(&r, pushed, 1)
				pushed++
			}
			var b []byte
			b, current = c.Append(nil, &r)
			read := numbersIn(t, b)
			if got = append(got, read...); len(read) > pieceLen {
				t.Fatalf("seed %d: one call returned %d packets", seed, len(read))
			}
		}
		for i, n := range got {
			if n != first+i {
				t.Fatalf("seed %d: got packet %d, want %d", seed, n, first+i)
			}
		}
		if len(got) != pushed-first {
			t.Errorf("seed %d: got %d packets, want %d", seed, len(got), pushed-first)
		}
	}
}

func TestCursorSkipsWithheldPackets(t *testing.T) {
	var r Ring
	var c Cursor
	if b, current := c.Append(nil, &r); len(b) > 0 || !current {
		t.Errorf("an empty ring returned %x, %t", b, current)
	}
	for i := range 200 {
		pushNumber(&r, i, rotunda.SSRC(1+i/100))
	}
	b, _ := c.Append(nil, &r)
	r.Withhold(whenSaid(200), 2)
	for current := false; !current; {
		b, current = c.Append(b, &r)
	}
	if got := numbersIn(t, b); len(got) != 100 || got[99] != 99 {
		t.Errorf("got packets %v, want the first speaker's 0 to 99", got)
	}
}
