package audiosocket

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/coder/websocket"
	"golang.org/x/time/rate"

	"rotunda/internal/wait"
	"rotunda/node/media/audiosocket/pacer"
)

const (
	messageMax = 16 << 20
	// smallMessageMax is the longest message that is kept in memory for a client that cannot speak. Only PCM and μ-law
	// audio is longer, so it is also the limit for a client that sends Opus.
	smallMessageMax = 64 << 10

	// The input rate of one client. The bursts hold a full queue at 48 kHz in chunks of 20 ms with a mark after each.
	byteRate     = 2 << 20
	byteBurst    = 32 << 20
	messageRate  = 2000
	messageBurst = 30000
)

// A reader receives and handles the client's messages. It never waits for the queue, so clear is handled promptly.
type reader struct {
	s        *Session
	messages *rate.Limiter
	bytes    *rate.Limiter
	decoder  decoder
	buf      []byte
}

func newReader(s *Session) *reader {
	return &reader{
		s: s, decoder: decoder{format: s.cfg.Send},
		messages: rate.NewLimiter(messageRate, messageBurst), bytes: rate.NewLimiter(byteRate, byteBurst),
	}
}

// received records input from the client, and waits if the client exceeds its rate.
func (r *reader) received(ctx context.Context, messages, bytes int) error {
	r.s.active.Store(true)
	return errors.Join(r.messages.WaitN(ctx, messages), r.bytes.WaitN(ctx, bytes))
}

// run reads until the connection closes. After the session has ended it discards messages, so that a client that is
// blocked in a write can go on to read the reason.
func (r *reader) run(ctx context.Context, conn *websocket.Conn) {
	defer r.s.Close(Disconnected)
	for {
		kind, body, err := conn.Reader(ctx)
		if err != nil || r.received(ctx, 1, 0) != nil {
			return
		}
		whole, err := r.read(ctx, body)
		switch {
		case err != nil:
			return
		case r.s.ended():
		case !whole:
			r.decoder.reset()
			r.s.mu.Lock()
			r.s.dropAudio()
			r.s.mu.Unlock()
		default:
			r.fail(r.handle(kind, r.buf))
			wait.Notify(r.s.wake)
		}
		if cap(r.buf) > 2*smallMessageMax {
			r.buf = nil
		}
	}
}

// read reads a message into r.buf. If whole is false, the message was too long to keep and has been discarded.
func (r *reader) read(ctx context.Context, body io.Reader) (whole bool, err error) {
	r.buf, whole = r.buf[:0], true
	for size := 0; ; {
		if len(r.buf) == cap(r.buf) {
			r.buf = slices.Grow(r.buf, min(max(len(r.buf), 4<<10), messageMax+1-len(r.buf)))
		}
		n, err := body.Read(r.buf[len(r.buf):min(cap(r.buf), len(r.buf)+smallMessageMax)])
		if err != nil && !errors.Is(err, io.EOF) {
			return false, err
		}
		if err := r.received(ctx, 0, n); err != nil {
			return false, err
		}
		if size += n; size > smallMessageMax && r.s.cfg.Send.Encoding == Opus {
			r.s.end(TooLarge, "a message is larger than 64 KiB; with opus, send each packet of 20 ms in its own message, without a container")
		} else if size > messageMax {
			r.s.Close(TooLarge)
		}
		if whole = whole && (size <= smallMessageMax || r.s.acceptsAudio()); whole {
			r.buf = r.buf[:len(r.buf)+n]
		} else {
			r.buf = r.buf[:0]
		}
		if err != nil {
			return whole, nil
		}
	}
}

// fail ends the session if err is not nil.
func (r *reader) fail(err error) {
	switch {
	case err == nil:
	case errors.Is(err, pacer.ErrAudioFull), errors.Is(err, pacer.ErrMarksFull):
		r.s.end(QueueFull, err.Error())
	default:
		r.s.end(Malformed, err.Error())
	}
}

func (r *reader) handle(kind websocket.MessageType, b []byte) error {
	if kind == websocket.MessageBinary && !isJSON(b) {
		return r.handleAudio(b)
	}
	q, err := parseRequest(b)
	if err != nil {
		return err
	}
	if q.event == "media" {
		return r.handleAudio(q.audio)
	}
	s := r.s
	s.mu.Lock()
	defer s.mu.Unlock()
	switch q.event {
	case "mark":
		m := pacer.Mark{Name: q.name, Cleared: s.dropped}
		s.dropped = false
		return s.queue.PushMark(m)
	case "clear":
		r.decoder.reset()
		s.dropped = false
		s.clear()
	case "stop", "end":
		s.stopping = true
	case "ping":
		s.sendEvent("pong", q.id)
	case "pong":
	default:
		s.report(errorUnknownEvent(q.event))
	}
	return nil
}

// handleAudio queues a chunk. Chunks that will be dropped are decoded too, so that the decoder follows WAV headers and
// sample boundaries while the client is muted.
func (r *reader) handleAudio(b []byte) error {
	s := r.s
	switch {
	case len(b) == 0:
		return nil
	case s.cfg.Send.Encoding != Opus:
		r.decoder.splitter.SkipMP3 = !s.acceptsAudio()
		err := r.decoder.decode(b, func(x []float32, rate int) error {
			return s.enqueue(func() error { return s.queue.PushSamples(time.Now(), x, rate) })
		})
		r.bytes.ReserveN(time.Now(), min(r.decoder.expanded, byteBurst)) // MP3 counts with its decoded size, and delays the next read
		r.decoder.expanded = 0
		return err
	}
	if err := checkOpus(b); err != nil {
		return err
	}
	return s.enqueue(func() error { return s.queue.PushPacket(bytes.Clone(b)) })
}

// enqueue calls push with s.mu held if the client may speak, and otherwise reports that audio was dropped.
func (s *Session) enqueue(push func() error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.stopping || s.ended():
		return nil
	case !s.canSpeak():
		s.dropAudio()
		return nil
	}
	wait.Notify(s.wake)
	return push()
}

func (s *Session) acceptsAudio() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.canSpeak() && !s.ended()
}

// dropAudio records and reports that audio was dropped. The caller holds s.mu.
func (s *Session) dropAudio() {
	s.dropped = true
	switch {
	case !s.cfg.Speak:
		s.report(errorNoMicrophone)
	case s.state.Mic == MicOffStage:
		s.report(errorNotOnStage)
	default:
		s.report(errorMuted)
	}
}
