package node

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/coder/websocket"

	"rotunda/control/auth/token"
	"rotunda/node/audio/pcm"
)

// socketRate is the sample rate of the test sockets.
const socketRate = 16000

// socketState is the state of a socket's own user.
type socketState struct {
	Role            string
	Muted, CanSpeak bool
}

// socketMessage is a text message from a node.
type socketMessage struct {
	Event string
	Start struct {
		State socketState
		URLs  []string
	}
	Media struct {
		Tag     string
		Payload []byte
	}
	State     socketState
	Reconnect struct{ URL string }
	Stop      struct{ Reason string }
}

// testSocket is a client of the audio socket that receives PCM at socketRate.
type testSocket struct {
	m     *testMesh
	conn  *websocket.Conn
	urls  []string    // from the start message
	first socketState // from the start message

	mu        sync.Mutex // guards what follows
	state     socketState
	audio     map[string][]float32 // by tag
	reconnect string
	stopped   string
	onAudio   func(tag string, samples []float32)
}

// withToken returns a user of a node whose token has the given claims.
func (m *testMesh) withToken(node int, c token.Claims) *person {
	c.Issued, c.ID = time.Now().UTC().Truncate(time.Second), rand.Text()
	c.Expires = c.Issued.Add(time.Hour)
	raw, err := m.nodes[0].settings.Load().keys.signer.Mint(c)
	must(m.t, err)
	return &person{m: m, url: m.urls[node], User: string(c.User), Token: raw}
}

// dialSocket requests a socket once. It returns the connection, or else the response and its body.
func (p *person) dialSocket(room, query string, client *http.Client) (*websocket.Conn, *http.Response, string) {
	p.m.t.Helper()
	ctx, cancel := context.WithTimeout(p.m.t.Context(), patience)
	defer cancel()
	conn, res, err := websocket.Dial(ctx, p.url+"/v1/rooms/"+room+"/audio?token="+p.Token+"&"+query, &websocket.DialOptions{HTTPClient: client})
	if err == nil {
		p.m.t.Cleanup(func() { conn.CloseNow() })
		return conn, res, ""
	}
	if res == nil {
		p.m.t.Fatal(err)
	}
	body, _ := io.ReadAll(res.Body)
	return nil, res, string(body)
}

// socketRefused checks that a request for a socket is refused with the given status, and returns the response.
func (p *person) socketRefused(room, query string, status int) (res *http.Response, body string) {
	p.m.t.Helper()
	if _, res, body = p.dialSocket(room, query, p.m.noRedirects()); res.StatusCode != status {
		p.m.t.Fatalf("a socket with %q: %d %s, want %d", query, res.StatusCode, body, status)
	}
	return res, body
}

// connectSocket opens a socket, and fails the test if it is refused.
func (p *person) connectSocket(room, query string) (conn *websocket.Conn) {
	p.m.t.Helper()
	var res *http.Response
	var body string
	p.m.request("a socket", func() (unavailable bool) {
		conn, res, body = p.dialSocket(room, query, p.m.client)
		return res.StatusCode == http.StatusServiceUnavailable
	})
	if conn == nil {
		p.m.t.Fatalf("the socket is refused: %d %s", res.StatusCode, body)
	}
	return conn
}

// socket opens a socket and reads it until the test ends.
func (p *person) socket(room, query string) *testSocket {
	p.m.t.Helper()
	s := &testSocket{m: p.m, conn: p.connectSocket(room, "rate=16000&"+query), audio: map[string][]float32{}}
	start, err := s.read()
	must(p.m.t, err)
	s.urls, s.first, s.state = start.Start.URLs, start.Start.State, start.Start.State
	go func() {
		for msg, err := s.read(); err == nil; msg, err = s.read() {
			s.receive(msg)
		}
	}()
	return s
}

func (s *testSocket) read() (msg socketMessage, err error) {
	_, b, err := s.conn.Read(context.Background())
	if err != nil {
		return msg, err
	}
	err = json.Unmarshal(b, &msg)
	return msg, err
}

func (s *testSocket) receive(msg socketMessage) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch msg.Event {
	case "media":
		x := pcmSamples(msg.Media.Payload)
		s.audio[msg.Media.Tag] = append(s.audio[msg.Media.Tag], x...)
		if s.onAudio != nil {
			s.onAudio(msg.Media.Tag, x)
		}
	case "state":
		s.state = msg.State
	case "reconnect":
		s.reconnect = msg.Reconnect.URL
	case "stop":
		s.stopped = msg.Stop.Reason
	}
}

func pcmSamples(b []byte) []float32 {
	x := make([]float32, len(b)/2)
	for i := range x {
		x[i] = float32(int16(binary.LittleEndian.Uint16(b[2*i:]))) / 32768
	}
	return x
}

// await waits for a condition on the socket's fields.
func (s *testSocket) await(what string, holds func() bool) {
	s.m.t.Helper()
	s.m.every(50*time.Millisecond, what, func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return holds()
	})
}

func (s *testSocket) awaitState(want socketState) {
	s.m.t.Helper()
	s.await("the socket reports the role "+want.Role+" and the expected mute", func() bool { return s.state == want })
}

func (s *testSocket) awaitStop(reason string) {
	s.m.t.Helper()
	s.await("the socket stops", func() bool { return s.stopped != "" })
	if s.stopped != reason {
		s.m.t.Errorf("the socket stopped with %q, want %q", s.stopped, reason)
	}
}

// socketAmplitude returns the amplitude of a tone in samples at socketRate.
func socketAmplitude(x []float32, hertz float64) float64 {
	return pcm.ToneAmplitude(x, hertz*pcm.Rate/socketRate)
}

// awaitTones waits until the end of a stream contains exactly the given ones of the test tones.
func (s *testSocket) awaitTones(tag string, want ...float64) {
	s.m.t.Helper()
	s.await("the stream "+tag+" has the expected tones", func() bool {
		x := s.audio[tag]
		return len(x) >= socketRate/5 && !slices.ContainsFunc([]float64{440, 1000, 1500}, func(hertz float64) bool {
			amplitude := socketAmplitude(x[len(x)-socketRate/5:], hertz)
			return slices.Contains(want, hertz) && amplitude < 0.15 || !slices.Contains(want, hertz) && amplitude > 0.02
		})
	})
}

// receivedTone reports whether any 100 ms of any stream have contained a tone.
func (s *testSocket) receivedTone(hertz float64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, x := range s.audio {
		for window := range slices.Chunk(x, socketRate/10) {
			if len(window) == socketRate/10 && socketAmplitude(window, hertz) > 0.1 {
				return true
			}
		}
	}
	return false
}

// pcmTone returns a tone as PCM at socketRate.
func pcmTone(hertz float64, d time.Duration) (b []byte) {
	x := make([]float32, d*socketRate/time.Second)
	(&pcm.Tone{Hertz: hertz * pcm.Rate / socketRate, Amplitude: 0.3}).Fill(x)
	for _, v := range x {
		b = binary.LittleEndian.AppendUint16(b, uint16(pcm.ToInt16(v)))
	}
	return b
}

func (s *testSocket) write(kind websocket.MessageType, b []byte) {
	s.m.t.Helper()
	must(s.m.t, s.conn.Write(s.m.t.Context(), kind, b))
}

// sayTone queues a tone that lasts longer than any test waits.
func (s *testSocket) sayTone(hertz float64) {
	s.m.t.Helper()
	s.write(websocket.MessageBinary, slices.Repeat(pcmTone(hertz, time.Second), 2*int(patience/time.Second)))
}
