package api

import (
	"context"
	"math/rand/v2"
	"net/http"
	"strings"

	"rotunda"
)

// OtherNodes returns the base URLs of the other nodes that accept sessions of a room, best first.
func (a *Router) OtherNodes(room rotunda.RoomID, t Targets) []string {
	return urlsOf(a.elsewhere(rand.Int(), room, t))
}

// NodeIn returns the base URL of the nearest other core node in the given regions, or "" if none is reachable.
func (a *Router) NodeIn(regions rotunda.Fence) (url string) {
	if edges := a.elsewhereIn(regions, 0, CoreNodes); len(edges) > 0 {
		return edges[0].URL
	}
	return ""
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

type feedHookKey struct{}

// WithFeedHook returns the context of a connection. hook is called whenever a room's event feed opens on it.
func WithFeedHook(ctx context.Context, hook func()) context.Context {
	return context.WithValue(ctx, feedHookKey{}, hook)
}
