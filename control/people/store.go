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
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda/control/atomicfile"
	"rotunda/control/auth/token"
	"rotunda/control/eventlog"
	"rotunda/control/outbox"
)

// Times and bounds.
const (
	// writeMax is how long a write waits for the log.
	writeMax = 2 * time.Second
	// attemptsMax is how often a write is tried again because other nodes were faster.
	attemptsMax = 16
	// renewMax limits how long the recovery from a replaced log may take.
	renewMax = 5 * time.Second
)

// Config is what a Store needs. Log is required.
type Config struct {
	Log    eventlog.Log
	Now    func() time.Time // nil: time.Now
	Logger *slog.Logger     // nil: discards
	Outage *outbox.Config   // nil: without the log nobody new is refused
	Disk   *atomicfile.Disk // where Outage.Dir is; nil: the machine's
}

// Store is this node's view of the people's chain and its way to write to it. New makes one; Run makes it work.
type Store struct {
	cfg     Config
	writing chan struct{} // capacity 1: holds a token while one of this node's writes is under way; never closed
	ready   chan struct{} // closed when the chain has been read
	changed chan struct{} // capacity 1, one token for one refusal more or several; never closed
	outbox  *outbox.Outbox
	copy    eventlog.Replica // of the chain, which makes state; its lock is mu

	mu     sync.RWMutex // guards the rest
	state  *State
	loaded bool
	held   map[string]heldFact // by the fact's id
	over   *State              // of held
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
	s := &Store{
		cfg: cfg, writing: make(chan struct{}, 1), ready: make(chan struct{}), changed: make(chan struct{}, 1), state: NewState(),
		held: map[string]heldFact{}, over: NewState(),
	}
	s.copy = eventlog.Replica{
		Log: cfg.Log, Stream: Chain, Every: snapshotEvery, Keep: keeps, Lock: &s.mu, RLock: s.mu.RLocker(), Tail: eventlog.Tail{Stream: Chain},
		Report: func(what string, err error) { cfg.Logger.Warn("user stream in the control log: "+what, "error", err) },
		Apply:  s.apply,
		Encode: func() ([]byte, error) { return s.state.encode() },
		Load: func(data []byte) error {
			state, err := decodeState(data)
			if err == nil {
				s.state = state
				s.tell()
			}
			return err
		},
	}
	s.outbox = outbox.New(cfg.Outage, cfg.Disk, cfg.Logger)
	s.outbox.Restore(s.restore)
	return s
}

// Run follows the chain until ctx ends. It may be called once.
func (s *Store) Run(ctx context.Context) error {
	g, gctx := errgroup.WithContext(ctx)
	g.Go(func() error { return s.follow(gctx) })
	g.Go(func() error { return s.outbox.Run(gctx, outbox.Log{Pending: s.lacks, Compare: s.deliver}) })
	return g.Wait()
}

func (s *Store) follow(ctx context.Context) error {
	log := "" // that the chain was read from
	s.copy.Run(ctx, func() {
		if log == "" {
			log = s.which(ctx)
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		if !s.loaded {
			s.loaded = true
			close(s.ready)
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
	ctx, cancel := context.WithTimeout(ctx, writeMax)
	defer cancel()
	id, err := s.cfg.Log.Ping(ctx)
	if err != nil {
		return ""
	}
	return id
}

// renew is for a log that has taken the place of another: what this node knows of the chain is put back there or, where that does not fit,
// the chain is read anew, and who was refused since the backup is refused by a new entry.
func (s *Store) renew(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, renewMax)
	defer cancel()
	if _, err := s.Repair(ctx); !errors.Is(err, eventlog.ErrBroken) {
		return err // with another error than that it may fit yet
	}
	head, err := s.cfg.Log.Head(ctx, Chain)
	if err != nil {
		return err
	}
	if head.Seq == 0 {
		return ErrUnavailable // it may be restored yet
	}
	fresh := New(Config{Log: s.cfg.Log, Now: s.cfg.Now, Logger: s.cfg.Logger})
	if err := fresh.copy.CatchUp(ctx); err != nil {
		return err
	}
	s.mu.Lock()
	lost := s.refusalsSince(fresh.copy.Tail)
	s.state, s.copy.Tail, s.copy.SnapshotSeq = fresh.state, fresh.copy.Tail, fresh.copy.SnapshotSeq
	s.mu.Unlock()
	for _, f := range lost {
		if _, err := s.append(ctx, f.ID, f.Type, func(*State, time.Time) (Fact, error) { return f, nil }); err != nil {
			s.cfg.Logger.Error("a ban or revocation is no longer in effect", "type", f.Type, "user", f.User, "error", err)
		}
	}
	s.tell()
	return nil
}

// refusalsSince are the latest facts that refuse somebody, still hold, and are not in another copy of the chain. s.mu is held.
func (s *Store) refusalsSince(other eventlog.Tail) (lost []Fact) {
	for _, e := range s.copy.Tail.Copy().Entries {
		var f Fact
		if other.Has(e.ID) || json.Unmarshal(e.Data, &f) != nil || !restricts(f.Type) {
			continue
		}
		if _, banned := s.state.Banned[f.User]; f.Type == FactBanned && !banned {
			continue // it was taken back
		}
		lost = append(lost, f)
	}
	return lost
}

// Ready is closed when the chain has been read for the first time.
func (s *Store) Ready() <-chan struct{} { return s.ready }

// Changed has a token when Refused may refuse somebody whom it did not refuse when the last one was taken: whoever holds
// sessions open looks through them. It is for one consumer.
func (s *Store) Changed() <-chan struct{} { return s.changed }

// Refused says whether the token of these claims is believed no more. The error wraps ErrRevoked, ErrBanned, or
// ErrUnavailable while this node has never read the chain.
func (s *Store) Refused(c token.Claims) error {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if !s.loaded {
		return ErrUnavailable
	}
	if err := s.over.Refused(c); err != nil {
		return err
	}
	return s.state.Refused(c)
}

// apply takes the chain's next entry into the state. s.mu is held.
func (s *Store) apply(e eventlog.Entry) {
	s.settle(e.ID)
	var f Fact
	if err := json.Unmarshal(e.Data, &f); err != nil {
		s.cfg.Logger.Warn("cannot decode an entry of the user stream", "seq", e.Seq, "error", err)
		return
	}
	s.state.Apply(f)
	switch f.Type {
	case FactRevoked, FactSignedOut, FactBanned:
		s.tell()
	}
}

// tell says that there may be somebody more to refuse.
func (s *Store) tell() {
	select {
	case s.changed <- struct{}{}:
	default: // there is a token already
	}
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
	away := errors.Is(err, ErrUnavailable) || errors.Is(err, ErrUnknownOutcome)
	if !away || !restricts(kind) || s.cfg.Outage == nil {
		return f, err
	}
	s.mu.RLock()
	loaded := s.loaded
	f, refused := decide(s.state, s.now())
	s.mu.RUnlock()
	if !loaded {
		return f, err
	}
	if refused != nil {
		return f, refused
	}
	f.ID, f.Type = id, kind
	return f, s.withoutLog(f)
}

// now is the time as facts have it.
func (s *Store) now() time.Time { return s.cfg.Now().UTC().Truncate(time.Millisecond) }

func (s *Store) append(ctx context.Context, id string, kind FactType, decide func(s *State, now time.Time) (Fact, error)) (Fact, error) {
	ctx, cancel := context.WithTimeout(ctx, writeMax)
	defer cancel()
	select {
	case s.writing <- struct{}{}:
		defer func() { <-s.writing }()
	case <-ctx.Done():
		return Fact{}, fmt.Errorf("timed out waiting for other writes: %w", ErrUnavailable)
	}
	if ctx.Value(keyOf{}) != nil { // it may be a repetition of what another node has just written
		_ = s.copy.CatchUp(ctx) // away or not, the append finds out too
	}
	for range attemptsMax {
		s.mu.RLock()
		at, loaded, written := s.copy.Tail.At, s.loaded, s.applied(id) // one look: what is not written up to at conflicts behind it
		f, err := decide(s.state, s.now())
		s.mu.RUnlock()
		if !loaded {
			return f, ErrUnavailable
		}
		if written { // by another node
			return Fact{ID: id, Type: kind}, nil
		}
		if err != nil {
			return f, err
		}
		f.ID, f.Type = id, kind
		data, err := json.Marshal(f)
		if err != nil {
			return f, fmt.Errorf("encode log entry: %v", err)
		}
		batch := eventlog.Batch{After: at, Records: []eventlog.Record{{ID: id, Data: data}}}
		switch err := eventlog.Commit(ctx, s.cfg.Log, Chain, batch); {
		case err == nil:
			entries, _ := batch.Entries(Chain)
			err := s.copy.Take(entries[0])
			s.copy.Compact(ctx, func(ctx context.Context, _ eventlog.Position) error { return s.cfg.Log.Prune(ctx, Chain, keeps) })
			return f, err
		case errors.Is(err, eventlog.ErrUnknown):
			return f, ErrUnknownOutcome
		case errors.Is(err, eventlog.ErrTooLarge):
			return f, fmt.Errorf("log entry: %w: %v", ErrInvalid, err)
		case !errors.Is(err, eventlog.ErrConflict):
			return f, fmt.Errorf("%w: %w", ErrUnavailable, err)
		}
		if err := s.copy.CatchUp(ctx); err != nil {
			return f, fmt.Errorf("%w: %w", ErrUnavailable, err)
		}
	}
	return Fact{}, fmt.Errorf("too many conflicting writes: %w", ErrUnavailable)
}

// applied reports whether the fact of this id was applied lately. s.mu is held.
func (s *Store) applied(id string) bool { return s.copy.Tail.Has(id) }
