package api

import (
	"errors"
	"math/rand/v2"
	"net/http"
	"strings"

	"rotunda"
	"rotunda/control/auth/token"
)

// Errors of requests for an audio socket.
var (
	ErrNotWebSocket = errors.New("connect with a WebSocket client; a reverse proxy must pass the headers Upgrade and Connection")
	ErrSocketQuery  = errors.New("invalid audio socket query")
	ErrSocketLimit  = errors.New("too many audio sockets")
	// ErrSocketQuota means that one user or address has too many sockets, whereas ErrSocketLimit means that the node is full.
	ErrSocketQuota = errors.New("too many audio sockets for this user or address")
	// ErrVoicesUpgrading means that some node cannot show its users that a bot receives separate voices.
	ErrVoicesUpgrading = errors.New("receive=speakers needs every node of the mesh to run a version that supports it")
)

// ClientAddress returns the name under which limits count the request's address.
func (a *API) ClientAddress(r *http.Request) string { return a.address(r) }

// AuthenticateSocket applies the rate limit of media sessions and checks the request's token. Clients that cannot set
// headers put the token in the query.
func (a *API) AuthenticateSocket(r *http.Request) (token.Claims, error) {
	if err := a.AdmitSession(r); err != nil {
		return token.Claims{}, err
	}
	useQueryToken(r)
	c, err := a.Authenticate(r)
	a.tokenRefused(r, err)
	return c, err
}

// useQueryToken copies the query parameter token to the Authorization header, unless the request has that header.
func useQueryToken(r *http.Request) {
	if raw := r.URL.Query().Get("token"); raw != "" && r.Header.Get("Authorization") == "" {
		r.Header.Set("Authorization", "Bearer "+raw)
	}
}

// OtherNodes returns the base URLs of the other nodes that accept sessions of a room, best first.
func (a *API) OtherNodes(room rotunda.RoomID) (urls []string) {
	for _, e := range a.elsewhere(rand.Int(), room) {
		urls = append(urls, e.URL)
	}
	return urls
}

// WebSocketURL changes the scheme of a node's base URL to ws or wss.
func WebSocketURL(base string) string {
	return "ws" + strings.TrimPrefix(strings.TrimSuffix(base, "/"), "http")
}

// redirectBase returns a node's base URL for the Location header of a response to r. Some WebSocket libraries follow only
// redirects to ws and wss URLs.
func redirectBase(base string, r *http.Request) string {
	if strings.EqualFold(r.Header.Get("Upgrade"), "websocket") {
		return WebSocketURL(base)
	}
	return base
}
