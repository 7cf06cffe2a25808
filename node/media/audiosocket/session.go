// Package audiosocket implements the audio WebSocket, through which programs listen and speak without WebRTC. The
// protocol is described in docs/reference/audio-socket.md.
//
// The package knows nothing about rooms or tokens. Its caller authorizes the request, creates a Session, passes the
// room's audio and state to it, and calls Serve. All methods of a Session may be called concurrently. Only Serve blocks
// or calls back, and every queue is bounded, so a client cannot delay the room.
package audiosocket

import (
	"context"
	"net/http"

	"rotunda"
	"rotunda/node/media/ingest"
)

// Mic is the state of a session's microphone.
type Mic uint8

// The states. The client sees canSpeak for MicPending and MicOpen.
const (
	MicOffStage Mic = iota // audio is dropped
	MicMuted               // audio is dropped
	MicPending             // the user may speak but the stream is not published yet; audio waits in the queue
	MicOpen                // audio is played
)

// State is the state of the session's own user.
type State struct {
	Role rotunda.Role
	Mic  Mic
}

// Speaker is another user on stage.
type Speaker struct {
	User  rotunda.UserID `json:"user"`
	Name  string         `json:"name"`
	Muted bool           `json:"muted"`
	Bot   bool           `json:"bot"`
}

// Config configures a Session.
type Config struct {
	Options
	Room rotunda.RoomID
	User rotunda.UserID
	// URLs lists the same socket on other nodes, as ws or wss URLs without a query.
	URLs []string
	// Publish receives the client's audio as Opus packets of 20 ms, in real time, while the state is MicOpen. The packets
	// have a level, consecutive sequence numbers, and timestamps that jump over pauses. Publish is called from one
	// goroutine, with no lock held, and not after Serve has returned. The payload is valid only during the call.
	// Publish is required if Speak is set.
	Publish func(ingest.Packet)
}

// A Session is one audio socket.
type Session struct {
	cfg  Config
	done chan struct{}
}

// New returns a session. Call SetState and SetSpeakers before Serve, so that the start message contains their values.
func New(cfg Config) *Session { return &Session{cfg: cfg, done: make(chan struct{})} }

// IsUpgrade reports whether r asks for a WebSocket. Check it before allocating anything for a session.
func IsUpgrade(r *http.Request) bool { return r.Header.Get("Upgrade") != "" }

// ID returns the session's random identifier, which the client sees as streamSid.
func (s *Session) ID() string { return "" }

// Serve upgrades the request and runs the session until it ends. It closes the session with Draining when ctx is
// canceled. If the upgrade fails, Serve writes the HTTP error itself.
func (s *Session) Serve(ctx context.Context, w http.ResponseWriter, r *http.Request) Reason {
	return Unavailable
}

// Audio queues a chunk in the format Options.Format for the client.
func (s *Session) Audio(c *Chunk) {}

// SetState sets the user's state and notifies the client if it has changed.
func (s *Session) SetState(state State) {}

// SetSpeakers sets the other users on stage and notifies the client if they have changed. It keeps the slice.
func (s *Session) SetSpeakers(speakers []Speaker) {}

// Reconnect asks the client to move to url, a ws or wss URL without a query. The session stays open.
func (s *Session) Reconnect(url string) {}

// Close ends the session. Only the first reason counts.
func (s *Session) Close(reason Reason) {}

// Done is closed when the session has ended. Serve may need some more seconds to deliver the reason to a slow client.
func (s *Session) Done() <-chan struct{} { return s.done }
