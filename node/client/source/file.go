package source

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"rotunda"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
)

// fileEncoding is for files that cannot be sent as they are. It suits music too. Its packets are small enough for a room in which nobody
// else speaks to forward them without re-encoding.
var fileEncoding = opus.EncoderConfig{Application: opus.Music, Bitrate: 40000, LossPercent: -1}

// openSound opens a file, a named pipe, or stdin ("-"). The sound is read while it is said, so it need not be complete yet.
func openSound(ctx context.Context, stdin io.Reader, path string) (Sound, error) {
	type opened struct {
		s   Sound
		err error
	}
	done := make(chan opened, 1)
	go func() { // a read that waits for a pipe's first bytes cannot be interrupted
		s, err := readSound(stdin, path)
		done <- opened{s, err}
	}()
	select {
	case o := <-done:
		return o.s, o.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func readSound(stdin io.Reader, path string) (Sound, error) {
	in, name := stdin, "stdin"
	if path != "-" {
		f, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		in, name = closing{f}, path
	}
	buffered := bufio.NewReader(in)
	start, err := buffered.Peek(4)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	var s Sound
	switch string(start) {
	case "OggS":
		s, err = newPackets(buffered)
	case "RIFF", "RF64", "BW64":
		s, err = newSamples(buffered)
	case "":
		return nil, fmt.Errorf("there is nothing in %s", name)
	default:
		err = errors.New("it is neither WAV nor Ogg Opus")
	}
	if err != nil {
		return nil, fmt.Errorf("%s cannot be read: %w\n%s", name, err, conversion(path))
	}
	return s, nil
}

// conversion names the command that converts a file to a format that is read here.
func conversion(path string) string {
	if path == "-" {
		return "ffmpeg converts it on the way: … | ffmpeg -i - -f wav - | rotunda speak … --file -"
	}
	to := strings.TrimSuffix(path, filepath.Ext(path)) + ".opus"
	if to == path {
		to = strings.TrimSuffix(path, ".opus") + "-new.opus"
	}
	return fmt.Sprintf("ffmpeg converts it: ffmpeg -i %s %s", quoted(path), quoted(to))
}

// quoted returns a file's name for a shell.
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

// closing closes a file after its last byte was read.
type closing struct{ *os.File }

func (c closing) Read(b []byte) (int, error) {
	n, err := c.File.Read(b)
	if err != nil {
		_ = c.Close() // nothing was written
	}
	return n, err
}

// samples reads a WAV file of one channel.
type samples struct {
	in    *pcm.WAV
	to48k *pcm.Resampler
	piece []float32
	ready []float32
	ended bool
}

// newSamples reads the beginning of a WAV file.
func newSamples(r io.Reader) (Sound, error) {
	in, err := pcm.NewWAV(r)
	if err != nil {
		return nil, err
	}
	s := samples{in: in, to48k: pcm.NewResampler(in.Rate(), pcm.Rate)}
	if in.Stereo() {
		return newPairs(s)
	}
	return newEncoded(fileEncoding, s.fill)
}

// pieces is how many pieces of a WAV file are read for each second. A short piece keeps the delay of a live pipe small.
const pieces = 50

func (s *samples) fill(out []float32) (int, error) {
	for len(s.ready) < len(out) && !s.ended {
		var err error
		s.piece, err = s.in.Read(s.piece[:0], s.in.Rate()/pieces)
		s.ready = s.to48k.Add(s.ready, s.piece)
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
func (s *samples) take(out []float32) int {
	n := copy(out, s.ready)
	s.ready = s.ready[:copy(s.ready, s.ready[n:])]
	return n
}

// pairs reads a WAV file of two channels. It sends two only while they differ: many talks are one voice recorded in stereo.
type pairs struct {
	samples
	right   *pcm.Resampler
	mix     pcm.Mixdown
	encoder *opus.Encoder
	wide    bool // two channels are sent
	mono    []float32
	sides   [2][]float32
}

func newPairs(s samples) (Sound, error) {
	p := &pairs{samples: s, right: pcm.NewResampler(s.in.Rate(), pcm.Rate)}
	encoding := fileEncoding
	encoding.Stereo, encoding.Bitrate = true, 2*fileEncoding.Bitrate
	e, err := newEncoded(encoding, p.fill)
	if err != nil {
		return nil, err
	}
	p.encoder = e.encoder
	return e, p.encoder.Spread(false)
}

func (p *pairs) fill(out []float32) (int, error) {
	for len(p.ready) < len(out) && !p.ended {
		var err error
		p.piece, err = p.in.Read(p.piece[:0], p.in.Rate()/pieces)
		if err != nil && !errors.Is(err, io.EOF) {
			return 0, err
		}
		p.mono = p.mix.Mix(p.mono[:0], p.piece, 2)
		left, right := p.sides[0][:0], p.sides[1][:0]
		for i, v := range p.mono {
			if p.mix.Apart() { // a room with two voices mixes both channels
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
	if wide := p.mix.Wide(); wide != p.wide {
		p.wide, err = wide, p.encoder.Spread(wide)
	}
	return p.take(out), err
}

// packets reads an Opus file. It sends packets unchanged if the mesh carries them and they sound the same there. It encodes all other
// packets again. Of the empty packets of a pause it sends the first, as browsers do: players then fill the gap with the noise of the room, and do
// not take it for a loss.
type packets struct {
	in       *opus.Reader
	unpacker opus.Unpacker
	ready    []float32        // samples to encode again
	anew     *encoded         // encodes them
	stream   *opus.Head       // the stream that is encoded again
	held     *opus.FilePacket // is sent after the ready samples
	pauses   bool             // the packet before was an empty one
	ended    bool
}

// newPackets reads the beginning of an Opus file.
func newPackets(r io.Reader) (Sound, error) {
	in, err := opus.NewReader(r)
	if err != nil {
		return nil, err
	}
	p := &packets{in: in}
	p.anew, err = newEncoded(fileEncoding, func(out []float32) (int, error) {
		n := copy(out, p.ready)
		p.ready = p.ready[:copy(p.ready, p.ready[n:])]
		return n, nil
	})
	return p, err
}

// travels reports whether the mesh carries a packet unchanged: it has 20, 40 or 60 ms and is small enough.
func travels(p opus.FilePacket) bool {
	return p.Head.Gain == 0 && p.Ticks%rotunda.FrameTicks == 0 && p.Ticks <= 3*rotunda.FrameTicks && len(p.Payload) <= rotunda.PayloadMax
}

func (p *packets) next() (utterance, error) {
	for {
		if len(p.ready) >= opus.FrameSamples || len(p.ready) > 0 && (p.held != nil || p.ended) {
			return p.anew.next()
		}
		packet := p.held
		if p.held = nil; packet == nil {
			if p.ended {
				return utterance{}, io.EOF
			}
			next, err := p.in.Next()
			if errors.Is(err, io.EOF) {
				p.ended = true
				continue
			}
			if err != nil {
				return utterance{}, err
			}
			packet = &next
			if p.stream != next.Head && travels(next) && len(p.ready) > 0 {
				p.held = packet
				continue
			}
		}
		heard, err := p.unpacker.Unpack(*packet)
		if err != nil {
			return utterance{}, err
		}
		if p.stream == packet.Head || !travels(*packet) || p.unpacker.Apart() { // a room with two voices mixes both channels
			p.stream = packet.Head
			p.ready = append(p.ready, heard...)
			continue
		}
		u := utterance{payload: packet.Payload, duration: time.Duration(packet.Ticks) * time.Second / rotunda.ClockRate, level: pcm.Level(heard)}
		empty := len(packet.Payload) <= dtxMax
		if empty && p.pauses {
			u.payload = nil
		}
		p.pauses = empty
		return u, nil
	}
}

// aheadMax is how many packets are read before they are due. They bridge a slow disk, or a pause of the program at the other end of a
// pipe.
const aheadMax = 10

// ahead reads a sound on a goroutine of its own until the sound or ctx ends, because a read from a pipe cannot be interrupted.
func ahead(ctx context.Context, s Sound) <-chan made {
	out := make(chan made, aheadMax)
	go func() {
		for {
			u, err := s.next()
			u.payload = bytes.Clone(u.payload)
			select {
			case out <- made{u, err}:
			case <-ctx.Done():
				return
			}
			if err != nil {
				return
			}
		}
	}()
	return out
}

// made is one result of next.
type made struct {
	utterance
	err error
}
