// Package transcript stores the final caption lines of recorded rooms, and enforces their speakers' consent.
//
// The node that orders a room's captions appends them in batches to the room's table. The rows have this format:
//
//	transcript/head       {"page": the last page's number, "bytes": the size of all lines ever appended,
//	                       "languages": the number of stored lines in each language, "truncated": a size limit was reached,
//	                       "attached": see archive.go, "changed": there are pages after the attached lines}
//	transcript/pageNNNNN  []Line, as JSON, in the order of arrival
//
// Every update writes the head, on the condition that it is unchanged. Concurrent writers are therefore safe, and the
// head's version identifies the content. Values are sealed by package roomtable.
//
// A Service is safe for concurrent use.
package transcript

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/caption"
	"rotunda/control/eventlog"
	"rotunda/control/expiry"
	"rotunda/control/room"
	"rotunda/control/roomtable"
	"rotunda/internal/jobstatus"
	"rotunda/node/feature"
)

const (
	// SizeMax is the maximum size of a room's stored lines in all languages, in bytes of JSON. Later lines are dropped.
	SizeMax = caption.TranscriptMax
	// saveEvery is how often a node saves a room's new lines. If the node dies, the lines of this period are lost.
	saveEvery = 3 * time.Second
	// tickEvery is how often a node checks its rooms for withdrawals and for their end.
	tickEvery = time.Second / 2
	// pendingMax is the maximum number of unsaved lines of a room. It is reached only while the log is unavailable.
	pendingMax = 5000
)

var (
	// ErrUnknownLine means that the transcript has no line with the given ID.
	ErrUnknownLine = errors.New("the transcript has no such line")
	// ErrUnknownLanguage means that the transcript has no lines in the requested language.
	ErrUnknownLanguage = errors.New("the transcript has no such language")
)

// Config configures a Service. All fields up to Keep are required.
type Config struct {
	Rooms *control.Control
	// Table returns a room's table.
	Table func(rotunda.RoomID) eventlog.Table
	// Forgotten returns when the user deleted their profile, and the time of the latest deletion by any user.
	Forgotten func(rotunda.UserID) (at, latest time.Time)
	// Keep determines when recordings expire.
	Keep room.Retention
	// Horizon says when an expired transcript is deleted.
	Horizon func() expiry.Horizon

	// Space returns the figures of the log's store. It may be nil.
	Space func() eventlog.Space

	// Attachments returns the storage of recordings, or nil if there is none. If it is nil, transcripts stay in the log.
	Attachments func() feature.Attachments
	Jobs        *jobstatus.Board // may be nil

	Now    func() time.Time // nil: time.Now
	Wall   func() time.Time // the clock by which consents expire; nil: Now
	Logger *slog.Logger     // nil disables logging
}

// Service stores the lines that this node receives, and reads the transcripts of all rooms.
type Service struct {
	cfg   Config
	cache cache

	mu      sync.Mutex // guards moves, writers and their pending lines; never held during I/O
	writers map[rotunda.RoomID]*writer
	moves   map[rotunda.RoomID]time.Time // when each room is due
}

// writer is the state of a live room whose lines this node has received.
type writer struct {
	room    rotunda.RoomID
	pending []Line // guarded by Service.mu

	// The fields below are owned by Run.
	consents map[rotunda.UserID]int64 // the consents that the saved lines depend on
	stale    bool                     // saved lines may depend on a consent that has ended
	last     *head                    // after the last save of the current recording; nil before the first
	since    time.Time                // the start of that recording
	triedAt  time.Time
	failing  bool
}

// New returns a Service. It saves nothing until Run is called.
func New(cfg Config) *Service {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Wall == nil {
		cfg.Wall = cfg.Now
	}
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	if cfg.Attachments == nil {
		cfg.Attachments = func() feature.Attachments { return nil }
	}
	return &Service{cfg: cfg, cache: newCache(), writers: map[rotunda.RoomID]*writer{}, moves: map[rotunda.RoomID]time.Time{}}
}

func (s *Service) table(id rotunda.RoomID) roomtable.Table {
	return roomtable.Table{Room: id, Rooms: s.cfg.Rooms, Rows: s.cfg.Table(id)}
}

// Add queues a final line for storage if the room is being recorded, and if the line's speaker and all users consent.
// users are those whose speech the line may contain. A line without text or without consent removes the line
// with its ID. Add does not block.
func (s *Service) Add(state *room.State, l Line, users []rotunda.UserID) {
	l, ok := admit(state, l, users)
	if !ok {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	w := s.writers[state.ID]
	if w == nil {
		w = &writer{room: state.ID, consents: map[rotunda.UserID]int64{}}
		s.writers[state.ID] = w
	}
	if len(w.pending) < pendingMax {
		w.pending = append(w.pending, l)
	}
}

// Run saves the queued lines, deletes withdrawn lines and moves finished transcripts, until ctx ends. It then tries to save once more.
func (s *Service) Run(ctx context.Context) error {
	var mover sync.WaitGroup
	defer mover.Wait()
	mover.Go(func() { s.runMoves(ctx) })
	tick := time.NewTicker(tickEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			s.cache.expire(s.cfg.Now())
			s.syncAll(ctx, false)
		case <-ctx.Done():
			last, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
			defer cancel()
			s.syncAll(last, true)
			return nil
		}
	}
}

func (s *Service) syncAll(ctx context.Context, stopping bool) {
	s.mu.Lock()
	writers := slices.Collect(maps.Values(s.writers))
	s.mu.Unlock()
	for _, w := range writers {
		var err error
		switch {
		case stopping: // the room's state is no longer available, so withdrawn lines are left to Read and Prune
			err = s.save(ctx, w, s.pending(w), func(batch []Line) []Line { return batch })
		case w.failing && s.cfg.Now().Sub(w.triedAt) < saveEvery:
			continue
		default:
			err = s.sync(ctx, w)
		}
		if err != nil && !w.failing && !errors.Is(ctx.Err(), context.Canceled) {
			s.cfg.Logger.Warn("failed to save a transcript", "room", w.room, "error", err)
		}
		if w.failing = err != nil; w.failing {
			w.triedAt = s.cfg.Now()
		}
	}
}

// sync saves the lines of w if they are due, and prunes the transcript after a withdrawal. It drops w once the room has
// ended. Lines that cannot be saved stay in memory until the log is available again.
func (s *Service) sync(ctx context.Context, w *writer) error {
	state, err := s.cfg.Rooms.Get(ctx, w.room)
	if errors.Is(err, control.ErrUnknownRoom) {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.writers, w.room)
	}
	if err != nil {
		return err
	}
	ended := state.Phase == room.Ended
	if (Line{Consents: w.consents}).withdrawn(state, s.cfg.Forgotten) {
		w.stale = true
	}
	if ended || s.cfg.Now().Sub(w.triedAt) >= saveEvery {
		if err := s.saveConsented(ctx, w); err != nil {
			return err
		}
	}
	if w.stale || ended {
		if err := s.Prune(ctx, state); err != nil {
			return err
		}
		w.stale = false
		maps.DeleteFunc(w.consents, func(u rotunda.UserID, at int64) bool {
			return Line{Consents: map[rotunda.UserID]int64{u: at}}.withdrawn(state, s.cfg.Forgotten)
		})
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if ended && len(w.pending) == 0 {
		delete(s.writers, w.room)
	}
	return nil
}

func (s *Service) pending(w *writer) []Line {
	s.mu.Lock()
	defer s.mu.Unlock()
	return w.pending
}

// saveConsented saves the pending lines of w whose consents are still valid.
func (s *Service) saveConsented(ctx context.Context, w *writer) error {
	lines := s.pending(w)
	if len(lines) == 0 {
		return nil
	}
	state, err := s.cfg.Rooms.Sync(ctx, w.room) // at least as new as the states that admitted the lines
	if err != nil {
		return err
	}
	if !state.Recording.Since.Equal(w.since) { // the previous recording was deleted with its transcript
		w.since, w.last = state.Recording.Since, nil
	}
	return s.save(ctx, w, lines, func(batch []Line) []Line {
		if !s.kept(state) {
			return nil
		}
		for i, l := range batch {
			if l.withdrawn(state, s.cfg.Forgotten) {
				batch[i] = Line{ID: l.ID} // l may replace a stored line
			}
		}
		return batch
	})
}

// save stores lines, which are the first pending lines of w, after passing a copy of each batch through filter.
func (s *Service) save(ctx context.Context, w *writer, lines []Line, filter func([]Line) []Line) error {
	w.triedAt = s.cfg.Now()
	for len(lines) > 0 {
		n := batchLen(lines)
		batch := filter(slices.Clone(lines[:n]))
		for _, l := range batch {
			for u, at := range l.Consents {
				if old, ok := w.consents[u]; ok && old != at {
					w.stale = true
				}
				w.consents[u] = at
			}
		}
		if err := s.appendLines(ctx, w, batch); err != nil {
			return err
		}
		lines = lines[n:]
		s.mu.Lock()
		w.pending = w.pending[n:]
		s.mu.Unlock()
	}
	return nil
}
