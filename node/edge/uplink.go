package edge

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/cascade"
	"rotunda/control"
	"rotunda/control/eventlog"
	"rotunda/control/people"
	"rotunda/control/room"
	"rotunda/internal/wait"
)

const (
	// connectTimeout limits the handshake with a core node and its first update.
	connectTimeout = 3 * time.Second
	// connectRetry is the pause between two attempts, and a core node that failed is the last choice for avoidFor.
	connectRetry, avoidFor = 100 * time.Millisecond, 30 * time.Second
	// While attempts keep failing, the pause doubles up to retryPerMember for each member and at most retryMax, so that the edges of a
	// large mesh do not overload the core nodes with handshakes.
	retryPerMember, retryMax = 30 * time.Millisecond, 4 * time.Second
	// switchWait is how long a request waits for the edge to connect to another core node.
	switchWait = time.Second
	// reconsiderEvery is how often an edge looks for a better core node.
	reconsiderEvery = 2 * time.Second
)

var errNoCore = fmt.Errorf("%w: this edge cannot reach a core node", eventlog.ErrUnavailable)

// Uplink is an edge's access to the core nodes. It uses one at a time, and fails over to another.
type Uplink struct {
	self   rotunda.Member
	mesh   *cascade.Mesh
	logger *slog.Logger

	current atomic.Pointer[connection] // nil while there is none
	ready   chan struct{}              // closed after the first update
	visits  visits
	log     *Log
	failed  map[rotunda.NodeID]time.Time // owned by Run
	tasks   sync.WaitGroup               // the goroutines of Run

	usedAt       atomic.Pointer[time.Time] // when a request last needed the core node
	proxying     atomic.Int64              // clients' requests in progress
	idleFailedAt atomic.Pointer[time.Time] // when an idle uplink or its check failed; nil once there is a new connection
}

// Receivers take what the feed delivers besides the rooms' logs.
type Receivers struct {
	Policy   func(*Policy) error
	Refusals func(people.RefusalChange)
	Decision func(sealed []byte) error
	// Connected reports whether a user has a session in a room at this edge.
	Connected func(rotunda.RoomID, rotunda.UserID) bool
}

// NewUplink returns the Uplink of the edge self. Call Run to start it.
func NewUplink(self rotunda.Member, mesh *cascade.Mesh, logger *slog.Logger) *Uplink {
	u := &Uplink{self: self, mesh: mesh, logger: logger, ready: make(chan struct{}), failed: map[rotunda.NodeID]time.Time{}}
	u.log = newLog(u)
	return u
}

// Log returns the edge's read-only view of the control log.
func (u *Uplink) Log() *Log { return u.log }

// Ready is closed when the edge has received the mesh's bans and revocations for the first time.
func (u *Uplink) Ready() <-chan struct{} { return u.ready }

// Core returns the core node in use, or "". It does not block.
func (u *Uplink) Core() rotunda.NodeID {
	if c := u.current.Load(); c != nil {
		return c.core.ID
	}
	return ""
}

// AwaitCore waits briefly for an uplink, in case the edge is changing its core node. The error wraps control.ErrUnavailable.
func (u *Uplink) AwaitCore(ctx context.Context) error {
	u.acquire(ctx)
	ctx, cancel := context.WithTimeout(ctx, switchWait)
	defer cancel()
	for u.Core() == "" {
		if !wait.Sleep(ctx, connectRetry) {
			return fmt.Errorf("%w: this edge cannot reach a core node", control.ErrUnavailable)
		}
	}
	return nil
}

// Run keeps the uplink connected until ctx ends.
func (u *Uplink) Run(ctx context.Context, to Receivers) error {
	u.visits.setConnected(to.Connected)
	defer u.tasks.Wait()
	u.tasks.Go(func() { u.renewTickets(ctx) })
	for pause := connectRetry; ; {
		members := u.mesh.Members()
		if core, ok := u.best(members); ok {
			c := u.connect(ctx, core)
			connected := time.Now()
			for c != nil {
				c = u.use(ctx, c, to)
			}
			u.current.Store(nil)
			pause = min(2*pause, time.Duration(len(members))*retryPerMember, retryMax)
			if time.Since(connected) > retryMax {
				pause = 0
			}
		}
		pause = max(pause, connectRetry)
		if !wait.Sleep(ctx, max(pause-rand.N(pause/2), connectRetry)) {
			return nil
		}
	}
}

// recordFailure makes a core node the last choice for a while.
func (u *Uplink) recordFailure(ctx context.Context, core rotunda.NodeID, err error) {
	if ctx.Err() != nil {
		return
	}
	if time.Since(u.failed[core]) > avoidFor {
		u.logger.Warn("cannot use a core node", "peer", core, "error", err)
	}
	u.failed[core] = time.Now()
}

// use makes c the current connection and applies its feed. It returns nil if the connection fails. If another core node is better,
// it returns a working connection to that node, so that requests do not fail during the move.
func (u *Uplink) use(ctx context.Context, c *connection, to Receivers) *connection {
	var candidate *connection // is being established
	var established <-chan struct{}
	u.current.Store(c)
	u.apply(c.first, true, to)
	u.idleFailedAt.Store(nil) // the waiting requests now see the current bans
	if u.busy() {
		c.activity.start(false)
	}
	u.logger.Info("connected to a core node", "peer", c.core.ID, "region", c.core.Region)
	reconsider := time.NewTicker(reconsiderEvery)
	defer reconsider.Stop()
	for {
		select {
		case next, open := <-c.updates:
			if open {
				u.apply(next, false, to)
				continue
			}
			if !u.busy() {
				u.idleFailedAt.Store(new(time.Now()))
			}
			u.current.Store(nil)
			u.recordFailure(ctx, c.core.ID, c.err)
			return u.await(ctx, candidate)
		case <-reconsider.C:
			u.visits.prune()
			members := u.mesh.Members()
			if i := slices.IndexFunc(members, func(m rotunda.Member) bool { return m.ID == c.core.ID }); i >= 0 {
				c.latest.Store(new(members[i]))
			}
			better, member := u.better(members, c.core.ID, c.link.RoundTrip(), !u.busy())
			if !member {
				c.stop(errNotMember)
			} else if better != nil && candidate == nil {
				candidate = u.dial(ctx, *better)
				established = candidate.established
			}
		case <-established:
			if next := u.await(ctx, candidate); next != nil {
				u.tasks.Go(c.retire)
				return next
			}
			candidate, established = nil, nil
		}
	}
}

var errNotMember = errors.New("the core node is no longer a member")

// connect returns a working connection to a core node, or nil.
func (u *Uplink) connect(ctx context.Context, core rotunda.Member) *connection {
	return u.await(ctx, u.dial(ctx, core))
}

// await returns c once it has received its first update. It returns nil if c fails before that, or is nil.
func (u *Uplink) await(ctx context.Context, c *connection) *connection {
	if c == nil {
		return nil
	}
	if <-c.established; c.transport == nil {
		u.recordFailure(ctx, c.core.ID, c.err)
		return nil
	}
	return c
}

func (u *Uplink) apply(next update, first bool, to Receivers) {
	if next.Policy != nil {
		if err := to.Policy(next.Policy); err != nil {
			u.logger.Error("cannot apply the core node's token keys and limits", "error", err)
		}
	}
	if next.Refusals != nil {
		to.Refusals(*next.Refusals)
	}
	for _, sealed := range next.Decisions {
		if err := to.Decision(sealed); err != nil {
			u.logger.Warn("rejected an offline decision", "error", err)
		}
	}
	u.log.apply(next, first)
	select {
	case <-u.ready:
	default:
		close(u.ready)
	}
}

// errCallFailed marks a call whose request may have reached the core node.
var errCallFailed = errors.New("the core node did not answer")

// call sends a call to the core node. If that fails, the error wraps eventlog.ErrUnavailable.
func call[R any](ctx context.Context, u *Uplink, name string, request any) (result R, err error) {
	c := u.acquire(ctx)
	if c == nil {
		return result, errNoCore
	}
	body, err := json.Marshal(request)
	if err != nil {
		return result, err
	}
	q, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://core/"+name, bytes.NewReader(body))
	if err != nil {
		return result, err
	}
	var r response[R]
	res, err := c.transport.RoundTrip(q)
	if err == nil {
		defer res.Body.Close()
		err = json.NewDecoder(res.Body).Decode(&r)
	}
	if err != nil {
		return result, fmt.Errorf("%w: %w: %v", eventlog.ErrUnavailable, errCallFailed, err)
	}
	return r.Result, r.err()
}

// Command implements control.Config.Upstream.
func (u *Uplink) Command(ctx context.Context, cmd control.UpstreamCommand) (seq uint64, err error) {
	q := commandRequest{UpstreamCommand: cmd, Tickets: u.visits.tickets(cmd.Room)}
	decoded, err := cmd.Decode()
	switch c := decoded.(type) {
	case nil:
		return 0, fmt.Errorf("%w: %v", room.ErrConflict, err) // callers do not repeat a command that conflicts
	case room.Present:
		q.Witness, q.Seen = u.visits.token(cmd.Room, c.User)
	case room.SetBot:
		q.Witness, q.Seen = u.visits.token(cmd.Room, c.User)
	}
	switch seq, err = call[uint64](ctx, u, "command", q); {
	case errors.Is(err, errCallFailed):
		return 0, fmt.Errorf("%w: %v", control.ErrUnknownOutcome, err)
	case errors.Is(err, errNoCore):
		return 0, fmt.Errorf("%w: %v", control.ErrUnavailable, err)
	}
	return seq, err
}

// Renew implements api.Config.RenewAtCore.
func (u *Uplink) Renew(user rotunda.UserID, token string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	fresh, err := call[string](ctx, u, "renew", token)
	if fresh != "" {
		u.visits.replaceToken(user, token, fresh)
	}
	return fresh, err
}
