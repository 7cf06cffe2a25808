package edge

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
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
	"rotunda/internal/rendezvous"
	"rotunda/internal/wait"
)

const (
	// connectTimeout limits the handshake with a core node and its first update.
	connectTimeout = 3 * time.Second
	// connectRetry is the pause between two attempts, and a core node that failed is the last choice for avoidFor.
	connectRetry, avoidFor = 100 * time.Millisecond, 30 * time.Second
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
}

// connection is an established uplink.
type connection struct {
	core      rotunda.Member
	transport *http.Transport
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
	var renewal sync.WaitGroup
	defer renewal.Wait()
	renewal.Go(func() { u.renewTickets(ctx) })
	for {
		if core, ok := u.best(); ok {
			err := u.use(ctx, core, to)
			if ctx.Err() == nil && !errors.Is(err, errBetterCore) {
				if time.Since(u.failed[core.ID]) > avoidFor {
					u.logger.Warn("cannot use a core node", "peer", core.ID, "error", err)
				}
				u.failed[core.ID] = time.Now()
			}
		}
		if !wait.Sleep(ctx, connectRetry) {
			return nil
		}
	}
}

// tier ranks a core node by its state and its region. Lower is better.
func (u *Uplink) tier(m rotunda.Member) (tier int) {
	for i, bad := range []bool{m.Region != u.self.Region, m.Health.NoLog, m.State != rotunda.Alive || m.Health.NotReady} {
		if bad {
			tier |= 1 << i
		}
	}
	return tier
}

// best returns the core node to use. The edges of a region spread over its core nodes by hash.
func (u *Uplink) best() (rotunda.Member, bool) {
	cores := slices.DeleteFunc(u.mesh.Cores(), func(m rotunda.Member) bool { return !m.State.Up() })
	if len(cores) == 0 {
		return rotunda.Member{}, false
	}
	failedAt := func(m rotunda.Member) time.Time {
		if time.Since(u.failed[m.ID]) > avoidFor {
			delete(u.failed, m.ID)
		}
		return u.failed[m.ID]
	}
	distance := func(m rotunda.Member) time.Duration {
		if m.Region == u.self.Region {
			return 0
		}
		return cmp.Or(m.RoundTrip, rotunda.DistanceMax).Truncate(20 * time.Millisecond)
	}
	return slices.MinFunc(cores, func(a, b rotunda.Member) int {
		return cmp.Or(failedAt(a).Compare(failedAt(b)), cmp.Compare(u.tier(a), u.tier(b)), cmp.Compare(distance(a), distance(b)),
			cmp.Compare(rendezvous.Weight(u.self.ID, b.ID), rendezvous.Weight(u.self.ID, a.ID)))
	}), true
}

var errBetterCore = errors.New("another core node is better")

// use connects to a core node, and applies its feed until the connection fails or another node is better.
func (u *Uplink) use(ctx context.Context, core rotunda.Member, to Receivers) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	timeout := time.AfterFunc(connectTimeout, func() { cancel(context.DeadlineExceeded) })
	defer timeout.Stop()
	link, err := u.mesh.DialUplink(ctx, core)
	if err != nil {
		return err
	}
	defer link.Close()
	c := &connection{core, &http.Transport{
		DialContext:        func(ctx context.Context, _, _ string) (net.Conn, error) { return link.Open(ctx) },
		DisableCompression: true, MaxIdleConnsPerHost: 64, IdleConnTimeout: streamIdleMax / 2,
	}}
	defer c.transport.CloseIdleConnections()
	updates, failed := make(chan update), make(chan error, 1)
	go func() { failed <- c.readFeed(ctx, updates) }()
	go func() { cancel(c.probe(ctx)) }()
	defer u.current.Store(nil)
	reconsider := time.NewTicker(reconsiderEvery)
	defer reconsider.Stop()
	for {
		select {
		case err := <-failed:
			return cmp.Or(context.Cause(ctx), err)
		case <-reconsider.C:
			u.visits.prune()
			if u.outranked(core.ID) {
				cancel(errBetterCore)
			}
		case next := <-updates:
			first := u.current.Swap(c) == nil
			if u.apply(next, first, to); first {
				timeout.Stop()
				u.logger.Info("connected to a core node", "peer", core.ID, "region", core.Region)
			}
		}
	}
}

// outranked reports whether the edge should leave a core node, because it is no longer a member or another one is in a better tier.
func (u *Uplink) outranked(id rotunda.NodeID) bool {
	members := u.mesh.Members()
	i := slices.IndexFunc(members, func(m rotunda.Member) bool { return m.ID == id })
	best, ok := u.best()
	return i < 0 || ok && u.tier(best) < u.tier(members[i]) && members[i].State != rotunda.Suspect
}

func (c *connection) readFeed(ctx context.Context, updates chan<- update) error {
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://core/feed", nil)
	if err != nil {
		return err
	}
	res, err := c.transport.RoundTrip(q)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		return fmt.Errorf("the feed has the status %d", res.StatusCode)
	}
	for in := json.NewDecoder(res.Body); ; {
		var next update
		if err := in.Decode(&next); err != nil {
			return err
		}
		select {
		case updates <- next:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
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
	c := u.current.Load()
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
