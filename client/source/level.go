package source

import (
	"errors"
	"io"

	"rotunda/node/audio/loudness"
	"rotunda/node/audio/opus"
)

// levelled levels the speech in a mono input. It compensates for the leveller's delay, so its output is the input
// rounded up to whole frames.
type levelled struct {
	in       func(out []float32) (int, error) // returns fewer samples than requested only at the end
	leveller *loudness.Leveller
	skip     int // leading frames of silence that the leveller has yet to return
	pending  int // input frames that the leveller has yet to return
}

// newLevelled levels and encodes the samples that fill produces.
func newLevelled(fill func(out []float32) (int, error)) (Source, error) {
	l := &levelled{in: fill, leveller: loudness.NewLeveller(), skip: loudness.Lookahead}
	return newEncoded(opus.FileConfig(1), l.fill)
}

// fill produces one frame.
func (l *levelled) fill(out []float32) (int, error) {
	for {
		n, err := l.in(out)
		if err != nil {
			return 0, err
		}
		if n > 0 {
			l.pending++
		} else if l.pending == 0 {
			return 0, nil
		}
		clear(out[n:])
		l.leveller.Process((*[loudness.FrameSamples]float32)(out))
		if l.skip == 0 {
			l.pending--
			return len(out), nil
		}
		l.skip--
	}
}

// decodedOgg decodes an Ogg Opus file to mono.
type decodedOgg struct {
	in       *opus.Reader
	unpacker opus.Unpacker
	ready    []float32
	ended    bool
}

func (d *decodedOgg) fill(out []float32) (int, error) {
	for len(d.ready) < len(out) && !d.ended {
		packet, err := d.in.Next()
		if d.ended = errors.Is(err, io.EOF); d.ended {
			break
		}
		if err != nil {
			return 0, err
		}
		decoded, err := d.unpacker.Unpack(packet)
		if err != nil {
			return 0, err
		}
		d.ready = append(d.ready, decoded...)
	}
	n := copy(out, d.ready)
	d.ready = d.ready[:copy(d.ready, d.ready[n:])]
	return n, nil
}
