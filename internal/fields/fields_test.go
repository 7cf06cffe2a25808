package fields

import (
	"bytes"
	"encoding/hex"
	"reflect"
	"testing"
)

func TestRoundTrip(t *testing.T) {
	b := AppendBytes(AppendBool(AppendUint(AppendUint(nil, 1, 300), 2, 0), 3, true), 16, "eu")
	if got, want := hex.EncodeToString(b), "08ac0218018201026575"; got != want {
		t.Fatalf("encoded %s, want %s", got, want)
	}
	b = append(b, 0x25, 1, 2, 3, 4) // field 4 has a type that only a later release writes
	var got []Field
	for len(b) > 0 {
		f, rest, err := Next(b)
		if err != nil {
			t.Fatal(err)
		}
		got, b = append(got, f), rest
	}
	if want := []Field{{1, 300, nil}, {3, 1, nil}, {16, 0, []byte("eu")}, {4, 0, nil}}; !reflect.DeepEqual(got, want) {
		t.Errorf("parsed %v, want %v", got, want)
	}
}

func FuzzNext(f *testing.F) {
	f.Add([]byte{0x08, 0xac, 0x02, 0x12, 0x05, 'a'})
	f.Add([]byte{0x0b, 0x0b, 0x0b})
	f.Fuzz(func(t *testing.T, b []byte) {
		field, rest, err := Next(b)
		if err == nil && (field.Number < 1 || len(rest) >= len(b) || !bytes.HasSuffix(b, rest)) {
			t.Errorf("Next(%x) = %v, %x", b, field, rest)
		}
	})
}
