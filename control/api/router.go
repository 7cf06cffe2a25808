package api

import (
	"context"
	"net/http"
	"runtime"
	"sync/atomic"

	"github.com/danielgtaylor/huma/v2"

	"rotunda/control/api/feed"
	"rotunda/internal/compress"
	"rotunda/internal/wait"
)

// Router holds what all handlers share: registration, authentication, access checks, rate limits and problem types.
// Features add their routes to it while New runs. After that, its methods may be called concurrently.
type Router struct {
	cfg          Config
	keys         atomic.Pointer[Keys]
	limits       Limiters
	budgets      atomic.Pointer[Budgets]
	answers      *answers
	compressor   *compress.Compressor
	feeds        *feed.Server
	crowd        *wait.Turnstile
	turns        *wait.Slots // of each address, for the requests that do not pass crowd
	recentAccess recentAccess
	untold       atomic.Uint64 // refusals since the last one that was logged

	// The remaining fields do not change once the router serves.
	huma         huma.API
	problems     []rule // the core's error table with the rows of the extensions
	offers       Offers
	mux          *http.ServeMux
	table        map[string]*route // by pattern
	decoders     decoders
	addingRemote bool                   // see Extension.Remote
	edge         Edge                   // nil at a core node
	openapi      func() ([]byte, error) // returns the OpenAPI document, which it encodes on the first call
}

// A Registrar is a *Router, or a type that embeds one.
type Registrar interface{ router() *Router }

func (a *Router) router() *Router { return a }

func newRouter(cfg Config) (*Router, error) {
	a := &Router{
		cfg: cfg, limits: newLimiters(cfg.Limits), answers: newAnswers(), crowd: wait.NewTurnstile(cfg.AudioLate), problems: problemTable(cfg.Extensions),
		turns: wait.NewSlots(runtime.GOMAXPROCS(0)), mux: http.NewServeMux(), table: map[string]*route{}, compressor: compress.New(),
	}
	a.feeds = a.newFeeds()
	a.feeds.SetLimits(cfg.Limits.Streams, cfg.Limits.UserStreams, cfg.Limits.StreamsTotal)
	a.setBudgets(cfg.Limits.Budgets)
	return a, a.SetKeys(cfg.Keyring, cfg.Signer)
}

// Config returns the configuration of the API, with its defaults filled in. Keyring and Signer do not reflect SetKeys.
func (a *Router) Config() Config { return a.cfg }

// Allow counts a request against a limiter, under the given name. The error tells the client when to retry.
func (a *Router) Allow(l *Limiter, name string) error { return allow(l, a.cfg.Now(), name) }

// AwaitTurn delays a request that a whole audience may send at once, so that audio and the hosts' commands go first. It
// returns ErrOverloaded if the client gives up meanwhile.
func (a *Router) AwaitTurn(ctx context.Context) error {
	if !a.crowd.Pass(ctx) {
		return ErrOverloaded
	}
	return nil
}

// NewLimiter returns a Limiter that allows each caller the given rate.
func NewLimiter(r Rate) *Limiter { return newBuckets(r, bucketsMax) }
