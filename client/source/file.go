package source

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"rotunda"
	"rotunda/node/audio/demux"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/opus/packet"
	"rotunda/node/audio/pcm"
)

// openFile opens a file, a named pipe, or stdin ("-"). The input is streamed, so it need not be complete yet.
func openFile(ctx context.Context, o Options) (Source, error) {
	type opened struct {
		s   Source
		err error
	}
	if o.PCM != 0 && !isRegular(o) { // the writer may have nothing to say until the speaker is on stage
		if _, err := os.Stat(o.File); o.File != "-" && err != nil {
			return nil, err
		}
		return &deferred{open: func() (Source, error) { return readHeader(ctx, o) }}, nil
	}
	done := make(chan opened, 1)
	go func() { // a read that waits for a pipe's first bytes cannot be interrupted
		s, err := readHeader(ctx, o)
		done <- opened{s, err}
	}()
	select {
	case o := <-done:
		return o.s, o.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// deferred is a source that is opened when its first packet is needed.
type deferred struct {
	open   func() (Source, error)
	source Source
}

func (d *deferred) next() (chunk, error) {
	if d.source == nil {
		s, err := d.open()
		if err != nil {
			return chunk{}, err
		}
		d.source = s
	}
	return d.source.next()
}

// isRegular reports whether the input is a regular file, and not a pipe or a device.
func isRegular(o Options) bool {
	stat := func() (os.FileInfo, error) { return os.Stat(o.File) }
	if o.File == "-" {
		f, ok := o.Stdin.(*os.File)
		if !ok {
			return false
		}
		stat = f.Stat
	}
	info, err := stat()
	return err == nil && info.Mode().IsRegular()
}

// readHeader opens the input and detects its format.
func readHeader(ctx context.Context, o Options) (Source, error) {
	in, name := o.Stdin, "stdin"
	if o.File != "-" {
		f, err := os.Open(o.File)
		if err != nil {
			return nil, err
		}
		context.AfterFunc(ctx, func() { _ = f.Close() }) // the file is read-only
		in, name = f, o.File
	}
	consumed := &prefix{limit: replayMax}
	buffered := bufio.NewReader(io.TeeReader(in, consumed))
	start, err := buffered.Peek(4)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if len(start) == 0 {
		return nil, fmt.Errorf("%s is empty", name)
	}
	s, unsupported := decode(string(start), buffered, o)
	if unsupported == nil {
		return s, nil
	}
	switch {
	case o.File != "-" && isRegular(o):
		s, err = openConverted(ctx, o.File, nil, o.Level)
	case consumed.truncated:
		err = unsupported
	default:
		s, err = openPiped(ctx, consumed.replay(in), o.Level)
	}
	if errors.Is(err, errNoFFmpeg) {
		return nil, fmt.Errorf("%s cannot be read: %w\n%s", name, unsupported, conversionHint(o.File))
	}
	if err != nil {
		return nil, fmt.Errorf("%s cannot be read: %w", name, err)
	}
	return s, nil
}

// decode returns a source for the formats that need no ffmpeg. magic is the first four bytes of r. A header takes
// precedence over o.PCM, because programs such as espeak-ng always write one.
func decode(magic string, r io.Reader, o Options) (Source, error) {
	switch {
	case magic == "OggS":
		return newOggOpus(r, o.Level, isRegular(o))
	case magic == "RIFF", magic == "RF64", magic == "BW64", o.PCM != 0:
		return newSequence(r, o)
	}
	if o.File != "-" && isRegular(o) && hasFFmpeg() { // ffmpeg removes the padding of an MP3 file
		return nil, errNeedsFFmpeg
	}
	s, err := newSequence(r, o)
	if errors.Is(err, demux.ErrFormat) {
		err = errNeedsFFmpeg
	}
	return s, err
}

var errNeedsFFmpeg = errors.New("it is not WAV, MP3 or Ogg Opus")

// conversionHint explains how to play a format that needs ffmpeg.
func conversionHint(path string) string {
	const install = "other formats need ffmpeg: install it and put it in PATH"
	if path == "-" {
		return install + ", or use --pcm RATE if the input is raw PCM"
	}
	to := strings.TrimSuffix(path, filepath.Ext(path)) + ".opus"
	if to == path {
		to = strings.TrimSuffix(path, ".opus") + "-new.opus"
	}
	return fmt.Sprintf("%s, or convert the file on another machine with: ffmpeg -i %s %s", install, quoted(path), quoted(to))
}

// quoted quotes a file name for a shell.
func quoted(name string) string {
	plain := func(r rune) bool {
		return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r > 0x7f || strings.ContainsRune("/._-+,:@%", r)
	}
	if strings.HasPrefix(name, "-") {
		name = "./" + name
	}
	if strings.TrimFunc(name, plain) == "" {
		return name
	}
	return "'" + strings.ReplaceAll(name, "'", `'\''`) + "'"
}

// monoWAV reads a WAV file as mono.
type monoWAV struct {
	in    *pcm.WAV
	to48k *pcm.Resampler
	mix   pcm.Mixdown
	piece []float32
	mono  []float32 // piece, mixed down
	ready []float32
	ended bool
}

// newWAV reads the header of a WAV file.
func newWAV(r io.Reader, level bool) (Source, error) {
	in, err := pcm.NewWAV(r)
	if err != nil {
		return nil, err
	}
	s := monoWAV{in: in, to48k: pcm.NewResampler(in.Rate(), pcm.Rate)}
	if level {
		return newLevelled(s.fill)
	}
	if in.Stereo() {
		return newStereoWAV(s)
	}
	return newEncoded(opus.FileConfig(1), s.fill)
}

// readsPerSecond is the number of reads per second of WAV audio. Short reads keep the delay of a live pipe low.
const readsPerSecond = 50

func (s *monoWAV) fill(out []float32) (int, error) {
	for len(s.ready) < len(out) && !s.ended {
		var err error
		s.piece, err = s.in.Read(s.piece[:0], s.in.Rate()/readsPerSecond)
		mono := s.piece
		if s.in.Stereo() {
			s.mono = s.mix.Mix(s.mono[:0], s.piece, 2)
			mono = s.mono
		}
		s.ready = s.to48k.Add(s.ready, mono)
		switch {
		case errors.Is(err, io.EOF):
			s.ended, s.ready = true, s.to48k.End(s.ready)
		case err != nil:
			return 0, err
		}
	}
	return s.take(out), nil
}

// take moves ready samples to out, as many as fit.
func (s *monoWAV) take(out []float32) int {
	n := copy(out, s.ready)
	s.ready = s.ready[:copy(s.ready, s.ready[n:])]
	return n
}

// stereoWAV reads a stereo WAV file. It sends stereo only while the channels differ, because many stereo files contain
// the same speech on both channels.
type stereoWAV struct {
	monoWAV
	right   *pcm.Resampler
	encoder *opus.Encoder
	stereo  bool // two channels are sent
	sides   [2][]float32
}

func newStereoWAV(s monoWAV) (Source, error) {
	p := &stereoWAV{monoWAV: s, right: pcm.NewResampler(s.in.Rate(), pcm.Rate)}
	e, err := newEncoded(opus.FileConfig(2), p.fill)
	if err != nil {
		return nil, err
	}
	p.encoder = e.encoder
	return e, p.encoder.Spread(false)
}

func (p *stereoWAV) fill(out []float32) (int, error) {
	for len(p.ready) < len(out) && !p.ended {
		var err error
		p.piece, err = p.in.Read(p.piece[:0], p.in.Rate()/readsPerSecond)
		if err != nil && !errors.Is(err, io.EOF) {
			return 0, err
		}
		p.mono = p.mix.Mix(p.mono[:0], p.piece, 2)
		left, right := p.sides[0][:0], p.sides[1][:0]
		for i, v := range p.mono {
			if p.mix.OutOfPhase() { // the channels would cancel out in a room's mono mix
				p.piece[2*i], p.piece[2*i+1] = v, v
			}
			left, right = append(left, p.piece[2*i]), append(right, p.piece[2*i+1])
		}
		p.sides = [2][]float32{left, right}
		left, right = p.to48k.Add(nil, left), p.right.Add(nil, right)
		if p.ended = err != nil; p.ended {
			left, right = p.to48k.End(left), p.right.End(right)
		}
		for i := range left {
			p.ready = append(p.ready, left[i], right[i])
		}
	}
	var err error
	if wide := p.mix.Wide(); wide != p.stereo {
		p.stereo, err = wide, p.encoder.Spread(wide)
	}
	return p.take(out), err
}

// oggOpus reads an Ogg Opus file. It sends packets unchanged if the mesh can carry them and they would sound the same;
// it re-encodes all others. Like a browser, it sends only the first DTX packet of a pause, so that players fill the gap
// with comfort noise and do not treat it as loss.
type oggOpus struct {
	in        *opus.Reader
	unpacker  opus.Unpacker
	ready     []float32        // samples to re-encode
	reencoder *encoded         // encodes the ready samples
	stream    *opus.Head       // the logical stream that is being re-encoded
	held      *opus.FilePacket // packet to send after the ready samples
	pauses    bool             // the previous packet was DTX
	ended     bool
}

// newOggOpus reads the header of an Ogg Opus file. Unless it is a regular file, it may end in the middle of a page.
func newOggOpus(r io.Reader, level, regular bool) (Source, error) {
	in, err := opus.NewReader(r)
	if err != nil {
		return nil, err
	}
	if level {
		s, err := newLevelled((&decodedOgg{in: in}).fill)
		return wholeOgg{s, in, regular}, err
	}
	p := &oggOpus{in: in}
	p.reencoder, err = newEncoded(opus.FileConfig(1), func(out []float32) (int, error) {
		n := copy(out, p.ready)
		p.ready = p.ready[:copy(p.ready, p.ready[n:])]
		return n, nil
	})
	return wholeOgg{p, in, regular}, err
}

// wholeOgg is a source that ends with an error if a part of its file could not be played.
type wholeOgg struct {
	Source
	in      *opus.Reader
	regular bool
}

func (w wholeOgg) next() (chunk, error) {
	c, err := w.Source.next()
	if errors.Is(err, io.EOF) && w.in.Skipped() {
		err = errors.New("the Ogg file is damaged or continues with another codec, and a part was not played")
	} else if errors.Is(err, io.EOF) && w.regular && w.in.Damaged() {
		err = errDamaged
	}
	return c, err
}

// forwardable reports whether the mesh can carry a packet unchanged: it needs no gain, lasts 20, 40 or 60 ms and is
// small enough.
func forwardable(p opus.FilePacket) bool {
	return p.Head.Gain == 0 && p.Ticks%rotunda.FrameTicks == 0 && p.Ticks <= 3*rotunda.FrameTicks && len(p.Payload) <= rotunda.PayloadMax
}

func (p *oggOpus) next() (chunk, error) {
	for {
		if len(p.ready) >= opus.FrameSamples || len(p.ready) > 0 && (p.held != nil || p.ended) {
			return p.reencoder.next()
		}
		read := p.held
		if p.held = nil; read == nil {
			if p.ended {
				return chunk{}, io.EOF
			}
			next, err := p.in.Next()
			if errors.Is(err, io.EOF) {
				p.ended = true
				continue
			}
			if err != nil {
				return chunk{}, err
			}
			read = &next
			if p.stream != next.Head && forwardable(next) && len(p.ready) > 0 {
				p.held = read
				continue
			}
		}
		decoded, err := p.unpacker.Unpack(*read)
		if err != nil {
			return chunk{}, err
		}
		if p.stream == read.Head || !forwardable(*read) || p.unpacker.OutOfPhase() { // re-encode out-of-phase audio too, because it would cancel out in the mono mix
			p.stream = read.Head
			p.ready = append(p.ready, decoded...)
			continue
		}
		u := chunk{payload: read.Payload, duration: rotunda.DurationOf(read.Ticks), level: pcm.Level(decoded)}
		empty := packet.IsDTX(u.payload)
		if empty && p.pauses {
			u.payload = nil
		}
		p.pauses = empty
		return u, nil
	}
}
