package audiosocket

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"time"

	"github.com/coder/websocket"

	"rotunda"
)

const (
	// skewMax is how far a stream's timestamps may differ from the clock before the stream is aligned with it again.
	skewMax = time.Second
	// A writer that knows streamsMax streams forgets those that have been idle for streamIdleMax.
	streamsMax    = 256
	streamIdleMax = time.Minute
)

// A writer sends the messages of a session's outbox.
type writer struct {
	s        *Session
	conn     *websocket.Conn
	started  time.Time
	sequence int64
	streams  map[rotunda.UserID]*stream
	buf      []byte
}

// stream is the position of one stream on the session's timeline.
type stream struct {
	prefix    []byte // the start of each media message, up to the chunk number
	chunks    int64
	timestamp uint32        // of the last chunk, in ticks
	position  time.Duration // of the last chunk, since the session started
}

func newWriter(s *Session, conn *websocket.Conn) *writer {
	return &writer{s: s, conn: conn, started: time.Now(), streams: map[rotunda.UserID]*stream{}}
}

// run sends messages until the session has ended, and then closes the socket.
func (w *writer) run(ctx context.Context) {
	for {
		ended := w.s.ended() // read first, so that no message that was queued before the end is missed
		if m, ok := w.s.outbox.pop(); ok {
			if w.write(ctx, m) != nil {
				w.s.Close(Disconnected)
				return
			}
			continue
		}
		if ended {
			w.close(ctx, w.s.ending)
			return
		}
		select {
		case <-w.s.outbox.ready:
		case <-w.s.done:
		}
	}
}

func (w *writer) close(ctx context.Context, stop stopBody) {
	if stop.Reason == Disconnected || w.write(ctx, message{event: "stop", body: stop}) != nil {
		return
	}
	if stop.Reason == TooSlow || stop.Reason == Timeout {
		// The library waits only 5 s for the closing handshake. Wait for the client to catch up first.
		_ = w.conn.Ping(ctx)
	}
	_ = w.conn.Close(closureOf(stop.Reason).code, string(stop.Reason)+": "+stop.Message) // the library truncates the text
}

func (w *writer) write(ctx context.Context, m message) error {
	ctx = context.WithoutCancel(ctx) // Serve closes the connection; a cancelable context would allocate for each write
	b := w.buf[:0]
	switch {
	case m.chunk == nil:
		var err error
		if b, err = appendEvent(b, m); err != nil {
			return err
		}
	case w.s.cfg.Binary:
		if w.s.cfg.Receive == ReceiveSpeakers {
			b = append(append(b, byte(len(m.chunk.User))), m.chunk.User...)
		}
		w.buf = append(b, m.chunk.Payload...)
		return w.conn.Write(ctx, websocket.MessageBinary, w.buf)
	default:
		b = w.appendMedia(b, m)
	}
	w.sequence++
	b = append(append(b, `,"streamSid":"`...), w.s.id...)
	b = strconv.AppendInt(append(b, `","sequenceNumber":`...), w.sequence, 10)
	w.buf = append(b, '}')
	return w.conn.Write(ctx, websocket.MessageText, w.buf)
}

// appendEvent appends an event without the fields that all messages have, and without the closing brace.
func appendEvent(b []byte, m message) ([]byte, error) {
	b = fmt.Appendf(b, `{"event":%q`, m.event)
	key := m.event
	if id, ok := m.body.(json.RawMessage); ok {
		if id == nil {
			return b, nil
		}
		key, m.body = "id", json.RawMessage(strings.ToValidUTF8(string(id), "\ufffd"))
	}
	body, err := json.Marshal(m.body)
	return fmt.Appendf(b, `,%q:%s`, key, body), err
}

// appendMedia is like appendEvent for a chunk. Only the envelope is specific to the session.
func (w *writer) appendMedia(b []byte, m message) []byte {
	st := w.advance(m.chunk, max(0, m.at.Sub(w.started)))
	b = strconv.AppendInt(append(b, st.prefix...), st.chunks-1, 10)
	b = strconv.AppendInt(append(b, `,"timestamp":`...), st.position.Milliseconds(), 10)
	b = append(append(b, `,"payload":"`...), m.chunk.base64()...)
	return append(b, `"}`...)
}

// advance moves a chunk's stream to that chunk, which was queued at the given time since the start. The position follows
// the stream's own timestamps, so it has no jitter.
func (w *writer) advance(c *Chunk, elapsed time.Duration) *stream {
	st := w.streams[c.User]
	if st == nil {
		if len(w.streams) >= streamsMax {
			maps.DeleteFunc(w.streams, func(_ rotunda.UserID, st *stream) bool { return elapsed-st.position > streamIdleMax })
		}
		st = &stream{prefix: mediaPrefix(c.User), timestamp: c.Timestamp, position: elapsed}
		w.streams[c.User] = st
	}
	step := rotunda.DurationOf(int32(c.Timestamp - st.timestamp))
	if step < 0 || (st.position+step-elapsed).Abs() > skewMax {
		step = max(0, elapsed-st.position)
	}
	st.position += step
	st.timestamp = c.Timestamp
	st.chunks++
	return st
}

func mediaPrefix(user rotunda.UserID) []byte {
	tag, _ := json.Marshal(cmp.Or(user, "mix")) // a string cannot fail
	b := fmt.Appendf(nil, `{"event":"media","media":{"track":"inbound","tag":%s,`, tag)
	if user != "" {
		b = fmt.Appendf(b, `"user":%s,`, tag)
	}
	return append(b, `"chunk":`...)
}
