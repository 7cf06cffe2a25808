package sink

import (
	"encoding/binary"
	"math"
	"time"

	"rotunda"
	"rotunda/node/audio/jitter"
	"rotunda/node/audio/opus"
	framing "rotunda/node/audio/opus/packet"
	"rotunda/node/audio/pcm"
)

// popsMax limits the pieces that one frame is made of. A piece lasts at least 2.5 ms.
const popsMax = 10

// player decodes a stream of packets to continuous signed 16-bit little-endian mono PCM. It produces 20 ms of audio for
// every 20 ms of the caller's clock, whether or not packets arrive. It conceals lost packets, and corrects its delay in
// pauses.
type player struct {
	buffer    *jitter.Buffer
	decoder   *opus.Decoder
	resampler *pcm.Resampler
	emit      func(frame []byte) // may retain frame

	nextPacket, nextFrame int64 // the expected sequence number, and the number of its first frame in the buffer

	clock     time.Time // start of the next frame; zero before the first call to advance
	decoded   []float32 // 48 kHz samples that have not been emitted
	resampled []float32
	unplayed  time.Duration // audible packets that were pushed and have not been played
	scratch   [opus.SamplesMax]float32
}

func newPlayer(rate int, emit func(frame []byte)) (*player, error) {
	decoder, err := opus.NewDecoder()
	return &player{buffer: jitter.New(), decoder: decoder, resampler: pcm.NewResampler(pcm.Rate, rate), emit: emit}, err
}

// push adds a packet that arrived at the time now.
func (p *player) push(now time.Time, in packet) {
	p.advance(now)
	frames := [][]byte{in.payload}
	if info, _ := framing.Parse(in.payload); info.FrameTicks == rotunda.FrameTicks && info.Frames > 1 { // merged by the node
		frames = framing.Split(in.payload)
	}
	first := p.nextFrame + (int64(in.seq)-p.nextPacket)*int64(len(frames))
	if int64(in.seq) >= p.nextPacket {
		p.nextPacket, p.nextFrame = int64(in.seq)+1, first+int64(len(frames))
	}
	for i, payload := range frames {
		f := rotunda.Frame{Seq: rotunda.Seq(first + int64(i)), Timestamp: uint32(in.at) + uint32(i*rotunda.FrameTicks), Level: in.level, Payload: payload}
		if p.buffer.Push(now, &f) != jitter.Duplicate && in.level < quietLevel {
			p.unplayed += in.duration / time.Duration(len(frames))
		}
	}
}

// advance emits the frames that start before now.
func (p *player) advance(now time.Time) {
	if p.clock.IsZero() || now.Sub(p.clock) > BacklogMax { // after a long suspension, the output could not hold the missed time
		p.clock = now
	}
	for ; p.clock.Before(now); p.clock = p.clock.Add(rotunda.FrameDuration) {
		p.fill()
		p.write(p.decoded[:opus.FrameSamples])
		p.decoded = p.decoded[:copy(p.decoded, p.decoded[opus.FrameSamples:])]
	}
}

// flush emits the audio that is still buffered.
func (p *player) flush() {
	for it, ok := p.buffer.Take(); ok; it, ok = p.buffer.Take() {
		p.decode(it)
	}
	p.write(p.decoded)
	p.decoded = p.decoded[:0]
}

// fill decodes at least one frame, and pads it with silence if necessary.
func (p *player) fill() {
	for i := 0; i < popsMax && len(p.decoded) < opus.FrameSamples; i++ {
		it := p.buffer.Pop(p.clock, len(p.decoded))
		if it.Kind == jitter.Silence {
			break
		}
		p.pad(it.Offset)
		p.decode(it)
	}
	p.pad(opus.FrameSamples - len(p.decoded))
}

// pad appends n samples of silence, if n is positive.
func (p *player) pad(n int) { p.decoded = append(p.decoded, make([]float32, max(0, n))...) }

// decode appends the audio of an item. A corrupt packet becomes silence.
func (p *player) decode(it jitter.Item) {
	if it.Kind == jitter.Play && it.Level < quietLevel {
		p.unplayed -= rotunda.DurationOf(it.Ticks)
	}
	var n int
	var err error
	switch it.Kind {
	case jitter.Repair:
		n, err = p.decoder.DecodeLost(it.Payload, p.scratch[:it.Ticks])
	case jitter.Conceal:
		n, err = p.decoder.Conceal(p.scratch[:it.Ticks])
	default:
		n, err = p.decoder.Decode(it.Payload, p.scratch[:])
	}
	if err != nil {
		p.pad(it.Ticks)
		return
	}
	if it.Adjust != 0 && pcm.Level(p.scratch[:n]) >= quietLevel {
		p.pad(min(-it.Adjust, opus.FrameSamples))
		n -= min(max(0, it.Adjust), n/2)
	}
	p.decoded = append(p.decoded, p.scratch[:n]...)
}

// write resamples, quantizes and emits samples.
func (p *player) write(samples []float32) {
	p.resampled = p.resampler.Add(p.resampled[:0], samples)
	frame := make([]byte, 0, 2*len(p.resampled))
	for _, v := range p.resampled {
		frame = binary.LittleEndian.AppendUint16(frame, uint16(int16(math.Round(float64(max(-1, min(1, v)))*math.MaxInt16))))
	}
	p.emit(frame)
}
