package audiosocket

import (
	"fmt"
	"time"

	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/media/audiosocket/pacer"
	"rotunda/node/media/ingest"
)

const (
	// stopDelay is how long a session stays open after its last frame when the client has sent stop. The frames in the
	// mixer's jitter buffer are played meanwhile.
	stopDelay = 200 * time.Millisecond
	// voiceLevelMax is the quietest level that is flagged as speech, in -dBov.
	voiceLevelMax = 60
)

// opusSilence is an Opus packet with 20 ms of silence.
const opusSilence = "\xf8\xff\xfe"

// A player publishes the frames of a session's queue in real time. It creates its codec on first use.
type player struct {
	s        *Session
	encoder  *opus.Encoder
	decoder  *opus.Decoder // measures the level of the client's Opus packets
	buf      []byte
	samples  []float32
	sequence uint16
	last     time.Time // when the last frame was published
}

func (p *player) run() {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-timer.C:
		case <-p.s.wake:
		case <-p.s.done:
		}
		if p.s.ended() {
			break
		}
		frame, next := p.next(time.Now())
		if frame != nil {
			p.publish(frame)
		}
		if timer.Stop(); !next.IsZero() {
			timer.Reset(time.Until(next))
		}
	}
	p.s.mu.Lock()
	defer p.s.mu.Unlock()
	p.s.queue = pacer.Pacer{} // release the audio while Serve waits for the client
}

// next sends the marks that are due and returns the frame to publish, if there is one. It also returns when it should be
// called again, or the zero time if only new input or a new state can give it work.
func (p *player) next(now time.Time) (*pacer.Output, time.Time) {
	s := p.s
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, queued := s.queue.NextTimeout(); queued && s.cfg.Speak && s.state.Mic == MicPending {
		return nil, time.Time{}
	}
	for out, ok := s.queue.Pop(now); ok; out, ok = s.queue.Pop(now) {
		switch {
		case out.Mark != nil:
			s.sendEvent("mark", *out.Mark)
		case s.canSpeak():
			return &out, now
		case p.encoder != nil:
			p.encoder.Reset() // its lookahead holds audio from before the mute
		}
	}
	if at, queued := s.queue.NextTimeout(); queued || !s.stopping {
		return nil, at
	}
	if at := p.last.Add(stopDelay); now.Before(at) {
		return nil, at
	}
	s.Close(Stopped)
	return nil, time.Time{}
}

// publish encodes a frame if necessary and passes it to the room. It ends the session if that fails.
func (p *player) publish(frame *pacer.Output) {
	payload, samples := frame.Packet, frame.Samples
	var err error
	switch {
	case payload != nil:
		if samples, err = p.decode(payload); err != nil {
			p.s.end(Malformed, fmt.Sprintf("an Opus packet cannot be decoded: %v", err))
			return
		}
	case p.s.cfg.Send.Encoding == Opus: // the pacer's silence after clear needs no encoder
		payload = []byte(opusSilence)
	default:
		if payload, err = p.encode(samples); err != nil {
			p.s.end(Unavailable, err.Error())
			return
		}
	}
	level := pcm.Level(samples)
	p.last = time.Now()
	p.s.cfg.Publish(ingest.Packet{
		Sequence: p.sequence, Timestamp: frame.Timestamp, Payload: payload, Arrival: p.last,
		Level: level, HasLevel: true, Voice: level <= voiceLevelMax,
	})
	p.sequence++
}

func (p *player) encode(samples []float32) (payload []byte, err error) {
	if p.encoder == nil {
		if p.encoder, err = opus.NewEncoder(opus.EncoderConfig{}); err != nil {
			return nil, err
		}
		p.buf = make([]byte, opus.PacketMax)
	}
	n, err := p.encoder.Encode(samples, p.buf)
	return p.buf[:n], err
}

func (p *player) decode(payload []byte) (samples []float32, err error) {
	if p.decoder == nil {
		if p.decoder, err = opus.NewDecoder(); err != nil {
			return nil, err
		}
		p.samples = make([]float32, opus.FrameSamples)
	}
	n, err := p.decoder.Decode(payload, p.samples)
	return p.samples[:n], err
}
