// Package api is the framework of a node's public HTTP API: the table of routes (operation.go, table.go), the pipeline that every
// request passes (pipeline.go), the errors (problem.go) and the OpenAPI document. Routes are added through an Extension. Package routes
// has those of the core, and each feature has its own. Package feed writes the event streams, and package ranking orders the nodes to which
// clients are sent.
//
// Each route declares in its Operation which tokens it accepts, whether it requires one, what an edge does with it, and how it is audited.
// A public or unlisted room can be read without a token. A private room requires a token or an invitation key that admits the caller, and
// responds to a request without either as if it did not exist. Some reads always require a token, such as that of the moderation log.
// Some writes require none, such as creating a guest.
//
// Every API call counts against a rate limit of its address. A JSON body is limited to BodyMax unless its route sets another limit, and must
// have no unknown or repeated members. Errors are RFC 9457 problems from one table.
//
// New starts no goroutine. An API may be used concurrently.
package api

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/netip"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/access"
	"rotunda/control/audit"
	"rotunda/control/auth/oidc"
	"rotunda/control/auth/token"
	"rotunda/control/avatar"
	"rotunda/control/budget"
	"rotunda/control/live"
	"rotunda/control/people"
	"rotunda/control/room"
	"rotunda/metrics"
)

// Mesh is who this node knows of.
type Mesh interface {
	Members() []rotunda.Member
}

// Config configures an API. Control, People, Access, Mesh, Keyring and Self are required.
type Config struct {
	Control *control.Control
	People  *people.Store
	Access  *access.Registry
	Mesh    Mesh
	Keyring *token.Keyring // whose tokens are believed
	Signer  *token.Signer  // mints the tokens of guests and of people who sign in; nil: neither
	// RenewAtCore is set only on an edge. It has a core node renew a token; see Router.RenewForEdge.
	RenewAtCore func(u rotunda.UserID, raw string) (string, error)
	Guests      bool    // whether anybody who gives a name gets a token
	Creator     Creator // who may create rooms; "": CreatorBackend
	// Visibility is that of new rooms that ask for none; empty: public.
	Visibility room.Visibility
	// PrivateAtCore keeps private rooms off edges.
	PrivateAtCore bool
	// Quality holds the default and the ceiling of policy.quality.
	Quality room.QualityLimits
	// AudioLate reports whether audio packets wait for CPU time. It may be nil.
	AudioLate func() bool
	SignIn    *oidc.Provider // the operator's accounts; nil: nobody signs in here
	// Stopping is closed when the node is about to stop: whoever reads events is told. nil: never.
	Stopping <-chan struct{}
	Self     rotunda.Member // this node; its newest coordinate is taken from Mesh
	// PublicURL is the base URL of the whole mesh, which may lead to any node. Empty: there is none.
	PublicURL string

	// Lost returns the members on the other side of a partition while this node is isolated. nil: it never is.
	Lost func() []rotunda.Member

	Pictures *avatar.Store // nil: nobody has a picture
	Presence live.Presence // nil: listeners are not counted, and reactions go nowhere

	Replay live.Replay // nil: nothing can be heard again
	Audit  *audit.Log  // nil: operators' actions go only to Logger

	Log    Log            // nil: the log is never full
	Ledger *budget.Ledger // needs Log; nil: callers have no storage budgets

	Extensions []Extension // the routes and problem types of the core (package routes) and of the features

	GuestLife time.Duration // how long the tokens given out here are good; 0: 12 h
	Limits    Limits
	// Address says where a request comes from, for the limits; nil: the other end of the connection. Behind a proxy it has
	// to be what the proxy says.
	Address func(*http.Request) netip.Addr

	Now     func() time.Time // nil: time.Now
	Rand    io.Reader        // source of guests' ids; nil: crypto/rand. Has to be safe for concurrent use
	Metrics *metrics.Set     // nil: counts nothing
	Logger  *slog.Logger     // nil: discards
}

// New checks the configuration, reporting every problem at once, and makes an API.
func New(cfg Config) (*API, error) {
	var errs []error
	if cfg.Control == nil || cfg.People == nil || cfg.Access == nil || cfg.Mesh == nil || cfg.Keyring == nil {
		errs = append(errs, errors.New("config: Control, People, Access, Mesh and Keyring are required"))
	}
	if err := cfg.Self.ID.Valid(); err != nil {
		errs = append(errs, fmt.Errorf("config: Self: %w", err))
	}
	if (cfg.Guests || cfg.SignIn != nil) && cfg.Signer == nil {
		errs = append(errs, errors.New("config: guest access and sign-in require a Signer"))
	}
	switch cfg.Creator {
	case "":
		cfg.Creator = CreatorBackend
	case CreatorEveryone, CreatorBackend, CreatorAccounts, CreatorScope:
	default:
		errs = append(errs, fmt.Errorf("config: Creator %q", cfg.Creator))
	}
	if cfg.GuestLife < 0 {
		errs = append(errs, errors.New("config: GuestLife is negative"))
	}
	cfg.Limits = cfg.Limits.withDefaults()
	if err := errors.Join(append(errs, cfg.Limits.validate())...); err != nil {
		return nil, err
	}
	cfg.GuestLife = cmp.Or(cfg.GuestLife, 12*time.Hour)
	if cfg.Address == nil {
		cfg.Address = remoteAddress
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Rand == nil {
		cfg.Rand = rand.Reader
	}
	if cfg.Metrics == nil {
		cfg.Metrics = metrics.Discard()
	}
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	router, err := newRouter(cfg)
	if err != nil {
		return nil, err
	}
	a := &API{Router: router}
	a.registerAll()
	return a, nil
}

type claimsKey struct{}

// ClaimsOf returns the token's claims of a request that was authenticated.
func ClaimsOf(ctx context.Context) token.Claims {
	c, ok := ctx.Value(claimsKey{}).(token.Claims)
	if !ok {
		panic("api: a call that needs a token was registered without asking for one")
	}
	return c
}

// API is the HTTP API of one node: a Router with the routes of all extensions.
type API struct {
	*Router
	sweptBans  map[room.Bar]bool                 // the bans that rooms which are not live were checked for; owned by RemoveBanned
	departures map[rotunda.RoomID]departureCheck // only RemoveBanned uses it
}

// OptionalClaims returns the claims of the request's token, on a route that does not require one.
func OptionalClaims(ctx context.Context) (c token.Claims, ok bool) {
	c, ok = ctx.Value(claimsKey{}).(token.Claims)
	return c, ok
}
