package segment

import (
	"encoding/binary"
	"reflect"
	"testing"
)

func TestLoudnessIsStored(t *testing.T) {
	var key [KeySize]byte
	w := NewWriter(key, [SaltSize]byte{}, Track{SSRC: 1})
	var data []byte
	var want []Packet
	for _, block := range [][]uint8{{0, 0}, {0, 200, 255}, {1}} {
		var b Block
		for _, loudness := range block {
			want = append(want, Packet{Origin: int64(len(want)), Level: 20, Loudness: loudness, Payload: []byte{0xf8, 0xff}})
			b.Add(&want[len(want)-1])
		}
		data = w.Seal(data, &b)
	}
	if _, got, err := Read(key, data); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("read %v, %v; want %v", got, err, want)
	}
	if _, n := binary.Varint([]byte(trailerMark)); n > 0 {
		t.Error("release 0.6.0 would read the trailer as a packet")
	}
}
