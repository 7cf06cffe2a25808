// Package webserver serves a node's public port: the web client, link previews, the API and the HTTP side of media sessions.
// It puts the access check of private and restricted rooms in front of every route that names a room.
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
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda"
	"rotunda/cascade"
	"rotunda/control"
	"rotunda/control/api"
	"rotunda/internal/textfile"
	"rotunda/metrics"
	"rotunda/node/config"
	"rotunda/node/internal/geo"
	"rotunda/node/internal/httpserver"
	"rotunda/node/media"
	"rotunda/node/media/whip"
	"rotunda/node/rooms"
	"rotunda/node/web"
	"rotunda/node/web/brand"
	"rotunda/node/web/embedding"
	"rotunda/node/web/preview"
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

	Routes  map[string]http.Handler // of the node's features, by pattern
	Replays Replays                 // nil if the node serves no recordings

	// Attach returns the handler for the port, given the node's own routes, and work to run while the port is open.
	Attach func(own http.Handler) (public http.Handler, run func(context.Context) error)

	Started  func() bool
	Draining func() bool
	NotReady func() string       // returns why new clients should use another node, or ""
	GeoIP    func() *geo.Locator // returns nil if there are no GeoIP redirects

	Metrics *metrics.Set
	Logger  *slog.Logger
}

// server is the state of Serve.
type server struct {
	Config
	waiting waiting
}

// Serve serves the public port until ctx ends.
func Serve(ctx context.Context, cfg Config) error {
	s := &server{Config: cfg, waiting: waiting{gauge: cfg.Metrics.ListenersWaiting}}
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
	mux := http.NewServeMux()
	s.addPages(ctx, mux, branding)
	s.addAPI(mux)
	s.addMedia(mux, relays, port.relays)
	for pattern, h := range cfg.Routes {
		if strings.Contains(pattern, "{room}") {
			h = cfg.API.Within(h)
		}
		mux.Handle(pattern, h)
	}
	public, run := cfg.Attach(s.withPublicName(api.Identified(s.withReadiness(repairLinks(mux)))))
	h := httpserver.New(public, cfg.Node.HTTP.IdleTimeout, cfg.Logger)
	h.ConnContext = withConnection
	h.RegisterOnShutdown(cfg.API.CloseStreams)
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return run(ctx) })
	g.Go(func() error { s.waiting.run(ctx); return nil })
	g.Go(func() error { return httpserver.Run(ctx, h, func() error { return port.serve(h) }) })
	return g.Wait()
}

// addPages adds the web client, embeds and link previews.
func (s *server) addPages(ctx context.Context, mux *http.ServeMux, branding brand.Brand) {
	cfg := s.Node.HTTP
	cards := preview.New(preview.Config{
		Brand: branding, URL: cfg.Public(), Logger: s.Logger,
		Look:    func(id rotunda.RoomID) (preview.Preview, bool) { return s.cardWithReplay(ctx, id) },
		Measure: func(id rotunda.RoomID, p preview.Passage) (time.Duration, bool) { return s.Replays.Measure(id, p) },
	})
	embeds := embedding.Server{Config: embedding.Config{
		Brand: branding, URL: cfg.Public(), NodeURL: cfg.URL, Pages: cfg.Embed, Replay: s.replayCard,
		Look:     func(id rotunda.RoomID) (preview.Preview, bool) { return s.cardOf(ctx, id) },
		Admitted: func(id rotunda.RoomID) (preview.Preview, bool) { return s.admittedCardOf(ctx, id) },
	}}
	pages := web.Handler(branding, func(id rotunda.RoomID, query url.Values) string { return cards.Tags(id, query) + embeds.Discovery(id) })
	mux.Handle("/", pages)
	serveHostPages(mux, s.API, cards, pages)
	mux.Handle("GET /embed/{room}", s.API.Admit(http.HandlerFunc(embeds.Player)))
	mux.HandleFunc("GET /oembed", embeds.Describe)
	mux.Handle("GET /card.png", cards)
	mux.Handle("GET /r/{room}/card.png", cards)
	mux.HandleFunc("GET /cover.png", cards.Cover)
}

// addAPI adds the operations of the API, including those of features.
func (s *server) addAPI(mux *http.ServeMux) {
	a := s.API
	mux.Handle("/v1/", a.Handler())
	mux.Handle("/v1/edges", a.Admit(a.Handler()))
	mux.Handle("/v1/edges/regions", a.Admit(a.Handler()))
	mux.Handle("/v1/rooms/{room}", a.Within(a.Handler()))
	mux.Handle("/v1/rooms/{room}/", a.Within(a.Handler()))
	mux.Handle("GET /v1/rooms/{room}/events", a.Within(withAckTimeout(a.Handler())))
}

// addMedia adds WHIP, WHEP and the HTTP stream.
func (s *server) addMedia(mux *http.ServeMux, external, embedded whip.Relays) {
	a := s.API
	sessions := whip.New(whip.Config{
		Relays: external, EmbeddedRelay: embedded, Admit: a.AdmitSession, Address: a.ClientAddress, Authenticate: a.Authenticate, HasToken: api.HasToken, Problem: api.WriteProblem,
		Open: s.openSession, Page: s.isMeshOrigin, SessionBase: s.sessionBase, Metrics: s.Metrics,
		Refused: func(r *http.Request, q whip.Refusal) { LogRefusal(a.Router, s.Logger, r, q) },
	})
	for _, kind := range []whip.Kind{whip.Publish, whip.Play} {
		mux.Handle("/v1/rooms/{room}/"+string(kind), a.Within(s.redirectToNearer(sessions)))
		mux.Handle("/v1/rooms/{room}/"+string(kind)+"/{session}", sessions)
	}
	mux.Handle("/v1/rooms/{room}/whep/{session}/start", sessions)
	mux.Handle("GET /v1/rooms/{room}/listen.opus", a.Within(s.redirectToNearer(http.HandlerFunc(s.serveStream))))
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
