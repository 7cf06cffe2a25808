package pcm

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
)

// ErrNotWAV is wrapped by the error for every file that is not a WAV file, or one of a kind that is not read here.
var ErrNotWAV = errors.New("not a supported wav file")

// Limits of a WAV file.
const (
	rateMin     = 4000
	rateMax     = 384000
	channelsMax = 8
	chunkMax    = 1 << 16 // bytes of a format chunk
)

// Recording is the sound of a file, mixed down to one channel.
type Recording struct {
	Rate     int       // Hz
	Channels int       // that the file has
	Samples  []float32 // full scale is ±1
}

// At48k is the recording at 48 kHz.
func (r Recording) At48k() []float32 { return Resample(r.Samples, r.Rate, Rate) }

// ReadWAV reads a whole WAV file, at most samplesMax samples of each channel.
func ReadWAV(r io.Reader, samplesMax int) (Recording, error) {
	w, err := NewWAV(r)
	if err != nil {
		return Recording{}, err
	}
	out := Recording{Rate: w.format.rate, Channels: w.format.channels}
	for len(out.Samples) < samplesMax {
		out.Samples, err = w.Read(out.Samples, min(samplesMax-len(out.Samples), readMax))
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return Recording{}, err
		}
	}
	return out, nil
}

// readMax is how many samples are read at once where there is no hurry.
const readMax = 4096

// WAV reads the sound of a WAV file as it comes, mixed down to one channel. Make it with NewWAV.
type WAV struct {
	r      io.Reader
	format wavFormat
	left   int64 // bytes of the sound
	mix    Mixdown
	pairs  bool // both channels are given
	block  []byte
	all    []float32 // of a read: of all channels
	rest   []float32 // to be given, and not yet asked for
}

// NewWAV reads the beginning of a RIFF WAVE file, or of one for more than 4 GiB (RF64, BW64): integer samples of 8, 16, 24 or 32 bits,
// floats of 32 or 64, mu-law, A-law, IMA and Microsoft ADPCM, 1 to 8 channels, plain or "extensible".
func NewWAV(r io.Reader) (*WAV, error) {
	var head [12]byte
	_, err := io.ReadFull(r, head[:])
	kind := string(head[:4])
	if err != nil || kind != "RIFF" && kind != "RF64" && kind != "BW64" || string(head[8:]) != "WAVE" {
		return nil, fmt.Errorf("%w: no RIFF WAVE header", ErrNotWAV)
	}
	w := &WAV{r: r}
	long := int64(math.MaxInt64) // of the data, where its own chunk has no room for that
	for {
		var chunk [8]byte
		if _, err := io.ReadFull(r, chunk[:]); err != nil {
			return nil, fmt.Errorf("%w: no data chunk", ErrNotWAV)
		}
		size := int64(binary.LittleEndian.Uint32(chunk[4:]))
		switch name := string(chunk[:4]); name {
		case "fmt ", "ds64":
			b, err := readChunk(r, size)
			if err != nil {
				return nil, err
			}
			if name == "ds64" && len(b) >= 16 {
				long = int64(binary.LittleEndian.Uint64(b[8:]) & math.MaxInt64)
			} else if w.format, err = readFormat(b[:size]); err != nil {
				return nil, err
			}
		case "data":
			if w.format.block == 0 {
				return nil, fmt.Errorf("%w: data before its format", ErrNotWAV)
			}
			if w.left = size; size == 0 || size >= 0x7ffff000 { // as programs write it that do not know, to a pipe or until they end
				w.left = long
			}
			w.left = cmp.Or(w.left, math.MaxInt64)
			return w, nil
		default:
			if n, err := io.CopyN(io.Discard, r, size+size&1); err != nil || n != size+size&1 {
				return nil, fmt.Errorf("%w: cut off in chunk %q", ErrNotWAV, chunk[:4])
			}
		}
	}
}

// Rate is the sample rate, in Hz.
func (w *WAV) Rate() int { return w.format.rate }

// Stereo has Read give a sample of each channel in turn, where the file has two; it reports whether that is so.
func (w *WAV) Stereo() bool {
	w.pairs = w.format.channels == 2
	return w.pairs
}

// Read appends the next samples, at most n of each channel that is given, to dst. It waits until they have come and returns fewer only
// at the end: io.EOF says that there are none after them. A file that is cut off is read as far as it goes.
func (w *WAV) Read(dst []float32, n int) ([]float32, error) {
	given := 1
	if w.pairs {
		given = 2
	}
	for n *= given; len(w.rest) < n; {
		blocks := int64(((n-len(w.rest))/given + w.format.frames - 1) / w.format.frames)
		want := min(blocks*int64(w.format.block), w.left)
		if int64(cap(w.block)) < want {
			w.block = make([]byte, want)
		}
		got, err := io.ReadFull(w.r, w.block[:want])
		w.left -= int64(got)
		w.all = w.format.decode(w.all[:0], w.block[:got])
		if w.pairs {
			w.rest = append(w.rest, w.all...)
		} else {
			w.rest = w.mix.Mix(w.rest, w.all, w.format.channels)
		}
		if err == nil && w.left > 0 {
			continue
		}
		if err == nil || errors.Is(err, io.ErrUnexpectedEOF) {
			err = io.EOF
		}
		if !errors.Is(err, io.EOF) {
			return dst, fmt.Errorf("wav: %w", err)
		}
		if w.left = 0; len(w.rest) <= n {
			dst, w.rest = append(dst, w.rest...), w.rest[:0]
			return dst, io.EOF
		}
	}
	dst = append(dst, w.rest[:n]...)
	w.rest = w.rest[:copy(w.rest, w.rest[n:])]
	return dst, nil
}

// readChunk reads a short chunk, and what it is filled up with to an even length.
func readChunk(r io.Reader, size int64) ([]byte, error) {
	if size < 16 || size > chunkMax {
		return nil, fmt.Errorf("%w: format chunk of %d bytes", ErrNotWAV, size)
	}
	b := make([]byte, size+size&1)
	if _, err := io.ReadFull(r, b); err != nil {
		return nil, fmt.Errorf("%w: cut off in its format", ErrNotWAV)
	}
	return b, nil
}

// WriteWAV writes mono samples as 16-bit PCM; what is beyond full scale is clipped.
func WriteWAV(w io.Writer, rate int, samples []float32) error {
	data := 2 * len(samples)
	if data > math.MaxUint32-36 {
		return errors.New("wav: more than 4 GiB")
	}
	b := make([]byte, 44, 44+data)
	copy(b, "RIFF")
	binary.LittleEndian.PutUint32(b[4:], uint32(36+data))
	copy(b[8:], "WAVEfmt ")
	binary.LittleEndian.PutUint32(b[16:], 16)
	binary.LittleEndian.PutUint16(b[20:], 1)
	binary.LittleEndian.PutUint16(b[22:], 1)
	binary.LittleEndian.PutUint32(b[24:], uint32(rate))
	binary.LittleEndian.PutUint32(b[28:], uint32(2*rate))
	binary.LittleEndian.PutUint16(b[32:], 2)
	binary.LittleEndian.PutUint16(b[34:], 16)
	copy(b[36:], "data")
	binary.LittleEndian.PutUint32(b[40:], uint32(data))
	for _, x := range samples {
		v := math.Round(max(-1, min(1, float64(x))) * 32767)
		if math.IsNaN(v) {
			v = 0
		}
		b = binary.LittleEndian.AppendUint16(b, uint16(int16(v)))
	}
	if _, err := w.Write(b); err != nil {
		return fmt.Errorf("wav: %w", err)
	}
	return nil
}
