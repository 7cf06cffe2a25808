package avatar

import (
	"bytes"
	"encoding/binary"
	"image"
	"image/color"
	"time"
)

// The decoders cannot be interrupted, so the time that one will take is estimated from a picture's headers. The rates are from one core of a
// 2 GHz server, for content that is hard to decode.

// decodingMax limits that estimate. Scaling and encoding add up to 60 ms.
const decodingMax = 240 * time.Millisecond

func pixelsOf(c image.Config) time.Duration { return time.Duration(c.Width * c.Height) }

func gifCost(_ []byte, c image.Config) time.Duration { return 10 * pixelsOf(c) }

func pngCost(_ []byte, c image.Config) time.Duration {
	if c.ColorModel == color.NRGBA64Model || c.ColorModel == color.RGBA64Model {
		return 80 * pixelsOf(c)
	}
	return 40 * pixelsOf(c)
}

func webpCost(file []byte, c image.Config) time.Duration {
	var size time.Duration // of the largest chunk, because only one frame of an animation is decoded
	for rest := file[12:]; len(rest) >= 8; {
		length := min(int64(len(rest)-8), int64(binary.LittleEndian.Uint32(rest[4:])))
		size, rest = max(size, time.Duration(length)), rest[min(int64(len(rest)), 8+length+length%2):]
	}
	lossy, lossless := 12*pixelsOf(c)+110*size, 25*pixelsOf(c)
	switch {
	case bytes.HasPrefix(file[12:], []byte("VP8L")):
		return lossless + 40*size
	case bytes.Contains(file, []byte("ALPH")), bytes.Contains(file, []byte("VP8L")): // transparency is a second, lossless picture, and slower to scale
		return lossy + lossless + 7*pixelsOf(c)
	}
	return lossy
}

// The markers of JPEG (ITU-T T.81, table B.1).
const (
	baselineFrame, progressiveFrame = 0xc0, 0xc2
	firstRestart, lastRestart       = 0xd0, 0xd7
	startOfScan                     = 0xda
)

// jpegCost counts the blocks of 8 × 8 samples in each scan, because a scan of a few bytes can make the decoder visit every block.
func jpegCost(file []byte, c image.Config) time.Duration {
	const perByte, perTransform, perProgressiveScan = 40, 300, 120
	frame, progressive, scans := jpegFrame(file)
	blocks, all := jpegBlocks(frame, c)
	cost, perScan := perByte*time.Duration(len(file)), time.Duration(perTransform)
	if progressive {
		cost, perScan = cost+perTransform*all, perProgressiveScan
	}
	if c.ColorModel == color.CMYKModel {
		cost += 15 * pixelsOf(c)
	}
	// Anything that looks like the header of a scan counts, so the result holds wherever the decoder resumes after a scan.
	for found := true; cost <= decodingMax; {
		if _, scans, found = bytes.Cut(scans, []byte{0xff, startOfScan}); !found {
			break
		}
		if len(scans) < 3 || scans[0] != 0 || int(scans[1]) != 6+2*int(scans[2]) || len(scans) < int(scans[1]) {
			continue
		}
		cost += time.Microsecond
		for i := range int(scans[2]) {
			cost += perScan * blocks[scans[3+2*i]]
		}
	}
	return cost
}

// jpegFrame returns the content of a file's frame header, and the file from its first scan on. It skips what image/jpeg skips.
func jpegFrame(file []byte) (frame []byte, progressive bool, scans []byte) {
	for rest := file[2:]; len(rest) >= 4; {
		marker := rest[1]
		switch {
		case rest[0] != 0xff || marker == 0xff:
			rest = rest[1:]
		case marker == startOfScan:
			return frame, progressive, rest
		case marker == 0 || marker >= firstRestart && marker <= lastRestart:
			rest = rest[2:]
		default:
			end := min(len(rest), 2+max(2, int(binary.BigEndian.Uint16(rest[2:]))))
			if frame == nil && marker >= baselineFrame && marker <= progressiveFrame {
				frame, progressive = rest[4:end], marker == progressiveFrame
			}
			rest = rest[end:]
		}
	}
	return frame, progressive, nil
}

// jpegBlocks returns the number of blocks of each component of a frame, by its ID, and of all components.
func jpegBlocks(frame []byte, c image.Config) (blocks [256]time.Duration, all time.Duration) {
	components := frame[min(6, len(frame)):] // of three bytes: the ID, the two sampling factors, and a table
	sampling := func(i int) (h, v int) {
		if len(components) == 3 { // the decoder ignores the factors of a single component
			return 1, 1
		}
		return int(components[i+1] >> 4), int(components[i+1] & 15)
	}
	unitWidth, unitHeight := 8, 8
	for i := 0; i+3 <= len(components); i += 3 {
		h, v := sampling(i)
		unitWidth, unitHeight = max(unitWidth, 8*h), max(unitHeight, 8*v)
	}
	units := ((c.Width + unitWidth - 1) / unitWidth) * ((c.Height + unitHeight - 1) / unitHeight)
	for i := 0; i+3 <= len(components); i += 3 {
		h, v := sampling(i)
		blocks[components[i]] = time.Duration(units * h * v)
		all += blocks[components[i]]
	}
	return blocks, all
}
