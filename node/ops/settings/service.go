package settings

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/cascade"
	"rotunda/control/eventlog"
	"rotunda/control/lease"
	"rotunda/internal/network"
	"rotunda/internal/wait"
	"rotunda/node/config"
	"rotunda/node/ops/join"
	"rotunda/node/ops/pki"
)

const (
	// rowKey is the row of the settings in the table of join.Stream.
	rowKey = "settings"
	// syncEvery is how often a node looks for a change of which it was not notified. After an error, it retries sooner.
	syncEvery, retryFirst = time.Minute, time.Second
	// retryWanted is the longest pause between two attempts to get the settings that a command has requested.
	retryWanted = 10 * time.Second
	logTimeout  = 5 * time.Second
	// settleTime exceeds the usual pause between two steps of a command.
	settleTime = 20 * time.Second
	// gracePeriod delays the report of a failing sync, and the fallback in keepLogTrust.
	gracePeriod = 2 * time.Minute
)

// Process connects a Service to the program that runs the node. The zero value suits a node whose configuration is not in files.
type Process struct {
	Dir    *Dir         // nil unless the node has generated files
	Pool   *join.Client // nil unless the node is autoscaled
	Reload func() error // loads the configuration again, and applies it
	Check  func() error // returns why the node could not start again
}

// Config configures a Service. Every field is required.
type Config struct {
	Process
	Config   config.Config        // the configuration at startup
	Latest   func() config.Config // returns the configuration of the last reload
	Identity func() *pki.Node
	Mesh     *cascade.Mesh
	Joins    *join.Service
	Network  network.Network
	Started  <-chan struct{}
	Ready    func() bool // reports whether the node serves clients and can use the log
	Restart  func()      // begins a drain, after which the node starts again
	Logger   *slog.Logger

	LockTable      func() eventlog.Table // returns nil while the log is not open
	LogTrustStale  func() bool
	ReloadLogTrust func(context.Context) error
	ReleaseVote    func(context.Context, rotunda.NodeID) error
	Revoke         func(context.Context, rotunda.NodeID) error
}

// Service keeps a running node's settings current. Its methods may be called concurrently.
type Service struct {
	cfg         Config
	id          rotunda.NodeID
	began       time.Time
	wake, trust chan struct{} // capacity 1; never closed

	mu    wait.Mutex // guards cfg.Dir and stale
	stale bool       // files have changed since the last reload

	table    atomic.Pointer[eventlog.Table] // nil on an edge, and until the log is open
	state    atomic.Pointer[State]          // nil unless the settings are versioned
	own      atomic.Pointer[config.Values]  // the operator's settings at the last reload
	restart  atomic.Pointer[[]string]       // the keys that need a restart
	progress atomic.Pointer[progress]
	failure  atomic.Pointer[failure]   // nil if the last sync succeeded
	wanted   atomic.Pointer[time.Time] // the version that a command last waited for
	received atomic.Pointer[time.Time] // when the node started or last received a version
	orphaned atomic.Pointer[time.Time] // see migrate
	lockSeen atomic.Pointer[lease.Lease]
	trusting atomic.Bool // ReloadLogTrust is running
	ignored  atomic.Bool // the mesh has versioned settings, but this node is configured by hand
}

// progress is the result of applying a version.
type progress struct {
	join.Applied
	refusal, err string
}

type failure struct {
	since time.Time
	err   error
}

// New returns a Service. Call Run to start it, and Follow when a core node's log is open.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg, id: cfg.Config.ID, began: time.Now(), wake: make(chan struct{}, 1), trust: make(chan struct{}, 1)}
	s.progress.Store(&progress{})
	s.wanted.Store(new(time.Time))
	s.received.Store(&s.began)
	s.own.Store(&config.Values{})
	if d := cfg.Dir; d != nil && d.state != nil {
		s.state.Store(d.state)
		s.progress.Store(&progress{Applied: d.state.applied(), refusal: d.refusal})
	}
	s.Reloaded(cfg.Config)
	return s
}

func (s *State) applied() join.Applied { return join.Applied{Version: s.Version, Time: s.Time} }

// Reloaded must be called after each successful reload.
func (s *Service) Reloaded(cfg config.Config) {
	s.restart.Store(new(restartKeys(s.cfg.Config, cfg)))
	if s.cfg.Dir == nil {
		return
	}
	if own, err := s.cfg.Dir.own(); err == nil { // otherwise the file has just changed again
		s.own.Store(&own)
	}
	wait.Notify(s.wake)
}

// Wake makes the node look for a newer version now.
func (s *Service) Wake() {
	if s.cfg.Pool != nil {
		s.cfg.Pool.Wake()
	}
	wait.Notify(s.wake)
}

// Run keeps the node's files current until ctx ends. It returns ErrRemoved if the node must stop.
func (s *Service) Run(ctx context.Context) error {
	var background sync.WaitGroup
	defer background.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	background.Go(func() { s.keepLogTrust(ctx) })
	background.Go(func() { s.cancelAbandonedRemovals(ctx) })
	backoff, starting := wait.Backoff{Min: retryFirst, Max: syncEvery}, s.cfg.Started
	for pause := syncEvery; ; {
		select {
		case <-ctx.Done():
			return nil
		case <-starting:
			starting = nil
		case <-s.wake:
		case <-time.After(pause):
		}
		switch err, last := s.sync(ctx), s.failure.Load(); {
		case errors.Is(err, ErrRemoved):
			return err
		case err == nil || ctx.Err() != nil:
			s.failure.Store(nil)
			backoff.Reset()
			pause = syncEvery
		case last == nil:
			s.cfg.Logger.Warn("cannot update the mesh's settings; the stored ones stay in use", "error", err)
			last = &failure{since: time.Now()}
			fallthrough
		default:
			s.failure.Store(&failure{last.since, err})
			if pause = backoff.Next(); s.lacksWanted() {
				pause = min(pause, retryWanted)
			}
		}
	}
}

// lacksWanted reports whether a command has requested a version of the settings that this node has not applied.
func (s *Service) lacksWanted() bool { return s.wanted.Load().After(s.applied().Time) }

// keepLogTrust makes the control log load changed CAs. That restarts its member, so `rotunda rotate` orders it for one node at a time.
func (s *Service) keepLogTrust(ctx context.Context) {
	for current := time.Now(); ; {
		select {
		case <-ctx.Done():
			return
		case <-s.trust:
		case <-time.After(gracePeriod / 8):
			if s.applied().Version == 0 || !s.cfg.LogTrustStale() {
				current = time.Now()
				continue
			} else if time.Since(current) < gracePeriod {
				continue
			}
		}
		s.trusting.Store(true)
		reload, cancel := context.WithTimeout(ctx, gracePeriod)
		if err := s.cfg.ReloadLogTrust(reload); err != nil && ctx.Err() == nil {
			s.cfg.Logger.Warn("the control log has not loaded the new CAs yet", "error", err)
		}
		cancel()
		s.trusting.Store(false)
	}
}

// Follow watches the log until ctx ends.
func (s *Service) Follow(ctx context.Context, log eventlog.Log) error {
	if s.cfg.Config.TLS.CAKey == "" {
		return nil
	}
	table := log.Table(join.Stream)
	s.table.Store(&table)
	for ok := true; ok; ok = wait.Sleep(ctx, retryFirst) {
		_ = table.Watch(ctx, rowKey, func([]eventlog.RowChange) { wait.Notify(s.wake) }) // sync reports an unavailable log
	}
	return nil
}

func (s *Service) sync(ctx context.Context) error {
	hasLog := s.table.Load() != nil
	if s.cfg.Dir == nil {
		if row, err := s.row(ctx); err == nil {
			s.ignored.Store(row.Version != 0)
		}
		return nil
	}
	if s.state.Load() == nil {
		return s.syncUnversioned(ctx, false)
	}
	var err error
	if hasLog {
		if _, err = s.update(ctx, s.announce); err == nil {
			_, err = s.update(ctx, s.importFile)
		}
	}
	if !hasLog || err != nil {
		if failure := s.fetch(ctx); failure != nil {
			err = failure
		}
	}
	return errors.Join(err, s.accept(nil))
}

// syncUnversioned obtains the first version. While there is none, it copies the inviter's configuration.
func (s *Service) syncUnversioned(ctx context.Context, force bool) error {
	if err := s.fetch(ctx); s.state.Load() != nil || errors.Is(err, ErrRemoved) {
		return err
	}
	invited := s.cfg.Dir.invited(s.cfg.Network)
	if s.table.Load() != nil {
		if err := s.migrate(ctx, force); force || s.state.Load() != nil || !invited.WasInvited() {
			return err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.state.Load() != nil {
		return nil
	}
	changed, err := invited.Refresh(ctx, s.cfg.Latest())
	if changed {
		err = errors.Join(err, s.cfg.Reload())
	}
	return err
}

// announce keeps this node's addresses current.
func (s *Service) announce(next *State) (Change, error) {
	n, cfg := find(next.Nodes, withID(s.id)), s.cfg.Config
	if n == nil || n.Join == cfg.JoinAddress() && n.Gossip == cfg.Gossip.Advertise {
		return Change{}, nil
	}
	n.Join, n.Gossip = cfg.JoinAddress(), cfg.Gossip.Advertise
	return Change{What: "node " + string(s.id) + " is at " + n.Join}, nil
}

// fetch asks the other core nodes for a newer version, and applies it.
func (s *Service) fetch(ctx context.Context) error {
	have := s.state.Load()
	var servers []Node
	if have != nil {
		servers = slices.DeleteFunc(have.cores(s.id), func(n Node) bool { return s.cfg.Mesh.Revoked(n.ID) })
	} else {
		for _, address := range appendMissing(s.cfg.Joins.CoreAddresses(), s.cfg.Latest().TLS.RenewAt...) {
			servers = append(servers, Node{Join: address})
		}
	}
	newer, err := fetch(ctx, s.cfg.Network, s.cfg.Identity(), s.cfg.Config, have, servers)
	if newer == nil {
		return err
	}
	return s.accept(newer)
}

func (s *Service) row(ctx context.Context) (eventlog.Row, error) {
	table := s.table.Load()
	if table == nil {
		return eventlog.Row{}, eventlog.ErrUnavailable
	}
	ctx, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()
	rows, err := (*table).Get(ctx, rowKey)
	if err != nil {
		return eventlog.Row{}, err
	}
	return rows[0], nil
}

// update applies an edit to the newest version, and returns the result. It also replaces a row that is older than this node's version, as after a
// restore, or that no core node accepts.
func (s *Service) update(ctx context.Context, e edit) (*State, error) {
	for {
		row, err := s.row(ctx)
		if err != nil {
			return nil, err
		}
		own := s.cfg.Identity().Certificate
		logged, err := open(row.Value, s.state.Load().Nodes, string(s.id), own.PrivateKey)
		switch {
		case row.Version == 0 || err != nil && s.leftBehind(row):
			err = nil
		case errors.Is(err, errNotListed):
		case err != nil: // this node may have missed the writer's admission
			err = s.fetch(ctx)
		case logged.newerThan(s.state.Load()):
			err = s.accept(logged)
		}
		if err != nil {
			return nil, err
		}
		current := s.state.Load()
		if find(current.Nodes, withKey(own.Leaf.RawSubjectPublicKeyInfo)) == nil {
			return nil, refusef("the mesh's settings do not list the key in this node's tls.key")
		}
		next, err := current.next(s.id, s.cfg.Mesh.Now(), e)
		if err != nil || !next.newerThan(logged) {
			return next, err
		}
		if err := s.write(ctx, next, row.Version); !errors.Is(err, eventlog.ErrConflict) {
			return next, err
		}
	}
}

// leftBehind reports whether the row holds this node's version with the signature of a node that has removed itself.
func (s *Service) leftBehind(row eventlog.Row) bool {
	state := s.state.Load()
	logged, err := open(row.Value, last(state.Removed, 1), string(s.id), s.cfg.Identity().Certificate.PrivateKey)
	return err == nil && logged.Time.Equal(state.Time)
}

// write replaces the row if its revision still equals the given one, and applies the version.
func (s *Service) write(ctx context.Context, next *State, revision int64) error {
	sealed, err := seal(next, s.cfg.Identity().Certificate.PrivateKey)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()
	u := eventlog.Update{If: []eventlog.Row{{Key: rowKey, Version: revision}}, Put: []eventlog.Row{{Key: rowKey, Value: sealed}}}
	if err := (*s.table.Load()).Update(ctx, u); err != nil {
		return err
	}
	return s.accept(next)
}

// accept stores a version if it is not nil and is newer than the node's. It then brings the files and the running node up to date. Only a failure
// to store is an error, because a node with other problems must still be able to undo their cause.
func (s *Service) accept(newer *State) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	d := s.cfg.Dir
	if newer != nil && newer.newerThan(d.state) {
		if err := d.store(newer); err != nil {
			return err
		}
		s.received.Store(new(time.Now()))
		s.state.Store(newer)
		s.cfg.Logger.Info("received the mesh's settings", "version", newer.Version)
	}
	changed, err := d.render(time.Now())
	if s.stale = s.stale || changed; err == nil && s.stale {
		err = s.cfg.Reload()
	}
	old, p := s.progress.Load(), progress{Applied: d.state.applied(), refusal: d.refusal}
	if err != nil {
		p.Applied, p.err = old.Applied, oneLine(err)
	} else if s.stale = false; wait.Closed(s.cfg.Started) {
		err = d.markWorking(*s.restart.Load(), s.cfg.Config)
	}
	if s.progress.Store(&p); p != *old && (err != nil || p.refusal != "") {
		s.cfg.Logger.Warn("the mesh's settings are not fully applied", "version", d.state.Version, "refusal", p.refusal, "error", err)
	} else if changed && p == *old {
		s.cfg.Logger.Warn("rewrote generated files from the mesh's settings; change them with `rotunda config` and `rotunda rotate`", "dir", d.path)
	}
	return nil
}

// Leaving reports whether a node is being removed or has been.
func (s *Service) Leaving(id rotunda.NodeID) bool {
	state := s.state.Load()
	if state == nil {
		return false
	}
	if n := find(state.Nodes, withID(id)); n != nil {
		return n.Leaving
	}
	return s.Removed(id)
}

// Removed reports whether a node has been removed, and no other has taken its ID.
func (s *Service) Removed(id rotunda.NodeID) bool {
	state := s.state.Load()
	return state != nil && find(state.Nodes, withID(id)) == nil && find(state.Removed, withID(id)) != nil
}

// Settled reports whether the last version is old enough that no rotation or removal is likely to interrupt the log or a node.
func (s *Service) Settled() bool { return s.age() > settleTime }

// age returns the age of the node's version. Its time is in the future if a clock has ever been ahead.
func (s *Service) age() time.Duration {
	return max(s.cfg.Mesh.Now().Sub(s.applied().Time), time.Since(*s.received.Load()))
}

// Drained completes this node's removal after its drain. The command cannot do so if it runs on this node.
func (s *Service) Drained(ctx context.Context) {
	if s.table.Load() == nil || !s.Leaving(s.id) {
		return
	}
	if _, err := s.update(ctx, func(next *State) (Change, error) { return next.remove(s.id), nil }); err != nil {
		s.cfg.Logger.Warn("cannot complete the removal; repeat `rotunda remove` on another core node", "error", err)
	}
}
