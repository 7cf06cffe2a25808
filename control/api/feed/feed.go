// Package feed serves a node's event streams as Server-Sent Events: the feed of a room, the feed of all rooms, and the streams of features.
// The caller authenticates the client. Each stream holds an access lease, counts against the limits, and ends when its client loses access.
//
// A room's feed sends a snapshot and then each change as a JSON merge patch (RFC 7396), with the log's sequence number as its ID. Events that are
// not in the log, such as presence, have no ID. Each change is encoded once for all clients that see the same thing. A client that does not accept
// a write within two seconds is disconnected, and can resume with Last-Event-ID.
//
// Clients in brief mode, which are most of an audience, form a group for each room (group.go). Over HTTP/1, they need no goroutine of their own.
// Every other client follows the log at its own pace in its request's goroutine, so it can resume from further back.
// All streams use the same writer (writer.go).
package feed

import (
	"context"
	"log/slog"
	"net/http"

	"rotunda"
	"rotunda/control"
	"rotunda/control/access"
	"rotunda/control/api/ranking"
	"rotunda/control/auth/token"
	"rotunda/control/live"
	"rotunda/control/room"
)

// Config configures a Server. Presence, Stopping and AudioLate may be nil.
type Config struct {
	Control   *control.Control
	Access    *access.Registry
	Presence  live.Presence
	Self      rotunda.Member
	Stopping  <-chan struct{} // closed when the node is about to stop
	AudioLate func() bool     // reports whether audio packets wait for CPU time
	Logger    *slog.Logger

	// Attendee describes the holder of a token to Presence.
	Attendee func(token.Claims) live.Attendee
	// Renew calls send with a new token shortly before each expiry, until stop is called or send fails.
	Renew func(id rotunda.RoomID, c token.Claims, send func(token string) error) (stop func())
	// Elsewhere ranks the other nodes that may serve a room, for the nth client. Across ranks those among members, which are on the other side of a partition.
	Elsewhere func(nth int, id rotunda.RoomID) []ranking.EdgeEntry
	Across    func(nth int, id rotunda.RoomID, members []rotunda.Member) []ranking.EdgeEntry
}

// Client identifies the caller who opens a stream.
type Client struct {
	access.Holder
	Address string // the name under which the limit per address counts the stream
}

// Server serves event streams. It is safe for concurrent use. Its Serve methods return an error only if they have not started the response.
type Server struct {
	cfg    Config
	seats  *seats
	feeds  *feeds
	groups *groups
}

// New returns a Server. It accepts no stream until SetLimits is called.
func New(cfg Config) *Server {
	return &Server{
		cfg: cfg, feeds: &feeds{byRoom: map[rotunda.RoomID]*feed{}}, groups: &groups{byRoom: map[rotunda.RoomID]*group{}},
		seats: &seats{byName: map[string]int{}, byUser: map[rotunda.UserID]int{}, open: map[*seat]struct{}{}},
	}
}

// SetLimits sets how many streams may be open. It ends no stream.
func (a *Server) SetLimits(perAddress, perUser, total int) { a.seats.allow(perAddress, perUser, total) }

// Close ends all streams and refuses new ones.
func (a *Server) Close() { a.seats.close() }

// A Source sends encoded events with write, until its context ends or write fails. It can ask the lease whether a state of the room is
// the last that the client may see.
type Source func(ctx context.Context, lease *access.Lease, write func([]byte) error)

// Serve streams the events of follow to a client of the room s.
func (a *Server) Serve(w http.ResponseWriter, r *http.Request, c Client, s *room.State, t access.Transport, follow Source) error {
	ctx, end := context.WithCancel(r.Context())
	defer end()
	seat, err := a.openSeat(c, s, t, end)
	if err != nil {
		return err
	}
	defer a.seats.free(seat)
	streamHeaders(w.Header())
	w.WriteHeader(http.StatusOK)
	if r.Method == http.MethodHead {
		return nil
	}
	out := newResponseWriter(w, end)
	defer out.close()
	if out.send(retry()) == nil {
		follow(ctx, seat.lease, out.send)
	}
	return nil
}
