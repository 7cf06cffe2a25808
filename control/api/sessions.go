package api

import (
	"errors"
	"math/rand/v2"
	"net/http"
	"strings"

	"rotunda"
	"rotunda/control/auth/token"
)

// Errors of the audio socket's sessions.
var (
	// ErrSocketLimit means that the node is full, and ErrSocketQuota that one user or address has too many sockets.
	ErrSocketLimit = errors.New("too many audio sockets")
	ErrSocketQuota = errors.New("too many audio sockets for this user or address")
)

// AuthenticateSession applies the rate limit of media sessions and checks the request's token. Clients that cannot set
// headers put the token in the query.
func (a *Router) AuthenticateSession(r *http.Request) (token.Claims, error) {
	if err := a.AdmitSession(r); err != nil {
		return token.Claims{}, err
	}
	useQueryToken(r)
	c, err := a.Authenticate(r)
	a.tokenRefused(r, err)
	return c, err
}

// useQueryToken copies the query parameter token to the Authorization header, unless that has a token already.
func useQueryToken(r *http.Request) {
	if raw := r.URL.Query().Get("token"); raw != "" && !HasToken(r) {
		r.Header.Set("Authorization", "Bearer "+raw)
	}
}

// OtherNodes returns the base URLs of the other nodes that accept sessions of a room, best first.
func (a *Router) OtherNodes(room rotunda.RoomID) []string {
	return urlsOf(a.elsewhere(rand.Int(), room))
}

// NodeIn returns the base URL of the nearest other node in the given regions, or "" if none is reachable.
func (a *Router) NodeIn(regions rotunda.Fence) (url string) {
	if edges := a.elsewhereIn(regions, 0); len(edges) > 0 {
		return edges[0].URL
	}
	return ""
}

// SocketURL returns the URL of a room's audio socket on the node with the given base URL, or "" if base is empty.
func SocketURL(base string, id rotunda.RoomID) string {
	if base == "" {
		return ""
	}
	return webSocketURL(base) + "/v1/rooms/" + string(id) + "/audio"
}

// webSocketURL changes the scheme of a node's base URL to ws or wss.
func webSocketURL(base string) string {
	return "ws" + strings.TrimPrefix(strings.TrimSuffix(base, "/"), "http")
}

// redirectBase returns a node's base URL for the Location header of a response to r. Some WebSocket libraries follow only
// redirects to ws and wss URLs.
func redirectBase(base string, r *http.Request) string {
	if strings.EqualFold(r.Header.Get("Upgrade"), "websocket") {
		return webSocketURL(base)
	}
	return base
}
