package audiosocket

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coder/websocket"

	"rotunda"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/media/ingest"
)

// pipeListener accepts the connections that are sent to it.
type pipeListener chan net.Conn

func (l pipeListener) Accept() (net.Conn, error) {
	if c, ok := <-l; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}
func (l pipeListener) Close() error   { close(l); return nil }
func (l pipeListener) Addr() net.Addr { return &net.TCPAddr{} }

// socket is a session and its client. They use the real HTTP server and WebSocket library over an unbuffered pipe, in a
// synctest bubble.
type socket struct {
	*Session
	t        *testing.T
	conn     *websocket.Conn
	shutdown context.CancelFunc
	served   chan Reason

	mu       sync.Mutex
	packets  []ingest.Packet
	messages []string // a binary message starts with "binary:"
	err      error    // that ended the client's read loop
}

var onStage = State{rotunda.Speaker, MicOpen}

// dial connects a client that does not read yet.
func dial(t *testing.T, query string, state State) *socket {
	values, _ := url.ParseQuery(query)
	options, err := ParseOptions(values)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	s := &socket{t: t, shutdown: cancel, served: make(chan Reason, 1)}
	s.Session = New(Config{Options: options, Room: "standup", User: "bot", URLs: []string{"ws://b/audio"}, Publish: func(p ingest.Packet) {
		s.mu.Lock()
		defer s.mu.Unlock()
		p.Payload = slices.Clone(p.Payload)
		s.packets = append(s.packets, p)
	}})
	s.id = "ID"
	s.SetState(state)
	l := make(pipeListener)
	server := &http.Server{ReadTimeout: time.Second, WriteTimeout: time.Second, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.served <- s.Serve(ctx, w, r)
		close(s.served)
	})}
	go func() { _ = server.Serve(l) }()
	transport := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) {
		a, b := net.Pipe()
		l <- b
		return a, nil
	}}
	s.conn, _, err = websocket.Dial(t.Context(), "ws://node/audio", &websocket.DialOptions{
		HTTPClient: &http.Client{Transport: transport}, HTTPHeader: http.Header{"Origin": {"https://app.example"}},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = s.conn.CloseNow()
		_ = server.Close()
		<-s.served
	})
	synctest.Wait()
	return s
}

// connect connects a client that reads, and discards the start message.
func connect(t *testing.T, query string, state State) *socket {
	s := dial(t, query, state)
	s.startReading()
	s.take()
	return s
}

func (s *socket) startReading() {
	go func() {
		for {
			kind, b, err := s.conn.Read(context.Background())
			s.mu.Lock()
			if s.err = err; kind == websocket.MessageBinary {
				s.messages = append(s.messages, "binary:"+string(b))
			} else if err == nil {
				s.messages = append(s.messages, string(b))
			}
			s.mu.Unlock()
			if err != nil {
				return
			}
		}
	}()
}

// take returns the messages since its last call.
func (s *socket) take() []string {
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	messages := s.messages
	s.messages = nil
	return messages
}

// want checks the messages since the last call. It ignores the fields that all messages have.
func (s *socket) want(want ...string) {
	s.t.Helper()
	got := s.take()
	for i, m := range got {
		if body, _, ok := strings.Cut(m, `,"streamSid":"ID","sequenceNumber":`); ok && json.Valid([]byte(m)) {
			got[i] = body + "}"
		}
	}
	if !slices.Equal(got, want) {
		s.t.Errorf("got messages\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// wantClosed waits for Serve to return, and checks the stop message and the close frame.
func (s *socket) wantClosed(reason Reason, code websocket.StatusCode, text string) {
	s.t.Helper()
	if got := <-s.served; got != reason {
		s.t.Errorf("Serve = %s, want %s", got, reason)
	}
	var last struct{ Stop stopBody }
	if messages := s.take(); len(messages) > 0 {
		_ = json.Unmarshal([]byte(messages[len(messages)-1]), &last)
	}
	if last.Stop.Reason != reason || !strings.Contains(last.Stop.Message, text) {
		s.t.Errorf("stop = %+v, want %s with %q", last.Stop, reason, text)
	}
	var closed websocket.CloseError
	if !errors.As(s.err, &closed) || closed.Code != code || !strings.HasPrefix(closed.Reason, string(reason)+": ") {
		s.t.Errorf("the client got %v, want code %d and reason %s", s.err, code, reason)
	}
}

func (s *socket) write(kind websocket.MessageType, b []byte) {
	s.t.Helper()
	if err := s.conn.Write(s.t.Context(), kind, b); err != nil {
		s.t.Fatal(err)
	}
}

func (s *socket) text(m string)    { s.write(websocket.MessageText, []byte(m)) }
func (s *socket) binary(b []byte)  { s.write(websocket.MessageBinary, b) }
func (s *socket) mark(name string) { s.text(`{"event":"mark","mark":{"name":"` + name + `"}}`) }
func (s *socket) media(b []byte)   { s.text(mediaMessage(b)) }
func mediaMessage(b []byte) string {
	return `{"event":"media","streamSid":"ID","media":{"payload":"` + base64.StdEncoding.EncodeToString(b) + `"}}`
}

func (s *socket) published() []ingest.Packet {
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.packets)
}

// heard decodes the published packets, which must be consecutive frames of 20 ms.
func (s *socket) heard() (audio []float32) {
	s.t.Helper()
	decoder, err := opus.NewDecoder()
	if err != nil {
		s.t.Fatal(err)
	}
	samples := make([]float32, opus.FrameSamples)
	for i, p := range s.published() {
		if n, err := decoder.Decode(p.Payload, samples); n != len(samples) || err != nil || p.Sequence != uint16(i) || len(p.Payload) > opus.PacketMax {
			s.t.Fatalf("packet %d: sequence number %d, %d bytes, %d samples, error %v", i, p.Sequence, len(p.Payload), n, err)
		}
		audio = append(audio, samples...)
	}
	return audio
}

// speech returns synthetic speech in a format, and the same at 48 kHz.
func speech(f Format, d time.Duration) (payload []byte, samples []float32) {
	samples = pcm.Speech(1, int(d*pcm.Rate/time.Second))
	return NewConverter(f).Convert(samples), samples
}
