// Package webserver serves a node's public port: the web client, link previews, the API and the HTTP side of media sessions.
// It adds its routes to the table of package api, whose pipeline checks every request.
package webserver

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda"
	"rotunda/cascade"
	"rotunda/control"
	"rotunda/control/api"
	"rotunda/control/api/routes"
	"rotunda/control/auth/token"
	"rotunda/control/avatar"
	"rotunda/control/room"
	"rotunda/internal/textfile"
	"rotunda/metrics"
	"rotunda/node/config"
	"rotunda/node/internal/geo"
	"rotunda/node/internal/httpserver"
	"rotunda/node/internal/outcome"
	"rotunda/node/media"
	"rotunda/node/media/whip"
	"rotunda/node/rooms"
	"rotunda/node/webserver/brand"
	"rotunda/node/webserver/embedding"
	"rotunda/node/webserver/preview"
	"rotunda/node/webserver/webapp"
)

// Config configures a Server. Every field is required unless its comment says otherwise.
type Config struct {
	Node    config.Config
	Version string      // of this build
	TLS     *tls.Config // nil if the port serves plain HTTP
	// Listen returns the port's listener. If it refuses a connection, it responds with HTTP, over TLS unless secure is nil.
	Listen func(secure *tls.Config) net.Listener

	API     *api.API
	Control *control.Control
	Rooms   *rooms.Rooms
	Media   *media.Server
	Mesh    *cascade.Mesh
	Lines   *Lines

	Replays  Replays       // nil if the node serves no recordings
	Overflow Overflow      // nil if the node serves no HLS segments
	CDN      func() string // returns http.cdn_url

	// Attach receives the port's handler before it serves, and returns work to run while the port is open.
	Attach func(public http.Handler) (run func(context.Context) error)

	Started  func() bool
	Draining func() bool
	NotReady func() string       // returns why new clients should use another node, or ""
	GeoIP    func() *geo.Locator // returns nil if there are no GeoIP redirects

	Outcomes *outcome.Recorder
	Metrics  *metrics.Set
	Logger   *slog.Logger
}

// server is the state of Serve.
type server struct {
	Config
	heldPlayers atomic.Int32 // requests for an HTTP stream that wait in line
	places      streamPlaces
	connections *connections
	unlocated   sync.Map // regions for which a GeoIP warning has been logged
}

// Serve serves the public port until ctx ends.
func Serve(ctx context.Context, cfg Config) error {
	s := &server{Config: cfg, connections: newConnections()}
	relays, err := OpenRelays(cfg.Node.TURN)
	if err != nil {
		return err
	}
	branding, problems := cfg.Node.Branding.Open()
	if len(problems) > 0 {
		return problems
	}
	port := s.newWebPort()
	defer port.close()
	s.addPages(ctx, branding)
	s.addMedia(relays, port.relays)
	public := s.rejectMisdirected(repairLinks(revealProtocol(cfg.API.Handler())))
	run := cfg.Attach(public)
	h := httpserver.New(public, cfg.Node.HTTP.IdleTimeout, cfg.Logger)
	h.ConnContext, h.ConnState = withConnection, s.connections.changed
	h.RegisterOnShutdown(cfg.API.Feeds().Close)
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return run(ctx) })
	g.Go(func() error { return httpserver.Run(ctx, h, func() error { return port.serve(h) }) })
	return g.Wait()
}

// addPages adds the web client, embeds and link previews.
func (s *server) addPages(ctx context.Context, branding brand.Brand) {
	cfg := s.Node.HTTP
	cards := preview.New(preview.Config{
		Brand: branding, URL: cfg.Public(), Logger: s.Logger,
		Look:    func(id rotunda.RoomID) (preview.Preview, bool) { return s.cardWithReplay(ctx, id) },
		Measure: func(id rotunda.RoomID, p preview.Passage) (time.Duration, bool) { return s.Replays.Measure(id, p) },
		Avatar: func(ctx context.Context, id string) ([]byte, error) {
			return routes.Avatar(ctx, s.API.Router, avatar.Hash(id))
		},
	})
	embeds := embedding.Server{
		Brand: branding, URL: cfg.Public(), NodeURL: cfg.URL, Pages: cfg.Embed, Replay: s.replayCard, Series: s.currentOfSeries, Host: s.currentOfHost,
		Look:     func(id rotunda.RoomID) (preview.Preview, bool) { return s.cardWithReplay(ctx, id) },
		Admitted: func(id rotunda.RoomID) (preview.Preview, bool) { return s.admittedCardOf(ctx, id) }, CDN: s.arrivalCDN,
	}
	pages := webapp.Handler(branding, func(id rotunda.RoomID, query url.Values) string {
		return cards.Tags(id, query) + embeds.Discovery(id, query) + s.endedTag(ctx, id)
	})
	s.addPage("", "/", api.ProxyOrServe, s.withPeerAssets(pages).ServeHTTP)
	s.addAppPage("/r/{room}", s.followSeries(func(w http.ResponseWriter, r *http.Request) { pages.ServeHTTP(w, webapp.WithCDN(r, s.arrivalCDN(r))) }))
	s.addPage(http.MethodGet, "/cdn/{path...}", api.Proxy, s.serveToCDN)
	for _, path := range []string{"/r/", "/R/", "/u/{user}/{$}", "/transfer", "/console", "/console/{$}"} {
		s.addAppPage(path, pages.ServeHTTP)
	}
	for path, h := range map[string]http.HandlerFunc{
		"/oembed": embeds.Describe, "/card.png": cards.ServeHTTP, "/r/{room}/card.png": cards.ServeHTTP, "/cover.png": cards.Cover,
	} {
		s.addPage(http.MethodGet, path, api.ProxyOrServe, h)
	}
	s.addHostPages(cards, embeds, pages)
	s.addPage(http.MethodGet, "/readyz", api.Serve, s.serveReadiness)
	navigates := func(r *http.Request) bool { return r.Header.Get("Sec-Fetch-Mode") == "navigate" }
	s.API.Handle(api.Operation{
		Method: http.MethodGet, Path: "/{$}", Kind: api.Web, Compressed: true, Edge: api.Serve, Tokens: api.NoTokens, Audit: api.NotAudited, // load balancers probe it
		Variant: &api.Variant{Name: "browser", Matches: navigates, Edge: api.RedirectOrServe, Tokens: api.NoTokens, Audit: api.NotAudited},
	}, s.withReadiness(pages))
	s.API.Handle(api.Operation{
		Method: http.MethodGet, Path: "/embed/{room}", Kind: api.Web, Guard: api.AdmissionOnly,
		Edge: api.RedirectOrServe, Tokens: api.MediaTokens, Audit: api.NotAudited,
		Refuse: func(w http.ResponseWriter, r *http.Request, err error) { embeds.Refuse(w, r, s.API.StatusOf(err)) },
	}, embeds.Player)
}

// endedTag returns the element that makes the page of an ended room preload the replay's scripts. A confidential room's state is not revealed.
func (s *server) endedTag(ctx context.Context, id rotunda.RoomID) string {
	if id.Confidential() {
		return ""
	}
	if summary, _ := s.Control.Directory.Find(ctx, id); summary.State != room.Ended {
		return ""
	}
	return "    <meta name=\"room-ended\" />\n"
}

// addPage adds a page or a file that is the same for every caller.
func (s *server) addPage(method, path string, atEdge api.Placement, h http.HandlerFunc) {
	s.API.Handle(api.Operation{Method: method, Path: path, Kind: api.Web, Guard: api.Unguarded, Edge: atEdge, Tokens: api.NoTokens, Audit: api.NotAudited}, h)
}

// addAppPage adds a path at which the web client's page is served. The page differs by path, so it is compressed for each response.
func (s *server) addAppPage(path string, h http.HandlerFunc) {
	s.API.Handle(api.Operation{
		Method: http.MethodGet, Path: path, Kind: api.Web, Guard: api.Unguarded, Compressed: true,
		Edge: api.RedirectOrServe, Tokens: api.NoTokens, Audit: api.NotAudited,
	}, h)
}

// addMedia adds WHIP, WHEP and the HTTP stream.
func (s *server) addMedia(external, embedded whip.Relays) {
	a := s.API
	sessions := whip.New(whip.Config{
		Relays: external, EmbeddedRelay: embedded, Address: a.ClientAddress, Problem: api.WriteProblem,
		Open: s.openSession, Page: s.isMeshOrigin, SessionBase: s.sessionBase, Metrics: s.Metrics,
		Claims:  func(r *http.Request) token.Claims { return api.HolderOf(r.Context()).Claims },
		Refused: func(r *http.Request, q whip.Refusal) { LogRefusal(a.Router, s.Logger, r, q) },
	})
	s.addSessions(sessions, whip.Publish, api.NotAudited)
	s.addSessions(sessions, whip.Play, api.AuditListening)
	a.Handle(api.Operation{
		Method: http.MethodGet, Path: "/v1/rooms/{room}/listen.opus", Kind: api.Media, AcceptsToken: true, TokenInQuery: true, IgnoresBadToken: true,
		Edge: api.Serve, Tokens: api.MediaTokens, Audit: api.AuditListening, Refuse: s.refuseStream,
	}, s.redirectToNearer(s.serveStream))
}

// addSessions adds the routes of WHIP or WHEP. Those that change or end a session are unguarded, because its lease ends with its access.
func (s *server) addSessions(sessions *whip.Server, kind whip.Kind, audit api.Auditing) {
	endpoint, listens := "/v1/rooms/{room}/"+string(kind), kind == whip.Play
	add := func(path string, guard api.Guard, audit api.Auditing, h http.HandlerFunc, methods ...string) {
		op := api.Operation{Path: path, Kind: api.Media, Guard: guard, Edge: api.Serve, Tokens: api.MediaTokens, Audit: api.NotAudited}
		s.API.Handle(op, h) // all other methods: discovery, preflight requests and 405
		op.Kind, op.Audit, op.NeedsToken, op.AcceptsToken, op.Crowd = api.Session, audit, !listens, listens, listens
		op.Refuse = func(w http.ResponseWriter, r *http.Request, err error) { sessions.Refuse(w, r, kind, err) }
		if path == endpoint {
			h = s.redirectToNearer(h)
			op.Refuse = func(w http.ResponseWriter, r *http.Request, err error) { // the nearer node applies its own limits and checks the token
				s.redirectToNearer(func(w http.ResponseWriter, r *http.Request) { sessions.Refuse(w, r, kind, err) })(w, r)
			}
		}
		for _, op.Method = range methods {
			s.API.Handle(op, h)
		}
	}
	add(endpoint, api.Guarded, audit, func(w http.ResponseWriter, r *http.Request) { sessions.Endpoint(w, r, kind) }, http.MethodPost)
	resource := func(w http.ResponseWriter, r *http.Request) { sessions.Resource(w, r, kind) }
	add(endpoint+"/{session}", api.Unguarded, api.NotAudited, resource, http.MethodPatch, http.MethodDelete)
	if listens {
		add(endpoint+"/{session}/start", api.Guarded, api.NotAudited, sessions.Start, http.MethodPost)
	}
}

// isMeshOrigin reports whether an origin is that of a page of this mesh.
func (s *server) isMeshOrigin(origin string) bool {
	own := func(base string) bool { return strings.TrimSuffix(base, "/") == origin }
	cfg := s.Node.HTTP
	return own(cfg.URL) || own(cfg.Public()) || slices.ContainsFunc(s.Mesh.Members(), func(m rotunda.Member) bool { return own(m.Addresses.HTTP) })
}

// OpenRelays reads the TURN servers that clients are offered, and their secrets.
func OpenRelays(cfg config.TURN) (whip.Relays, error) {
	r := whip.Relays{URLs: cfg.URLs, Username: cfg.Username}
	for _, f := range []struct {
		key, name string
		to        func([]byte)
	}{
		{"turn.secret_file", cfg.SecretFile, func(b []byte) { r.Secret = b }},
		{"turn.password_file", cfg.PasswordFile, func(b []byte) { r.Password = string(b) }},
	} {
		if f.name == "" {
			continue
		}
		line, err := textfile.Line(f.name)
		if err != nil {
			return r, fmt.Errorf("%s: %w", f.key, err)
		}
		f.to([]byte(line))
	}
	return r, nil
}
