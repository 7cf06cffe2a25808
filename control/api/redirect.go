package api

import (
	"context"
	"errors"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/api/ranking"
	"rotunda/control/auth/token"
	"rotunda/control/room"
)

const (
	// awayRetry is when to ask again for a room if no node in its regions is reachable.
	awayRetry = 5 * time.Second
	// redirectedParam marks a redirected media request, which is not redirected again.
	redirectedParam = "sent-on"
	// roomTokensHeader is "true" if the client replaces its Authorization header with a room token before it follows a redirect to an edge.
	roomTokensHeader = "Rotunda-Room-Tokens"
)

// Targets says to which nodes a client may be sent. Clients repeat their credentials there, and an edge must get no more than a
// room token.
type Targets bool

// The sets of targets.
const (
	CoreNodes Targets = false
	AllNodes  Targets = true
)

// Among returns a copy of members without the nodes that t excludes.
func (t Targets) Among(members []rotunda.Member) []rotunda.Member {
	return slices.DeleteFunc(slices.Clone(members), func(m rotunda.Member) bool { return m.Edge && t == CoreNodes })
}

// TargetsFor returns the nodes to which the holder of a token may be sent.
func TargetsFor(c token.Claims) Targets { return c.Only != "" }

// TargetsIn returns the nodes that may serve a room.
func (a *Router) TargetsIn(id rotunda.RoomID) Targets {
	return Targets(!a.cfg.PrivateAtCore || !id.Private())
}

// TargetsOf returns the nodes to which the request in ctx may be redirected. They include edges only if edges serve its route,
// and if it would bring them no token other than a room token.
func TargetsOf(ctx context.Context) Targets {
	x := exchangeOf(ctx)
	if x == nil || x.route.Edge != Serve || x.TargetsIn(x.room) == CoreNodes {
		return CoreNodes
	}
	tokens := x.r.URL.Query()["token"]
	if c := x.credentialsOf(x.r, false); c.presented && x.r.Header.Get(roomTokensHeader) != "true" {
		tokens = append(tokens, c.token)
	}
	for _, raw := range tokens {
		if c, err := x.keys.Load().Keyring.CheckInRoom(x.cfg.Now(), raw); err != nil || TargetsFor(c) == CoreNodes {
			return CoreNodes
		}
	}
	return AllNodes
}

// redirectInto responds to a request for a room that is restricted to other regions. Browsers get a problem that lists nodes
// there, because they drop the token when they follow a redirect to another origin.
func (x *exchange) redirectInto(regions rotunda.Fence) error {
	p := x.outside(x.r.Context(), regions)
	if len(p.Edges) == 0 || x.r.Header.Get("Origin") != "" || x.r.Header.Get("Sec-Fetch-Mode") != "" {
		return p
	}
	writeRedirect(x.w, x.r, ranking.URLs(p.Edges), x.r.URL)
	return errAnswered
}

// outside returns the problem for a room that is restricted to the regions of f.
func (a *Router) outside(ctx context.Context, f rotunda.Fence) *problem {
	edges := a.ElsewhereIn(f, rand.Int(), TargetsOf(ctx))
	if len(edges) == 0 {
		p := regionsAway.problem(regionsAway.status)
		p.Regions = f
		return p
	}
	p := rule{slug: "elsewhere", title: "This room is restricted to other regions; use a node there", retry: time.Second}.problem(http.StatusServiceUnavailable)
	p.Edges, p.Regions = edges, f
	return p
}

// Enter returns a room's state. If the room is restricted to other regions, the error names their nodes.
func (a *Router) Enter(ctx context.Context, id rotunda.RoomID) (*room.State, error) {
	s, err := a.cfg.Control.Get(ctx, id)
	if outside, ok := errors.AsType[*control.Outside](err); ok {
		return nil, a.outside(ctx, outside.Fence)
	}
	return s, err
}

// elsewhereOr sends the client to other nodes if err means that only they can read the room. Otherwise it returns err.
func (x *exchange) elsewhereOr(err error) error {
	if outside, ok := errors.AsType[*control.Outside](err); ok {
		return x.outside(x.r.Context(), outside.Fence)
	}
	if errors.Is(err, control.ErrUnavailable) && x.redirectTo(x.exits(x.r.Context(), x.room)) != nil {
		return errAnswered
	}
	return err
}

// redirectTo sends the client to the given nodes, and returns errAnswered. It returns nil if there are none.
func (x *exchange) redirectTo(nodes []ranking.EdgeEntry) error {
	if len(nodes) == 0 {
		return nil
	}
	redirectElsewhere(x.w, x.r, nodes, x.route.Kind.isMedia())
	return errAnswered
}

// redirectElsewhere responds to a request for a room that this node cannot serve. Media players and other non-browser clients
// are redirected, media requests at most once. All other requests get a 503 error that lists the nodes to try.
func redirectElsewhere(w http.ResponseWriter, r *http.Request, nodes []ranking.EdgeEntry, media bool) {
	if query := r.URL.Query(); !query.Has(redirectedParam) && r.Header.Get("Origin") == "" && (media || r.Header.Get("Sec-Fetch-Mode") == "") {
		to := *r.URL
		if media {
			query.Set(redirectedParam, "")
			to.RawQuery = query.Encode()
		}
		writeRedirect(w, r, ranking.URLs(nodes), &to)
		return
	}
	p := rule{slug: "elsewhere", title: "This node is cut off from the room; use another node", retry: time.Second}.problem(http.StatusServiceUnavailable)
	p.Edges = nodes
	setAPIHeaders(w.Header())
	WriteProblem(w, r, p)
}

// redirectToCore redirects a request from an edge to a core node. For a download, it moves the token to the query, because
// clients drop the Authorization header when they follow a redirect to another host. Other requests go to the mesh's public
// URL, where the browser has its cookies.
func (x *exchange) redirectToCore(core rotunda.Member) error {
	base, to := core.Addresses.HTTP, *x.r.URL
	if !x.route.TokenInQuery {
		if public, err := url.Parse(x.cfg.PublicURL); err == nil && public.Host != "" && !strings.EqualFold(public.Host, x.r.Host) {
			base = x.cfg.PublicURL
		}
	} else if x.credentials.presented {
		query := to.Query()
		query.Set("token", x.credentials.token)
		to.RawQuery = query.Encode()
	}
	writeRedirect(x.w, x.r, []string{strings.TrimSuffix(base, "/")}, &to)
	return errAnswered
}

// writeRedirect redirects to a path and query at the first of the given nodes, and lists the others as alternatives.
func writeRedirect(w http.ResponseWriter, r *http.Request, bases []string, to *url.URL) {
	share(w.Header())
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("Location", redirectBase(bases[0], r)+to.RequestURI())
	AddAlternatives(w.Header(), bases[1:])
	w.WriteHeader(http.StatusTemporaryRedirect)
}

// AddAlternatives adds the base URLs of more nodes to a redirect, for clients that cannot reach its target.
func AddAlternatives(h http.Header, bases []string) {
	for _, base := range bases {
		h.Add("Link", "<"+base+`>; rel="alternate"`)
	}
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
