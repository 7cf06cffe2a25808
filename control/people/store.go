package people

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"golang.org/x/sync/errgroup"

	"rotunda"
	"rotunda/control/atomicfile"
	"rotunda/control/auth/token"
	"rotunda/control/avatar"
	"rotunda/control/eventlog"
	"rotunda/control/logstate"
	"rotunda/control/outbox"
	"rotunda/control/report"
	"rotunda/internal/jobstatus"
	"rotunda/internal/wait"
)

// Times and bounds.
const (
	// writeMax is how long a write waits for the log.
	writeMax = 2 * time.Second
	// renewMax limits how long the recovery from a replaced log may take.
	renewMax = 5 * time.Second
)

// Config is what a Store needs. Log is required.
type Config struct {
	// Contact is the URL at which a banned user can reach the operator. It may be empty.
	Contact string

	Log    eventlog.Log
	Now    func() time.Time // nil: time.Now
	Logger *slog.Logger     // nil: discards
	Outage *outbox.Config   // nil: without the log nobody new is refused
	Disk   *atomicfile.Disk // where Outage.Dir is; nil: the machine's

	// Horizon returns the time by which expired data is deleted; see package expiry. If it is nil, there is no grace.
	Horizon func() time.Time
	// Available reports whether the log responds.
	// Responsible reports whether this node does the maintenance. Each is assumed to be true if it is nil.
	Available, Responsible func() bool
	// Announce passes the stream's latest entries to Store.Adopt on the other nodes. It must not block, and may be nil.
	Announce func(eventlog.Tail)
	// HasRooms reports whether a user has, or may have, hosted or published a room that still exists. It may be nil.
	HasRooms func(context.Context, rotunda.UserID) bool
	// PictureRemoved is called when a profile stops showing an avatar. It must not block, and may be nil.
	PictureRemoved func(avatar.Hash)
	Jobs           *jobstatus.Board // receives the results of maintenance; may be nil
}

// Store is this node's view of the people's chain and its way to write to it. New makes one; Run makes it work.
type Store struct {
	// Reports shares the table and the stream, and Run maintains it.
	Reports *report.Store

	cfg      Config
	changed  pendingChanges
	outbox   *outbox.Outbox
	stream   *logstate.Store[State] // its lock also guards held and over
	table    eventlog.Table
	cache    *cache
	signOuts *lru.Cache[rotunda.UserID, cachedSignOut]
	barrier  wait.Barrier // shares the reads of Sync

	held map[string]heldFact // by the fact's id
	over *State              // of held
}

// New returns a Store. It panics where Log is missing.
func New(cfg Config) *Store {
	if cfg.Log == nil {
		panic("people: Config without Log")
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	cfg.Disk = cmp.Or(cfg.Disk, new(atomicfile.Disk))
	for _, check := range []*func() bool{&cfg.Available, &cfg.Responsible} {
		if *check == nil {
			*check = func() bool { return true }
		}
	}
	s := &Store{cfg: cfg, table: cfg.Log.Table(Chain), cache: newCache(cacheMax), held: map[string]heldFact{}, over: NewState()}
	s.changed.ready = make(chan struct{}, 1)
	s.signOuts, _ = lru.New[rotunda.UserID, cachedSignOut](signOutsCached) // fails only for a size below 1
	s.stream = logstate.New(logstate.Config[State]{
		Log: cfg.Log, Stream: Chain, New: NewState, Apply: s.apply,
		Compaction: &logstate.Compaction[State]{
			Every: snapshotEvery, Keep: keeps, Encode: logstate.EncodeJSON[*State], Paged: true, Jobs: cfg.Jobs,
			Decode: func(data []byte) (*State, error) {
				state, err := decodeState(data)
				if err == nil {
					s.changed.addAll()
				}
				return state, err
			},
			Report: func(err error) {
				cfg.Logger.Warn("cannot read or compact the user stream in the control log", "error", err)
			},
		},
	})
	s.Reports = report.New(report.Config{
		Table: s.table, Stream: streamReports{s}, Now: cfg.Now, Logger: cfg.Logger, Available: cfg.Available, Timeout: s.timeout,
		NewID: func(ctx context.Context) string { return factID(ctx, FactReported) },
	})
	s.outbox = outbox.New(cfg.Outage, cfg.Disk, cfg.Logger)
	s.outbox.Restore(s.restore)
	return s
}

// Run follows the chain until ctx ends. It may be called once.
func (s *Store) Run(ctx context.Context) error {
	g, gctx := errgroup.WithContext(ctx)
	g.Go(func() error { return s.follow(gctx) })
	g.Go(func() error { return s.outbox.Run(gctx, outbox.Log{Pending: s.lacks, Compare: s.deliver}) })
	g.Go(func() error { return s.watchRows(gctx) })
	g.Go(func() error { return s.loadWanted(gctx) })
	g.Go(func() error { return s.maintain(gctx) })
	return g.Wait()
}

func (s *Store) follow(ctx context.Context) error {
	log := "" // that the chain was read from
	s.stream.Run(ctx, func() {
		if log == "" {
			log = s.which(ctx)
		}
	}, func(err error) bool {
		s.cfg.Logger.Error("the user stream in the control log has diverged from this node's copy", "error", err)
		now := s.which(ctx)
		if log == "" || now == "" || now == log || s.renew(ctx) != nil {
			return false
		}
		log = now
		return true
	})
	return nil
}

// which is the id of the log; empty: it does not answer.
func (s *Store) which(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, s.timeout(writeMax))
	defer cancel()
	id, err := s.cfg.Log.Ping(ctx)
	if err != nil {
		return ""
	}
	return id
}

// renew recovers from the replacement of the log. It writes back the entries that this node has. If they do not continue
// the new stream, it adopts that stream and appends the bans, revocations and deletions that it lacks.
func (s *Store) renew(ctx context.Context) error {
	limited, cancel := context.WithTimeout(ctx, renewMax)
	defer cancel()
	if _, err := s.Repair(limited); !errors.Is(err, eventlog.ErrBroken) {
		return err // after any other error, the next attempt may succeed
	}
	head, err := s.cfg.Log.Head(limited, Chain)
	if err != nil {
		return err
	}
	if head.Seq == 0 {
		return ErrUnavailable // it may be restored yet
	}
	fresh := New(Config{Log: s.cfg.Log, Now: s.cfg.Now, Logger: s.cfg.Logger})
	if err := fresh.stream.CatchUp(limited); err != nil {
		return err
	}
	var reread logstate.Replica[State]
	fresh.stream.Update(func(r *logstate.Replica[State]) { reread = *r })
	var lost []Fact
	s.stream.Update(func(r *logstate.Replica[State]) {
		lost, *r = lostFacts(r.State, reread.State, reread.Tail, s.now()), reread
	})
	for _, f := range lost {
		if _, err := s.append(ctx, f.ID, f.Type, func(*State, time.Time) (Fact, error) { return f, nil }); err != nil {
			s.cfg.Logger.Error("a ban, revocation or deletion is no longer in effect", "type", f.Type, "user", f.User, "room", f.Room, "error", err)
		}
	}
	s.changed.addAll()
	return nil
}

// Ready is closed when the chain has been read for the first time.
func (s *Store) Ready() <-chan struct{} { return s.stream.Ready() }

// Sync returns when Refused knows every ban and revocation that was in the log when Sync was called. Concurrent calls share
// their reads of the log. The error wraps ErrUnavailable.
func (s *Store) Sync(ctx context.Context) error {
	if err := s.barrier.Wait(ctx, s.stream.CatchUp); err != nil {
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	return nil
}

// Refused returns an error if a ban, a revocation or a recent sign-out applies to a token; see Check. It does not block. The error
// wraps ErrRevoked, ErrBanned, or ErrUnavailable while this node has never read the stream.
func (s *Store) Refused(c token.Claims) (err error) {
	if !s.stream.Loaded() {
		return ErrUnavailable
	}
	s.stream.View(func(st *State) { err = s.refused(st, c) })
	return err
}

// refused implements Refused. The stream's lock is held.
func (s *Store) refused(st *State, c token.Claims) error {
	err := cmp.Or(s.over.Refused(c), st.Refused(c))
	if ban, ok := errors.AsType[*BanError](err); ok {
		ban.Contact = s.cfg.Contact
	}
	return err
}

// apply applies the stream's next entry. The stream's lock is held.
func (s *Store) apply(st *State, e eventlog.Entry) {
	s.settle(e.ID)
	var f Fact
	if err := json.Unmarshal(e.Data, &f); err != nil {
		s.cfg.Logger.Warn("cannot decode an entry of the user stream", "seq", e.Seq, "error", err)
		return
	}
	for _, u := range f.Users { // the cache must have a moved profile before the state loses it
		if p, ok := st.Profiles[u]; ok && f.Type == FactMoved {
			s.cache.storeWritten(profileRow{Profile: p, After: st.deletedAt(u), user: u, version: unknownVersion})
		}
	}
	st.Apply(f)
	s.changed.add(f)
}

type keyOf struct{}

// WithKey makes what is written with that context happen once: a fact of the same kind under the same key, written at this
// node or another, is not written again while it is among the latest (eventlog.TailMax), and the caller gets
// its id and type alone.
func WithKey(ctx context.Context, key string) context.Context {
	return context.WithValue(ctx, keyOf{}, key)
}

// factID is a new fact's id: the same for the same key.
func factID(ctx context.Context, kind FactType) string {
	key, _ := ctx.Value(keyOf{}).(string)
	if key == "" {
		return rand.Text()
	}
	sum := sha256.Sum256([]byte("rotunda fact 1\n" + string(kind) + "\n" + key))
	return base32.StdEncoding.EncodeToString(sum[:20])
}

// write has decide make a fact of the newest state that this node knows and appends it; where others were faster, decide
// is asked again. It returns when the fact is in the log and in the state, or, where it takes something away and the log is
// away, in force.
func (s *Store) write(ctx context.Context, kind FactType, decide func(s *State, now time.Time) (Fact, error)) (Fact, error) {
	id := factID(ctx, kind)
	f, err := s.append(ctx, id, kind, decide)
	if errors.Is(err, ErrUnknown) { // another node may just have written what the fact refers to
		limited, cancel := context.WithTimeout(ctx, s.timeout(writeMax))
		defer cancel()
		if s.Sync(limited) == nil {
			f, err = s.append(ctx, id, kind, decide)
		}
	}
	away := errors.Is(err, ErrUnavailable) || errors.Is(err, ErrUnknownOutcome)
	if !away || !restricts(kind) || s.cfg.Outage == nil || !s.stream.Loaded() {
		return f, err
	}
	s.stream.View(func(st *State) { f, err = decide(st, s.now()) })
	if err != nil {
		return f, err
	}
	f.ID, f.Type = id, kind
	return f, s.withoutLog(f)
}

// now is the time as facts have it.
func (s *Store) now() time.Time { return s.cfg.Now().UTC().Truncate(time.Millisecond) }

// append writes the fact that decide returns, unless the stream's recent entries already have its ID. In that case the
// result has only an ID and a type.
func (s *Store) append(ctx context.Context, id string, kind FactType, decide func(s *State, now time.Time) (Fact, error)) (f Fact, err error) {
	ctx, cancel := context.WithTimeout(ctx, s.timeout(writeMax))
	defer cancel()
	if ctx.Value(keyOf{}) != nil { // it may be a repetition of what another node has just written
		_ = s.stream.CatchUp(ctx) // if the log is unavailable, the write reports that
	}
	if !s.stream.Loaded() {
		return f, ErrUnavailable
	}
	err = s.stream.Write(ctx, func(r logstate.Replica[State]) (_ []eventlog.Record, err error) {
		if r.Tail.Has(id) {
			f = Fact{ID: id, Type: kind}
			return nil, nil
		}
		if f, err = decide(r.State, s.now()); err != nil {
			return nil, err
		}
		f.ID, f.Type = id, kind
		data, err := json.Marshal(f)
		if err != nil {
			return nil, fmt.Errorf("encode log entry: %v", err)
		}
		return []eventlog.Record{{ID: id, Data: data}}, nil
	})
	if errors.Is(err, eventlog.ErrTooLarge) {
		return f, fmt.Errorf("log entry: %w: %v", ErrInvalid, eventlog.ErrTooLarge)
	}
	if err == nil && s.cfg.Announce != nil { // every entry, so that a ban always continues the receiver's stream
		s.cfg.Announce(s.stream.Tail())
	}
	return f, err
}

// Adopt applies entries that another node has announced.
func (s *Store) Adopt(entries []eventlog.Entry) { s.stream.Adopt(entries) }

// timeout scales a timeout by the log's distance, unless the log is unavailable.
func (s *Store) timeout(near time.Duration) time.Duration {
	if far := eventlog.Timeout(s.cfg.Log, near); far > near && s.cfg.Available() {
		return far
	}
	return near
}
