package segment

import (
	"bytes"
	"encoding/hex"
	"errors"
	"reflect"
	"testing"

	"pgregory.net/rapid"

	"rotunda"
)

func encodeSegment(key byte, blocks ...[]Packet) []byte {
	w := NewWriter([KeySize]byte{key}, [SaltSize]byte{7}, Track{SSRC: 9, Epoch: 3})
	var b []byte
	for _, packets := range blocks {
		var block Block
		for i := range packets {
			block.Add(&packets[i])
		}
		b = w.Seal(b, &block)
	}
	return b
}

// Packets survive a round trip. A truncated segment is readable up to its last complete block.
func TestSegmentRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		packet := rapid.Custom(func(t *rapid.T) Packet {
			return Packet{
				Seq: rotunda.Seq(rapid.Uint64().Draw(t, "seq")), Timestamp: rapid.Uint32().Draw(t, "timestamp"), Origin: rapid.Int64().Draw(t, "origin"),
				Level: rapid.Uint8().Draw(t, "level"), Payload: rapid.SliceOfN(rapid.Byte(), 1, 40).Draw(t, "payload"),
			}
		})
		blocks := rapid.SliceOfN(rapid.SliceOfN(packet, 1, 5), 1, 4).Draw(t, "blocks")
		whole := encodeSegment(1, blocks...)
		cut := rapid.IntRange(headerSize, len(whole)).Draw(t, "cut")
		track, got, err := Read([KeySize]byte{1}, whole[:cut])
		if err != nil || track != (Track{9, 3}) {
			t.Fatalf("Read returned track %+v, %v, want {9 3}", track, err)
		}
		var want []Packet
		for n := 1; n <= len(blocks) && len(encodeSegment(1, blocks[:n]...)) <= cut; n++ {
			want = append(want, blocks[n-1]...)
		}
		if len(got) != len(want) || len(want) > 0 && !reflect.DeepEqual(got, want) {
			t.Fatalf("%d of %d bytes: %+v, want %+v", cut, len(whole), got, want)
		}
	})
}

// A segment cannot be read without its key, and a modified block is rejected.
func TestReadRejectsForeignData(t *testing.T) {
	b := encodeSegment(1, []Packet{{Seq: 1, Payload: []byte("hello, hello")}}, []Packet{{Seq: 2, Payload: []byte("bye")}})
	if bytes.Contains(b, []byte("hello")) {
		t.Error("the payload can be read without the key")
	}
	if _, _, err := Read([KeySize]byte{2}, b); !errors.Is(err, ErrForeign) {
		t.Errorf("Read with another key: %v, want ErrForeign", err)
	}
	if _, _, err := Read([KeySize]byte{1}, []byte("RIFF and so on, much longer than a header")); !errors.Is(err, ErrForeign) {
		t.Errorf("Read of another file type: %v, want ErrForeign", err)
	}
	b[len(b)-1]++
	if _, got, err := Read([KeySize]byte{1}, b); err != nil || len(got) != 1 || got[0].Seq != 1 {
		t.Errorf("Read with a damaged last block = %+v, %v, want the first packet", got, err)
	}
}

func FuzzRead(f *testing.F) {
	f.Add(encodeSegment(0, []Packet{{Seq: 1, Payload: []byte{1, 2}}}))
	f.Fuzz(func(t *testing.T, b []byte) {
		_, packets, _ := Read([KeySize]byte{}, b)
		unpack(packets, b)
	})
}

// A segment written by the first release with recordings stays readable.
func TestFormat1(t *testing.T) {
	const golden = "726f74756e646120766f69636520310a070000000000000000000009000000000000000300000022225f844e0707836b25b0" +
		"dfd0d7cad130006b8103389b663ee6cf0672c1fc939ff0820000001e620e15a540242fdfb0d04f2f348fa08ad05be689a0188aa44ba021626ef0"
	want := []Packet{{Seq: 5, Timestamp: 960, Origin: 1772600767000000, Level: 20, Payload: []byte("hello")}, {Seq: 6, Timestamp: 1920, Origin: 1772600767020000, Level: 127, Payload: []byte{0xf8}}}
	b, err := hex.DecodeString(golden)
	if err != nil {
		t.Fatal(err)
	}
	track, got, err := Read([KeySize]byte{1}, b)
	if err != nil || track != (Track{9, 3}) || !reflect.DeepEqual(got, want) {
		t.Errorf("Read = %+v, %+v, %v, want the stored track and packets", track, got, err)
	}
}
