package meshtest

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/coder/websocket"

	"rotunda/node/audio/pcm"
)

// SocketRate is the sample rate of the test sockets.
const SocketRate = 16000

// SocketState is the state of a socket's own user.
type SocketState struct {
	Role            string
	Muted, CanSpeak bool
}

// socketMessage is a text message from a node.
type socketMessage struct {
	Event string
	Start struct {
		State SocketState
		URLs  []string
	}
	Media struct {
		Tag     string
		Payload []byte
	}
	State     SocketState
	Reconnect struct{ URL string }
	Error     struct{ Code string }
	Stop      struct{ Reason string }
}

// Socket is a client of the audio socket that receives PCM at SocketRate.
type Socket struct {
	m     *Mesh
	conn  *websocket.Conn
	URLs  []string    // from the start message
	First SocketState // from the start message

	mu        sync.Mutex // guards what follows
	state     SocketState
	Audio     map[string][]float32 // by tag
	Reconnect string
	Errors    []string // the codes of error events
	stopped   string
	onAudio   func(tag string, samples []float32)
}

// DialSocket requests a socket once. It returns the connection, or else the response and its body.
func (u *User) DialSocket(room, query string, client *http.Client) (*websocket.Conn, *http.Response, string) {
	u.T().Helper()
	ctx, cancel := context.WithTimeout(u.T().Context(), WaitMax)
	defer cancel()
	conn, res, err := websocket.Dial(ctx, u.Base+"/v1/rooms/"+room+"/audio?token="+u.Token()+"&"+query, &websocket.DialOptions{HTTPClient: client})
	if err == nil {
		u.T().Cleanup(func() { conn.CloseNow() })
		return conn, res, ""
	}
	if res == nil {
		u.T().Fatal(err)
	}
	body, _ := io.ReadAll(res.Body)
	return nil, res, string(body)
}

// ConnectSocket opens a socket, and fails the test if it is refused.
func (u *User) ConnectSocket(room, query string) (conn *websocket.Conn) {
	u.T().Helper()
	var res *http.Response
	var body string
	u.mesh.send("a socket", func() (unavailable bool) {
		conn, res, body = u.DialSocket(room, query, u.HTTP)
		return res.StatusCode == http.StatusServiceUnavailable
	})
	if conn == nil {
		u.T().Fatalf("the socket is refused: %d %s", res.StatusCode, body)
	}
	return conn
}

// OpenSocket opens a socket and reads it until the test ends.
func (u *User) OpenSocket(room, query string) *Socket {
	u.T().Helper()
	s := &Socket{m: u.mesh, conn: u.ConnectSocket(room, "rate=16000&"+query), Audio: map[string][]float32{}}
	start, err := s.read()
	noError(u.T(), err)
	s.URLs, s.First, s.state = start.Start.URLs, start.Start.State, start.Start.State
	go func() {
		for msg, err := s.read(); err == nil; msg, err = s.read() {
			s.receive(msg)
		}
	}()
	return s
}

func (s *Socket) read() (msg socketMessage, err error) {
	_, b, err := s.conn.Read(context.Background())
	if err != nil {
		return msg, err
	}
	err = json.Unmarshal(b, &msg)
	return msg, err
}

func (s *Socket) receive(msg socketMessage) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch msg.Event {
	case "media":
		x := PCMSamples(msg.Media.Payload)
		s.Audio[msg.Media.Tag] = append(s.Audio[msg.Media.Tag], x...)
		if s.onAudio != nil {
			s.onAudio(msg.Media.Tag, x)
		}
	case "state":
		s.state = msg.State
	case "reconnect":
		s.Reconnect = msg.Reconnect.URL
	case "error":
		s.Errors = append(s.Errors, msg.Error.Code)
	case "stop":
		s.stopped = msg.Stop.Reason
	}
}

// PCMSamples decodes 16-bit little-endian PCM.
func PCMSamples(b []byte) []float32 {
	x := make([]float32, len(b)/2)
	for i := range x {
		x[i] = float32(int16(binary.LittleEndian.Uint16(b[2*i:]))) / 32768
	}
	return x
}

// Await waits for a condition on the socket's fields.
func (s *Socket) Await(what string, holds func() bool) {
	s.m.t.Helper()
	s.m.AwaitEvery(50*time.Millisecond, what, func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return holds()
	})
}

// AwaitState waits until the socket reports a state.
func (s *Socket) AwaitState(want SocketState) {
	s.m.t.Helper()
	s.Await("the socket reports the role "+want.Role+" and the expected mute", func() bool { return s.state == want })
}

// AwaitStop waits until the socket stops, and checks the reason.
func (s *Socket) AwaitStop(reason string) {
	s.m.t.Helper()
	s.Await("the socket stops", func() bool { return s.stopped != "" })
	if s.stopped != reason {
		s.m.t.Errorf("the socket stopped with %q, want %q", s.stopped, reason)
	}
}

// SocketAmplitude returns the amplitude of a tone in samples at SocketRate.
func SocketAmplitude(x []float32, hertz float64) float64 {
	return pcm.ToneAmplitude(x, hertz*pcm.Rate/SocketRate)
}

// AwaitTones waits until the end of a stream contains exactly the given ones of the test tones.
func (s *Socket) AwaitTones(tag string, want ...float64) {
	s.m.t.Helper()
	s.Await("the stream "+tag+" has the expected tones", func() bool {
		x := s.Audio[tag]
		return len(x) >= SocketRate/5 && !slices.ContainsFunc([]float64{440, 1000, 1500}, func(hertz float64) bool {
			amplitude := SocketAmplitude(x[len(x)-SocketRate/5:], hertz)
			return slices.Contains(want, hertz) && amplitude < 0.06 || !slices.Contains(want, hertz) && amplitude > 0.008
		})
	})
}

// ReceivedTone reports whether any 100 ms of any stream have contained a tone.
func (s *Socket) ReceivedTone(hertz float64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, x := range s.Audio {
		for window := range slices.Chunk(x, SocketRate/10) {
			if len(window) == SocketRate/10 && SocketAmplitude(window, hertz) > 0.04 {
				return true
			}
		}
	}
	return false
}

// PCMTone returns a tone as PCM at SocketRate.
func PCMTone(hertz float64, d time.Duration) (b []byte) {
	x := make([]float32, d*SocketRate/time.Second)
	(&pcm.Tone{Hertz: hertz * pcm.Rate / SocketRate, Amplitude: toneAmplitude}).Fill(x)
	for _, v := range x {
		b = binary.LittleEndian.AppendUint16(b, uint16(pcm.ToInt16(v)))
	}
	return b
}

func (s *Socket) Write(kind websocket.MessageType, b []byte) {
	s.m.t.Helper()
	noError(s.m.t, s.conn.Write(s.m.t.Context(), kind, b))
}

// SayTone queues a tone that lasts longer than any test waits.
func (s *Socket) SayTone(hertz float64) {
	s.m.t.Helper()
	s.Write(websocket.MessageBinary, slices.Repeat(PCMTone(hertz, time.Second), 2*int(WaitMax/time.Second)))
}

var (
	ListeningState = SocketState{Role: "listener"}
	SpeakingState  = SocketState{Role: "speaker", CanSpeak: true}
)

// SpeakOverSocket opens a socket with a microphone for a user on stage. The node unmutes the user.
func (u *User) SpeakOverSocket(room, query string) *Socket {
	u.T().Helper()
	s := u.OpenSocket(room, "speak=true&"+query)
	s.AwaitState(SpeakingState)
	return s
}

// OnAudio makes the socket call f with all audio that arrives from now on.
func (s *Socket) OnAudio(f func(tag string, samples []float32)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.onAudio = f
}
