package api

import (
	"context"
	"fmt"
	"net/http"
	"sync/atomic"

	"github.com/danielgtaylor/huma/v2"

	"rotunda"
	"rotunda/control/access"
	"rotunda/control/room"
	"rotunda/internal/wait"
)

// Router holds what all handlers share: registration, authentication, access checks, rate limits and problem types.
// Features add their routes to it while New runs. After that, its methods may be called concurrently.
type Router struct {
	cfg          Config
	keys         atomic.Pointer[keys]
	limits       limiters
	budgets      atomic.Pointer[Budgets]
	answers      *answers
	seats        *seats
	crowd        *wait.Turnstile
	recentAccess recentAccess
	untold       atomic.Uint64 // refusals since the last one that was logged

	// The remaining fields do not change once the router serves.
	huma         huma.API
	problems     []rule // the core's error table with the rows of the extensions
	offers       offers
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
		seats: &seats{
			perAddress: cfg.Limits.Streams, perUser: cfg.Limits.UserStreams, total: cfg.Limits.StreamsTotal,
			byName: map[string]int{}, byUser: map[rotunda.UserID]int{}, open: map[*seat]struct{}{},
		},
		mux: http.NewServeMux(), table: map[string]*route{},
	}
	a.setBudgets(cfg.Limits.Budgets)
	return a, a.SetKeys(cfg.Keyring, cfg.Signer)
}

// Config returns the configuration of the API, with its defaults filled in. Keyring and Signer do not reflect SetKeys.
func (a *Router) Config() Config { return a.cfg }

// Execute runs a command as the caller. If the caller acts as an operator or manager, it is audited as the route declares.
func (a *Router) Execute(ctx context.Context, id rotunda.RoomID, cmd room.Command) (*room.State, error) {
	return a.execute(ctx, &exchangeOf(ctx).route.Operation, id, cmd)
}

func (a *Router) execute(ctx context.Context, op *Operation, id rotunda.RoomID, cmd room.Command) (*room.State, error) {
	if err := a.paceRemoval(ctx, id, cmd); err != nil {
		return nil, err
	}
	actor, s, err := a.RoomActor(ctx, ClaimsOf(ctx), id)
	if err != nil {
		return nil, err
	}
	if _, takes := cmd.(room.TakeLink); takes && a.cfg.Access.Banned(s, s.Issuer(room.SpeakerLinkKey)) {
		return nil, fmt.Errorf("the link's creator is banned: %w", room.ErrForbidden)
	}
	if edit, ok := cmd.(room.Edit); ok {
		if err := a.checkPolicy(edit.Policy); err != nil {
			return nil, err
		}
	}
	if cmd == (room.RecordSeries{On: true}) {
		if err := a.CheckRecording(); err != nil {
			return nil, err
		}
	}
	a.describeActor(ctx, s, &actor, cmd)
	actor = commandActor(ClaimsOf(ctx), s, actor, cmd, op.OperatorMay)
	if actor.Confined = ClaimsOf(ctx).Only != ""; actor.Confined {
		if err := a.confine(ctx, s, actor, cmd); err != nil {
			return nil, err
		}
	}
	next, err := a.cfg.Control.Do(ctx, id, actor, cmd)
	if err == nil {
		a.noteHostBans(ctx, cmd, s, next)
		if op.Audit.when == AuditModeration.when {
			a.cfg.Logger.Info("decided", "call", op.ID, "room", id, "by", ClaimsOf(ctx).User, "seq", next.Seq, "request", RequestID(ctx))
		}
	}
	if actor.System {
		err = a.Audited(ctx, CommandEntry(op.AuditAction(), id, cmd), err)
	}
	return next, err
}

// RoomResponse returns a room as the given reader sees it.
func (a *Router) RoomResponse(s *room.State, reader room.Reader) *RoomResponse {
	return &RoomResponse{ETag: ETag(s), Body: a.roomBody(s, reader)}
}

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

// ServeEvents serves a Server-Sent Events stream of a room. The stream counts against the limits of event streams, and ends
// when the caller loses access or the node stops. follow sends encoded events with write, until its context ends or write
// fails. It can ask the lease whether a state of the room is the last that the caller may see. ServeEvents returns an error
// only if it has not started the response.
func (a *Router) ServeEvents(w http.ResponseWriter, r *http.Request, s *room.State, t access.Transport, follow func(ctx context.Context, lease *access.Lease, write func([]byte) error)) error {
	ctx, end := context.WithCancel(r.Context())
	defer end()
	seat, err := a.openSeat(r, s, t, end)
	if err != nil {
		return err
	}
	defer a.seats.free(seat)
	streamHeaders(w.Header())
	w.WriteHeader(http.StatusOK)
	if r.Method == http.MethodHead {
		return nil
	}
	out := newOutlet(w, end)
	defer out.close()
	if out.write(retry()) == nil {
		follow(ctx, seat.lease, out.write)
	}
	return nil
}
