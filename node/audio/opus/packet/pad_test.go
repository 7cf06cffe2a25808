package packet

import (
	"bytes"
	"testing"
)

// A padded packet has the requested length and the same frames.
func TestPad(t *testing.T) {
	for name, b := range map[string][]byte{
		"one frame": {15 << 3, 1, 2, 3}, "no byte": {15 << 3}, "two alike": {15<<3 | 1, 1, 2, 3, 4}, "two": {15<<3 | 2, 1, 1, 2, 3},
		"three alike": {15<<3 | 3, 3, 1, 2, 3}, "three": {15<<3 | 3, 3 | 0x80, 1, 2, 1, 2, 3, 4},
	} {
		was, err := Parse(b)
		if err != nil {
			t.Fatal(name, err)
		}
		for _, least := range []int{0, len(b) + 1, 80, 257, 258, 259, 260, 513, 600, 1000} {
			got := Pad([]byte("x"), b, least)[1:]
			if in, err := Parse(got); err != nil || in != was {
				t.Errorf("%s, padded to %d: %+v, %v, want %+v", name, least, in, err, was)
			}
			if len(got) < least || len(got) > max(least, len(b)+2) {
				t.Errorf("%s, padded to %d: %d bytes", name, least, len(got))
			}
			if again := Pad(nil, got, least+50); len(got) > len(b) && !bytes.Equal(again, got) {
				t.Errorf("%s: padded twice", name)
			}
			if least > len(b) && !bytes.Contains(got, b[len(b)-len(bodyOf(b)):]) {
				t.Errorf("%s, padded to %d: %x", name, least, got)
			}
		}
	}
}

// bodyOf returns the bytes after the TOC byte and the frame count.
func bodyOf(b []byte) []byte {
	if b[0]&3 == 3 {
		return b[2:]
	}
	return b[1:]
}
