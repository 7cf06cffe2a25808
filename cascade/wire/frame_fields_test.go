package wire_test

import (
	"bytes"
	"errors"
	"testing"

	"rotunda"
	"rotunda/cascade/wire"
)

// frameWith returns goldenFrame in hex, with fields.
func frameWith(fields string) string {
	return "05 412c 01020304 00060a24181e4000 a3 22 aabbccdd 00000007" + fields + "03 78fffe"
}

func TestFrameFields(t *testing.T) {
	for name, c := range map[string]struct {
		in, out  string // out is what a relay sends, if that differs
		tooLate  bool
		loudness uint8
		stamp    rotunda.Stamp
	}{
		"too late":       {in: "02 0801", tooLate: true},
		"earliest stamp": {in: "02 1001", stamp: rotunda.Stamp{Valid: true}},
		"latest stamp":   {in: "05 10c801 1801", stamp: rotunda.Stamp{Valid: true, Source: 1, Units: 199}},
		"loudness":       {in: "03 20c801", loudness: 200},
		"unknown":        {in: "08 3007 0801 3a026869", out: "08 0801 3007 3a026869", tooLate: true},
		"long unknown":   {in: "12 3a0e 0000000000000000000000000000 3007", out: "02 3007"},
	} {
		in, want := unhex(t, frameWith(c.in)), unhex(t, frameWith(c.in))
		if c.out != "" {
			want = unhex(t, frameWith(c.out))
		}
		var f rotunda.Frame
		var size int
		out := make([]byte, 0, wire.FrameMax)
		allocations := testing.AllocsPerRun(10, func() {
			if _, _, err := wire.ParseFrame(in, &f); err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			out, size = wire.AppendFrame(out[:0], 5, &f), wire.FrameSize(5, &f)
		})
		if f.TooLate != c.tooLate || f.Loudness != c.loudness || f.Stamp != c.stamp || f.Level != goldenFrame.Level {
			t.Errorf("%s: parsed %+v", name, f)
		}
		if !bytes.Equal(out, want) || size != len(want) || allocations != 0 {
			t.Errorf("%s: forwarded %x with size %d and %v allocations, want %x", name, out, size, allocations, want)
		}
	}
	for _, bad := range []string{"ff", "01 08", "03 10c901", "04 1001 180f", "02 2a05"} {
		if _, _, err := wire.ParseFrame(unhex(t, frameWith(bad)), new(rotunda.Frame)); !errors.Is(err, wire.ErrMalformed) {
			t.Errorf("fields %s: got %v, want ErrMalformed", bad, err)
		}
	}
}
