package ogg

import (
	"bytes"
	"encoding/hex"
	"errors"
	"io"
	"testing"
	"testing/iotest"
)

// golden is the first page of an Opus stream from ffmpeg, in the form that libogg writes.
const golden = "4f676753000200000000000000007d36792d000000007ec2579d01134f707573486561640101380180bb0000000000"

func TestPage(t *testing.T) {
	want, err := hex.DecodeString(golden)
	if err != nil {
		t.Fatal(err)
	}
	p, err := NewReader(bytes.NewReader(want)).Next()
	if err != nil {
		t.Fatal(err)
	}
	if got := p.Append(nil, p.Body); !bytes.Equal(got, want) {
		t.Errorf("page %x, want %x", got, want)
	}
}

// Written pages can be read back, one byte at a time and after damaged data.
func TestReader(t *testing.T) {
	long := bytes.Repeat([]byte{7}, 255*3)
	p := Page{Granule: 960, Serial: 5, Number: 9}
	one := p.Append(nil, []byte("ab"), long, nil)
	p.Number, p.Flags = 10, Last
	two := p.Append(nil, []byte("c"))
	broken := bytes.Clone(two)
	broken[len(broken)-1]++
	file := bytes.Join([][]byte{[]byte("OggS, not a page"), one, broken, []byte("Ogg"), two, one[:40]}, nil)
	r := NewReader(iotest.OneByteReader(bytes.NewReader(file)))
	a, err := r.Next()
	if err != nil || a.Number != 9 || a.Granule != 960 || a.Serial != 5 || !bytes.Equal(a.Segments, []byte{2, 255, 255, 255, 0, 0}) || len(a.Body) != 2+len(long) {
		t.Errorf("first page = %+v, %v, want page 9 as written", a, err)
	}
	b, err := r.Next()
	if err != nil || b.Number != 10 || b.Flags != Last || string(b.Body) != "c" {
		t.Errorf("second page = %+v, %v, want page 10 as written", b, err)
	}
	if _, err := r.Next(); !errors.Is(err, io.EOF) {
		t.Errorf("after the last page: %v, want io.EOF", err)
	}
	if _, err := NewReader(zeros{}).Next(); !errors.Is(err, ErrNoPage) {
		t.Errorf("endless zeros: %v, want ErrNoPage", err)
	}
}

type zeros struct{}

func (zeros) Read(b []byte) (int, error) { clear(b); return len(b), nil }

// Every page that is read encodes to the same bytes again.
func FuzzReader(f *testing.F) {
	p := Page{Granule: 960, Serial: 5, Number: 9}
	f.Add(p.Append(nil, []byte("ab"), []byte("c")))
	f.Fuzz(func(t *testing.T, b []byte) {
		r := NewReader(bytes.NewReader(b))
		for {
			p, err := r.Next()
			if err != nil {
				return
			}
			var packets [][]byte
			packet, rest := []byte{}, p.Body
			for _, n := range p.Segments {
				packet, rest = append(packet, rest[:n]...), rest[n:]
				if n < 255 {
					packets, packet = append(packets, packet), []byte{}
				}
			}
			if len(packet) > 0 || len(p.Segments) > 0 && p.Segments[len(p.Segments)-1] == 255 {
				continue // the packet continues on the next page
			}
			if again := p.Append(nil, packets...); !bytes.Contains(b, again) {
				t.Fatalf("%x is not in %x", again, b)
			}
		}
	})
}
