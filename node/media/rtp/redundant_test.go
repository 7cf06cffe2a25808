package rtp

import (
	"bytes"
	"reflect"
	"testing"
)

func TestParseRedundant(t *testing.T) {
	blocks := []Block{{2880, []byte{1}}, {1920, []byte{2, 3}}, {960, []byte{4}}}
	payload := AppendRedundant(nil, 111, blocks, []byte{5, 6})
	earlier, own, ok := ParseRedundant(make([]Block, 2), 111, payload)
	if !ok || !reflect.DeepEqual(earlier, blocks[1:]) || !bytes.Equal(own, []byte{5, 6}) {
		t.Errorf("ParseRedundant = %v, %v, %t; want the two newest blocks and [5 6]", earlier, own, ok)
	}
	for name, bad := range map[string][]byte{
		"empty": nil, "truncated header": payload[:6], "truncated block": payload[:15], "another payload type": AppendRedundant(nil, 9, blocks, nil),
	} {
		if _, _, ok := ParseRedundant(make([]Block, 2), 111, bad); ok {
			t.Errorf("%s: accepted", name)
		}
	}
}

// A payload that parses encodes back to the same bytes.
func FuzzParseRedundant(f *testing.F) {
	f.Add(AppendRedundant(nil, 111, []Block{{960, []byte{1, 2}}}, []byte{3}))
	f.Add([]byte{0x80 | 111, 0xff, 0xff, 0xff, 111})
	f.Fuzz(func(t *testing.T, payload []byte) {
		earlier, own, ok := ParseRedundant(make([]Block, len(payload)), 111, payload)
		if ok && len(payload) <= redundantMax && !bytes.Equal(AppendRedundant(nil, 111, earlier, own), payload) {
			t.Errorf("%x parses as %v and %x", payload, earlier, own)
		}
	})
}
