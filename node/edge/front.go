package edge

import (
	"context"
	"errors"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"rotunda"
	"rotunda/control"
	"rotunda/control/api"
	"rotunda/control/eventlog"
)

// place says where a request to an edge is served.
type place int

const (
	atCore     place = iota // the edge passes the request on
	atEdge                  // the edge serves it
	inRoom                  // the edge serves it, if it may serve the room
	download                // the edge redirects the client, because a core node must be able to stop a recording's audio at once
	atCoreOnly              // the edge redirects the client, because the request involves cookies or an operator
)

// mediaRoutes are the routes below a room that carry its audio.
var mediaRoutes = []string{"whip", "whep", "listen.opus", "audio"}

// roomRoute returns the part of a path that follows /v1/rooms/{room}/.
func roomRoute(r *http.Request) string {
	if rest, ok := strings.CutPrefix(r.URL.Path, "/v1/rooms/"); ok {
		_, route, _ := strings.Cut(rest, "/")
		return route
	}
	return ""
}

func placeOf(r *http.Request) place {
	path, route := r.URL.Path, roomRoute(r)
	under := func(prefixes ...string) bool {
		return slices.ContainsFunc(prefixes, func(p string) bool { return path == p || strings.HasPrefix(path, p+"/") })
	}
	switch {
	case path == "/readyz", path == "/v1/ping", strings.HasPrefix(route, "whip/"), strings.HasPrefix(route, "whep/"):
		return atEdge
	case under("/v1/edges"), slices.Contains(mediaRoutes, route), route == "events", route == "reactions":
		return inRoom
	case route == "rewind.opus" && !r.URL.Query().Has("recorded"):
		return inRoom
	case r.Method == http.MethodGet && (route == "recording.opus" || route == "recording.m4a" || strings.HasPrefix(route, "recording/files/") || strings.HasPrefix(route, "recording/tracks/")):
		return download
	case path == "/" || under("/r", "/u", "/embed", "/console", "/v1/sign-in") && !strings.HasSuffix(path, ".png"):
		return atCoreOnly
	}
	return atCore
}

// FrontConfig configures the public port of an edge. Every field except PublicURL is required.
type FrontConfig struct {
	API       *api.API
	Control   *control.Control
	PublicURL string                         // of the mesh; it must lead to core nodes
	Address   func(*http.Request) netip.Addr // of a request's client
}

// front is the handler of an edge's public port.
type front struct {
	FrontConfig
	uplink *Uplink
	local  http.Handler
}

// Front returns the handler of an edge's public port. local serves the requests that the edge answers itself.
func (u *Uplink) Front(cfg FrontConfig, local http.Handler) http.Handler {
	return &front{cfg, u, local}
}

func (f *front) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c := f.uplink.current.Load()
	switch place := placeOf(r); {
	case place == atEdge, r.Method == http.MethodOptions && (place == inRoom || c == nil): // only a core node has all routes
		f.local.ServeHTTP(w, r)
	case place == inRoom:
		f.serveRoom(w, r, c)
	case c == nil:
		f.serveWithoutCore(w, r)
	case place == download:
		f.API.RedirectDownload(w, r, c.core)
	case place == atCoreOnly && (r.URL.Path != "/" || r.Header.Get("Sec-Fetch-Mode") == "navigate"): // load balancers probe "/"
		base := c.core.Addresses.HTTP
		if f.PublicURL != "" && !sameHost(f.PublicURL, r.Host) {
			base = f.PublicURL
		}
		http.Redirect(w, r, strings.TrimSuffix(base, "/")+r.URL.RequestURI(), http.StatusTemporaryRedirect)
	case place == atCoreOnly:
		f.local.ServeHTTP(w, r)
	default:
		f.pass(w, r, c)
	}
}

func sameHost(base, host string) bool {
	u, err := url.Parse(base)
	return err == nil && strings.EqualFold(u.Host, host)
}

func (f *front) serveWithoutCore(w http.ResponseWriter, r *http.Request) {
	if strings.HasPrefix(r.URL.Path, "/v1/") && !f.API.WorksWithoutCore(r) {
		f.API.RefuseWithoutCore(w, r)
		return
	}
	f.local.ServeHTTP(w, r)
}

func (f *front) clientAddress(r *http.Request) string {
	return netip.AddrPortFrom(f.Address(r), 0).String()
}

// serveRoom serves a request at this edge, after it has obtained the room for it.
func (f *front) serveRoom(w http.ResponseWriter, r *http.Request, c *connection) {
	id := roomOf(r)
	if id.Valid() != nil {
		f.local.ServeHTTP(w, r)
		return
	}
	token, claims := f.API.Credentials(r)
	if id.Confidential() && c != nil && !f.enter(w, r, c, api.EdgeVisit{Room: id, Token: token}, claims.User) {
		return
	}
	if !slices.Contains(mediaRoutes, roomRoute(r)) && roomRoute(r) != "events" || claims.User == "" {
		f.local.ServeHTTP(w, r)
		return
	}
	if f.API.AdmitRead(r) == nil { // otherwise the handler refuses the request, without a read of the room
		if s, err := f.Control.Get(r.Context(), id); err == nil {
			if s.KeepsAttendance() && roomRoute(r) != "events" && c != nil { // attendance is written by the listener's node
				f.API.SendTo(w, r, c.core)
				return
			}
			if !id.Confidential() {
				f.uplink.visits.add(id, claims.User, token, admission{})
			}
		}
	}
	f.local.ServeHTTP(w, r)
}

// enter obtains a ticket for a confidential room. If it returns false, it has answered the request.
func (f *front) enter(w http.ResponseWriter, r *http.Request, c *connection, v api.EdgeVisit, user rotunda.UserID) bool {
	ctx, cancel := context.WithTimeout(r.Context(), callTimeout)
	defer cancel()
	v.Key, v.Address = r.URL.Query().Get(api.KeyParameter), f.clientAddress(r)
	switch a, err := call[admission](ctx, f.uplink, "admit", v); {
	case errors.Is(err, eventlog.ErrUnavailable) || errors.Is(err, control.ErrUnavailable):
		return true // as at a core node, the last known state admits those who are in the room
	case err != nil:
		f.pass(w, r, c) // the core node gives the reason
	case a.Ticket == nil:
		f.API.SendTo(w, r, c.core)
	default:
		f.uplink.visits.add(v.Room, user, v.Token, a)
		return true
	}
	return false
}
