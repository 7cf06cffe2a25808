package avatar

import (
	"bytes"
	"encoding/binary"
	"errors"
	"image"
	"image/draw"
	"slices"
	"strings"
	"testing"
)

func jpegSegment(marker byte, content ...byte) []byte {
	return append(binary.BigEndian.AppendUint16([]byte{0xff, marker}, uint16(len(content)+2)), content...)
}

// progressiveJPEG returns a grey picture whose scans after the first are empty. side must be a power of two from 1024.
func progressiveJPEG(side, scans int) []byte {
	blocks, high, low := side*side/64, byte(side>>8), byte(side)
	table := func(class, symbol byte) []byte {
		return jpegSegment(0xc4, slices.Concat([]byte{class, 1}, make([]byte, 15), []byte{symbol})...)
	}
	scan := func(first, last, step byte, bits int) []byte {
		return append(jpegSegment(startOfScan, 1, 1, 0, first, last, step), make([]byte, (bits+7)/8)...)
	}
	empty := 15 * (blocks >> 14) // each code of 15 bits skips 16,384 blocks
	return slices.Concat([]byte{0xff, 0xd8}, jpegSegment(0xdb, append([]byte{0}, bytes.Repeat([]byte{1}, 64)...)...),
		jpegSegment(progressiveFrame, 8, high, low, high, low, 1, 1, 0x11, 0), table(0, 0), table(16, 14<<4),
		scan(0, 0, 0, blocks), scan(1, 63, 1, empty), bytes.Repeat(scan(1, 63, 16, empty), scans-2), []byte{0xff, 0xd9})
}

func TestSlowPicturesAreRefusedBeforeDecoding(t *testing.T) {
	if _, err := Square(progressiveJPEG(1024, 10)); err != nil {
		t.Fatalf("the test's JPEG is not valid: %v", err)
	}
	many := progressiveJPEG(2048, 600)
	for name, c := range map[string]struct {
		file    []byte
		refused bool
	}{
		"10 scans":                   {progressiveJPEG(2048, 10), false},
		"600 scans":                  {many, true},
		"600 scans after junk":       {slices.Concat(many[:2], []byte{0xff, 0, 7, 0xff, 0xff, firstRestart}, many[2:]), true},
		"600 scans in the thumbnail": {slices.Concat(many[:2], jpegSegment(0xe1, many...), progressiveJPEG(2048, 10)[2:]), false},
	} {
		if _, err := codecOf(c.file); (err != nil) != c.refused || c.refused && (!errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), "too complex")) {
			t.Errorf("%s: %v, want refused %t", name, err, c.refused)
		}
	}
}

func TestReducedAveragesBlocks(t *testing.T) {
	got := reduced(halves(10, 4, red, blue), image.Rect(3, 0, 7, 4), 4)
	if want := []byte{128, 0, 128, 255}; !bytes.Equal(got.Pix, want) {
		t.Errorf("half red and half blue is %v, want %v", got.Pix, want)
	}
}

func TestConvertMatchesDraw(t *testing.T) {
	bounds, at := image.Rect(0, 0, 16, 16), image.Pt(3, 5)
	transparent, coarse := image.NewNYCbCrA(bounds, image.YCbCrSubsampleRatio420), image.NewYCbCr(bounds, image.YCbCrSubsampleRatio410)
	for p, plane := range [][]byte{transparent.Y, transparent.Cb, transparent.Cr, transparent.A, coarse.Y, coarse.Cb, coarse.Cr} {
		for i := range plane {
			plane[i] = byte(i * (37 + 2*p))
		}
	}
	for _, img := range []image.Image{transparent, coarse} {
		got, want := image.NewRGBA(image.Rect(0, 0, 9, 7)), image.NewRGBA(image.Rect(0, 0, 9, 7))
		convert(got, img, at)
		draw.Draw(want, want.Bounds(), img, at, draw.Src)
		if !slices.EqualFunc(got.Pix, want.Pix, func(a, b byte) bool { return max(a, b)-min(a, b) <= 1 }) { // they round differently
			t.Errorf("%T converts to %v, want %v", img, got.Pix, want.Pix)
		}
	}
}

func FuzzJPEGCost(f *testing.F) {
	f.Add(progressiveJPEG(1024, 3))
	f.Add([]byte("\xff\xd8\xff\xc0\x00\x00\xff\xda\x00\x08\x01"))
	f.Fuzz(func(t *testing.T, file []byte) {
		if len(file) >= 3 && jpegCost(file, image.Config{Width: 64, Height: 64}) <= 0 {
			t.Error("a file costs nothing")
		}
	})
}
