package pcm

import "encoding/binary"

// The IMA ADPCM tables: the step sizes, and the change of the step index after each sample.
var (
	imaSteps = [89]int{
		7, 8, 9, 10, 11, 12, 13, 14, 16, 17, 19, 21, 23, 25, 28, 31, 34, 37, 41, 45, 50, 55, 60, 66, 73, 80, 88, 97, 107, 118, 130, 143, 157,
		173, 190, 209, 230, 253, 279, 307, 337, 371, 408, 449, 494, 544, 598, 658, 724, 796, 876, 963, 1060, 1166, 1282, 1411, 1552, 1707,
		1878, 2066, 2272, 2499, 2749, 3024, 3327, 3660, 4026, 4428, 4871, 5358, 5894, 6484, 7132, 7845, 8630, 9493, 10442, 11487, 12635,
		13899, 15289, 16818, 18500, 20350, 22385, 24623, 27086, 29794, 32767,
	}
	imaIndexDeltas = [8]int{-1, -1, -1, -1, 2, 4, 6, 8}
)

// imaChannel is one channel's state.
type imaChannel struct{ value, index int }

func (c *imaChannel) next(nibble byte) float32 {
	step := imaSteps[c.index]
	d := step >> 3
	for i := range 3 {
		if nibble>>i&1 != 0 {
			d += step >> (2 - i)
		}
	}
	if nibble&8 != 0 {
		d = -d
	}
	c.value = clamp16(c.value + d)
	c.index = max(0, min(len(imaSteps)-1, c.index+imaIndexDeltas[nibble&7]))
	return float32(c.value) / (1 << 15)
}

// imaBlock decodes an IMA ADPCM block. For each channel, the header has the first sample (2 bytes), the step index and
// a reserved byte. The channels then alternate in groups of eight 4-bit samples, low nibble first.
func (f *wavFormat) imaBlock(dst []float32, b []byte) []float32 {
	if len(b) < 4*f.channels {
		return dst
	}
	var state [channelsMax]imaChannel
	for c := range f.channels {
		state[c] = imaChannel{int(int16(binary.LittleEndian.Uint16(b[4*c:]))), min(int(b[4*c+2]), len(imaSteps)-1)}
		dst = append(dst, float32(state[c].value)/(1<<15))
	}
	for b = b[4*f.channels:]; len(b) >= 4*f.channels; b = b[4*f.channels:] {
		start := len(dst)
		dst = append(dst, make([]float32, 8*f.channels)...)
		for c := range f.channels {
			for i := range 8 {
				dst[start+i*f.channels+c] = state[c].next(b[4*c+i/2] >> (i % 2 * 4) & 15)
			}
		}
	}
	return dst
}

// msAdaptation holds the factors by which the step of Microsoft ADPCM changes, in units of 1/256.
var msAdaptation = [16]int{230, 230, 230, 230, 307, 409, 512, 614, 768, 614, 512, 409, 307, 230, 230, 230}

// readPredictors reads the predictors from a Microsoft ADPCM format chunk. Each has two coefficients, in units of
// 1/256.
func readPredictors(b []byte) (predictors [][2]int) {
	if len(b) < 22 {
		return nil
	}
	for b, n := b[22:], int(binary.LittleEndian.Uint16(b[20:])); n > 0 && len(b) >= 4; b, n = b[4:], n-1 {
		predictors = append(predictors, [2]int{int(int16(binary.LittleEndian.Uint16(b))), int(int16(binary.LittleEndian.Uint16(b[2:])))})
	}
	return predictors
}

type msChannel struct {
	coefficients    [2]int
	step, last, old int
}

func (c *msChannel) next(nibble byte) float32 {
	d := int(nibble)
	if d >= 8 {
		d -= 16
	}
	v := clamp16((c.last*c.coefficients[0]+c.old*c.coefficients[1])/256 + d*c.step)
	c.old, c.last = c.last, v
	c.step = max(16, min(1<<20, c.step*msAdaptation[nibble]/256))
	return float32(v) / (1 << 15)
}

// msBlock decodes a Microsoft ADPCM block. The header has the channels' predictor indexes (1 byte each), then their
// steps, second samples and first samples (2 bytes each). Interleaved 4-bit samples follow, high nibble first.
func (f *wavFormat) msBlock(dst []float32, b []byte) []float32 {
	n := f.channels
	if len(b) < 7*n {
		return dst
	}
	var state [2]msChannel
	value := func(i int) int { return int(int16(binary.LittleEndian.Uint16(b[i:]))) }
	for c := range n {
		state[c] = msChannel{f.predictors[min(int(b[c]), len(f.predictors)-1)], value(n + 2*c), value(3*n + 2*c), value(5*n + 2*c)}
	}
	for c := range n {
		dst = append(dst, float32(state[c].old)/(1<<15))
	}
	for c := range n {
		dst = append(dst, float32(state[c].last)/(1<<15))
	}
	for i := range 2 * (len(b) - 7*n) {
		dst = append(dst, state[i%n].next(b[7*n+i/2]>>((i+1)%2*4)&15))
	}
	return dst
}

func clamp16(v int) int { return max(-1<<15, min(1<<15-1, v)) }
