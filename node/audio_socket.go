package node

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/auth/token"
	"rotunda/node/media/audiosocket"
	"rotunda/node/media/whip"
	"rotunda/node/rooms"
)

// socketURL returns the URL of a room's audio socket on the node with the given base URL, or "" if base is empty.
func socketURL(base string, id rotunda.RoomID) string {
	if base == "" {
		return ""
	}
	return api.WebSocketURL(base) + "/v1/rooms/" + string(id) + "/audio"
}

// serveAudioSocket serves a room's audio socket.
func (n *Node) serveAudioSocket(w http.ResponseWriter, r *http.Request) {
	door, id := n.door.Load(), rotunda.RoomID(r.PathValue("room"))
	claims, err := door.AuthenticateSocket(r)
	var socket *rooms.Socket
	if err == nil {
		socket, err = n.openSocket(r, id, claims)
	}
	if err != nil {
		n.refuseSocket(w, r, claims.User, err)
		return
	}
	n.metrics.Joins.With(whip.JoinResult(http.StatusCreated)).Inc()
	whip.CountMove(n.metrics, r)
	logger := n.logger.With("kind", "audio", "room", id, "user", claims.User, "session", socket.ID())
	logger.Info("media session opened", "request", api.RequestID(r.Context()))
	reason := socket.Serve(w, r)
	n.metrics.SocketsClosed.With(string(reason)).Inc()
	logger.Info("media session ended", "why", reason)
}

func (n *Node) openSocket(r *http.Request, id rotunda.RoomID, claims token.Claims) (*rooms.Socket, error) {
	if err := claims.For(id); err != nil {
		return nil, err
	}
	options, err := audiosocket.ParseOptions(r.URL.Query())
	if err != nil {
		return nil, socketQueryError{err}
	}
	if !audiosocket.IsUpgrade(r) {
		return nil, api.ErrNotWebSocket
	}
	select {
	case <-n.ready:
	default:
		return nil, fmt.Errorf("the node is starting: %w", api.ErrOverloaded)
	}
	if _, draining := n.drain.deadline(); draining {
		return nil, fmt.Errorf("the node is draining: %w", api.ErrOverloaded)
	}
	q := rooms.SocketRequest{Room: id, Claims: claims, Pass: r.URL.Query().Get("pass"), Address: n.door.Load().ClientAddress(r), Options: options}
	for _, base := range n.door.Load().OtherNodes(id) {
		q.URLs = append(q.URLs, socketURL(base, id))
	}
	return n.rooms.Load().OpenSocket(r.Context(), q)
}

// socketQueryError marks an error of audiosocket.ParseOptions as api.ErrSocketQuery, without changing its text.
type socketQueryError struct{ error }

func (socketQueryError) Unwrap() error { return api.ErrSocketQuery }

// refuseSocket responds to a request for a socket that was not opened. A node that cannot serve the room now redirects the
// client once. Browsers get an error instead, because they do not follow redirects of WebSockets.
func (n *Node) refuseSocket(w http.ResponseWriter, r *http.Request, user rotunda.UserID, err error) {
	id := rotunda.RoomID(r.PathValue("room"))
	if errors.Is(err, api.ErrOverloaded) && !whip.MustStay(r) && r.Header.Get("Sec-Fetch-Mode") == "" {
		if to := socketURL(n.elsewhere(err, id), id); to != "" {
			n.metrics.Joins.With(whip.JoinResult(http.StatusTemporaryRedirect)).Inc()
			w.Header().Set("Location", to+"?"+whip.RedirectedQuery(r))
			w.WriteHeader(http.StatusTemporaryRedirect)
			return
		}
	}
	response := &statusRecorder{ResponseWriter: w}
	api.WriteProblem(response, r, err)
	n.metrics.Joins.With(whip.JoinResult(response.status)).Inc()
	refusal := whip.Refusal{Kind: "audio", User: user, Status: response.status, Why: err.Error()}
	if id.Valid() == nil {
		refusal.Room = id
	}
	n.refused(n.door.Load(), r, refusal)
}

// statusRecorder remembers the status of a response.
type statusRecorder struct {
	http.ResponseWriter
	status int
}

func (w *statusRecorder) WriteHeader(status int) {
	w.status = status
	w.ResponseWriter.WriteHeader(status)
}

// moveSockets asks the clients of all audio sockets to reconnect to other nodes. It spreads the requests over at most the
// given time.
func (n *Node) moveSockets(ctx context.Context, door *api.API, within time.Duration) {
	first, sockets := rand.N(1<<16), n.rooms.Load().Sockets()
	paceMoves(ctx, len(sockets), within, func(i int) {
		s := sockets[i]
		s.Reconnect(socketURL(door.Elsewhere(first+i, s.Room()), s.Room()))
	})
}

// paceMoves calls move n times, moveEach apart, or faster if the calls would not fit into within. It stops when ctx ends.
func paceMoves(ctx context.Context, n int, within time.Duration, move func(i int)) {
	start := time.Now()
	for i := range n {
		pause := min(moveEach, within/time.Duration(n))
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Until(start.Add(time.Duration(i) * pause))): // late timers do not accumulate
			move(i)
		}
	}
}

// socketLimits returns the current limits of audio sockets.
func (n *Node) socketLimits() rooms.SocketLimits {
	l := n.limits.Load()
	return rooms.SocketLimits{Transcoded: l.TranscodedSockets, Speakers: l.Speakers, Address: l.AddressStreams}
}
