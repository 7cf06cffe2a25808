package node

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net"
	"net/http"
	"net/http/pprof"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/room"
	"rotunda/internal/textfile"
	"rotunda/node/config"
	"rotunda/node/media/whip"
	"rotunda/node/web"
	"rotunda/node/web/embedding"
	"rotunda/node/web/preview"
)

// Bounds of the HTTP servers: slow clients must not hold connections. Answers that stream set their own write deadlines.
const (
	headerTimeout = 5 * time.Second
	headerMax     = 16 << 10
	stopTimeout   = 3 * time.Second
)

// openDoor serves the page, and keeps its certificate where an authority gives that by itself: it looks for it behind the door.
func (n *Node) openDoor(ctx context.Context, door *api.API, feeds http.Handler) error {
	g, gctx := errgroup.WithContext(ctx)
	g.Go(func() error { return n.serveWeb(gctx, door, feeds) })
	if n.acme != nil {
		g.Go(func() error { return n.acme.Run(gctx) })
	}
	return g.Wait()
}

// serveWeb serves the web client, the API and the media sessions' HTTP.
func (n *Node) serveWeb(ctx context.Context, door *api.API, feeds http.Handler) error {
	relays, err := openRelays(n.cfg.TURN)
	if err != nil {
		return err
	}
	branding, problems := n.cfg.Branding.Open()
	if len(problems) > 0 {
		return problems
	}
	port := n.newWebPort()
	defer port.close()
	media := whip.New(whip.Config{
		Relays: relays, EmbeddedRelay: port.relays,
		Admit: door.AdmitSession, Authenticate: door.Authenticate, Problem: api.WriteProblem, Open: n.open, Metrics: n.metrics,
		Refused: func(r *http.Request, q whip.Refusal) { n.refused(door, r, q) }, Page: n.serves, SessionBase: n.sessionBase,
	})
	mux := http.NewServeMux()
	cards := preview.New(preview.Config{Brand: branding, URL: n.cfg.HTTP.Public(), Look: (&replayPreviews{node: n}).lookup(ctx), Logger: n.logger})
	frames := embedding.Server{Config: embedding.Config{Brand: branding, URL: n.cfg.HTTP.Public(), NodeURL: n.cfg.HTTP.URL, Pages: n.cfg.HTTP.Embed, Look: n.cardOf, Admitted: n.admittedCardOf, Replay: n.replayCard(door)}}
	pages := web.Handler(branding, func(id rotunda.RoomID) string { return cards.Tags(id) + frames.Discovery(id) })
	mux.Handle("/", pages)
	serveHostPages(mux, door, cards, pages)
	mux.Handle("GET /embed/{room}", door.Admit(http.HandlerFunc(frames.Player)))
	mux.HandleFunc("GET /oembed", frames.Describe)
	mux.Handle("GET /card.png", cards)
	mux.Handle("GET /r/{room}/card.png", cards)
	mux.HandleFunc("GET /cover.png", cards.Cover)
	mux.Handle("GET /feeds/{file}", feeds)
	mux.Handle("/v1/", door.Handler())
	mux.Handle("/v1/edges", door.Admit(door.Handler()))
	mux.Handle("/v1/edges/regions", door.Admit(door.Handler()))
	mux.Handle("/v1/rooms/{room}", door.Within(door.Handler()))
	mux.Handle("/v1/rooms/{room}/", door.Within(door.Handler()))
	mux.Handle("GET /v1/rooms/{room}/events", door.Within(followed(door.Handler())))
	for _, kind := range []whip.Kind{whip.Publish, whip.Play} {
		mux.Handle("/v1/rooms/{room}/"+string(kind), door.Within(n.redirectToNearer(door, media)))
		mux.Handle("/v1/rooms/{room}/"+string(kind)+"/{session}", media)
	}
	mux.Handle("GET /v1/rooms/{room}/listen.opus", door.Within(n.redirectToNearer(door, http.HandlerFunc(n.listenHTTP))))
	mux.Handle("GET /v1/rooms/{room}/audio", door.Within(http.HandlerFunc(n.serveAudioSocket)))
	s := n.server(n.withPublicName(api.Identified(n.withReadiness(mux))))
	s.ConnContext = withConnection
	s.RegisterOnShutdown(door.CloseStreams)
	return runServer(ctx, s, func() error { return port.serve(s) })
}

// openRelays reads what people are told of relays.
func openRelays(cfg config.TURN) (whip.Relays, error) {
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

// cardOf returns a room's link preview. Private rooms and rooms that are restricted to regions have none.
func (n *Node) cardOf(id rotunda.RoomID) (preview.Preview, bool) {
	if id.Private() {
		return preview.Preview{}, false
	}
	return n.admittedCardOf(id)
}

// admittedCardOf is cardOf for a request that a private room has admitted.
func (n *Node) admittedCardOf(id rotunda.RoomID) (preview.Preview, bool) {
	s, ok := n.control.Load().Room(id)
	if !ok || id.Fenced() || s.State != room.Scheduled && s.State != room.Live && s.State != room.Ended { // a summary that cannot be read has none
		return preview.Preview{}, false
	}
	c := preview.Preview{Room: id, Title: s.Title, Host: s.HostName, State: s.State, Language: s.Language, OnStage: s.Speakers, Locked: s.Locked, Cancelled: s.Cancelled}
	if s.StartsAt != nil {
		c.StartsAt = s.StartsAt.UTC()
	}
	if present, known := n.rooms.Load().Listeners(id); known {
		c.Listeners = present
	}
	return c, true
}

// replayCard returns the lookup for embedded replays. A room leaves the directory a week after its end, but its recording may be kept
// for longer.
func (n *Node) replayCard(door *api.API) func(*http.Request, rotunda.RoomID) (preview.Preview, bool) {
	return func(r *http.Request, id rotunda.RoomID) (preview.Preview, bool) {
		if id.Valid() != nil || id.Fenced() || door.AdmitRead(r) != nil {
			return preview.Preview{}, false
		}
		s, err := n.control.Load().Get(r.Context(), id)
		if err != nil || s.Phase != room.Ended || s.Cancelled() || s.Recording.Since.IsZero() || s.Recording.Edit.Access == room.AccessPrivate ||
			time.Since(s.EndedAt) > n.cfg.Recording.Retention() {
			return preview.Preview{}, false
		}
		return preview.Preview{Room: id, Title: s.Details.Title, Host: s.Summary().HostName, State: room.Ended, Language: s.Details.Language}, true
	}
}

// announce closes ready when the log has been read and knows that this node has started anew.
func (n *Node) announce(ctx context.Context) error {
	n.rooms.Load().Recover(ctx)
	if ctx.Err() != nil {
		return nil
	}
	n.logger.Info("ready", "url", n.cfg.HTTP.URL, "admin", n.admin.Addr().String(), "after", time.Since(n.began).Round(time.Millisecond))
	close(n.ready)
	return nil
}

func (n *Node) server(h http.Handler) *http.Server {
	return &http.Server{
		Handler: h, ReadHeaderTimeout: headerTimeout, IdleTimeout: n.cfg.HTTP.IdleTimeout, MaxHeaderBytes: headerMax, ErrorLog: log.New(complaints{n.logger}, "", 0),
	}
}

// complaints takes what net/http says: of broken connections, which anybody can make, for debugging only, and of our panics always.
type complaints struct{ logger *slog.Logger }

func (c complaints) Write(line []byte) (int, error) {
	level := slog.LevelDebug
	if bytes.HasPrefix(line, []byte("http: panic")) {
		level = slog.LevelError
	}
	c.logger.Log(context.Background(), level, string(bytes.TrimSpace(line)))
	return len(line), nil
}

// runServer serves until ctx ends and then gives the answers under way a moment to finish.
func runServer(ctx context.Context, s *http.Server, serve func() error) error {
	failed := make(chan error, 1)
	go func() { failed <- serve() }()
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
	}
	grace, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopTimeout)
	defer cancel()
	if err := s.Shutdown(grace); err != nil {
		err = s.Close() // event feeds do not finish by themselves
		if err != nil && !errors.Is(err, net.ErrClosed) {
			return err
		}
	}
	<-failed
	return nil
}

// watched are the calls that change nothing and tell nothing of rooms and people: for who scrapes, and for probes.
func (n *Node) watched() *http.ServeMux {
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", n.metrics.Handler())
	mux.HandleFunc("GET /v1/targets", n.listTargets)
	mux.HandleFunc("GET /healthz", n.healthz)
	mux.HandleFunc("GET /readyz", n.readyz)
	return mux
}

// serveAdmin serves metrics, health and the operator's verbs, from the very start; and metrics and health alone where that is asked for.
func (n *Node) serveAdmin(ctx context.Context) error {
	mux := n.watched()
	n.adminMembers(mux)
	mux.HandleFunc("GET /v1/rooms", n.listRooms)
	mux.HandleFunc("GET /v1/rooms/{room}/trace", n.traceRoom)
	mux.HandleFunc("GET /v1/recordings", n.listRecordings)
	n.adminLog(mux)
	n.adminDrain(mux)
	n.adminModeration(mux)
	n.adminJoinTokens(mux)
	n.adminWebhooks(mux)
	mux.HandleFunc("GET /debug/pprof/", pprof.Index)
	mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
	// A page that somebody on this machine looks at must not give an operator's orders.
	own := http.NewCrossOriginProtection().Handler(mux)
	g, gctx := errgroup.WithContext(ctx)
	serve := func(l net.Listener, h http.Handler) {
		s := n.server(h)
		g.Go(func() error { return runServer(gctx, s, func() error { return s.Serve(l) }) })
	}
	serve(n.admin, own)
	if n.metricsListener != nil {
		serve(n.metricsListener, n.watched())
	}
	return g.Wait()
}

func (n *Node) listRooms(w http.ResponseWriter, _ *http.Request) {
	select {
	case <-n.ready:
		answer(w, http.StatusOK, n.control.Load().RoomsWithOverlay())
	default:
		answer(w, http.StatusServiceUnavailable, map[string]any{"ready": false})
	}
}

func answer(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	json.NewEncoder(w).Encode(body) // nobody is left to tell of an error
}

// serves reports whether an origin is that of a page of this mesh.
func (n *Node) serves(origin string) bool {
	own := func(base string) bool { return strings.TrimSuffix(base, "/") == origin }
	return own(n.cfg.HTTP.URL) || own(n.cfg.HTTP.Public()) || slices.ContainsFunc(n.mesh.Members(), func(m rotunda.Member) bool { return own(m.Addresses.HTTP) })
}
