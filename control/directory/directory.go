// Package directory lists the rooms of the mesh. Every node keeps the summaries of the open and the recently ended rooms in memory.
// Older rooms are in the archive, a table of the log that is read on demand. Package lobby filters and sorts the lists.
//
// Invariant: until it expires or is erased, a room is in memory, in the archive, or in both. A Directory is safe for concurrent use.
package directory

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/expiry"
	"rotunda/control/lobby"
	"rotunda/control/residency"
	"rotunda/control/room"
	"rotunda/internal/wait"
	"rotunda/metrics"
)

// retryWait is the pause after a failed watch of the log.
const retryWait = 100 * time.Millisecond

// Config configures a Directory. All fields but Retention are required.
type Config struct {
	Log       eventlog.Log
	Now       func() time.Time
	Logger    *slog.Logger
	Metrics   *metrics.Set
	Retention expiry.Retention

	// Encode and Decode convert a summary to and from its stored form. Decode returns *residency.Outside for a room of other regions.
	Encode func(room.Summary) ([]byte, error)
	Decode func(rotunda.RoomID, []byte) (room.Summary, error)

	Timeout     func() time.Duration // limits one read of the log
	ProbeError  func() error         // while it returns an error, reads of the archive fail at once
	Unavailable error                // wrapped by the errors of failed reads
}

// Directory holds the newest known summary of every room of the mesh.
type Directory struct {
	cfg     Config
	archive *archiveCache
	changed chan struct{} // capacity 1, one token for one change or several; never closed

	bans        atomic.Pointer[HostBans] // the index of Barred
	bansChanged chan struct{}            // like changed

	mu        sync.Mutex // guards the rest
	rooms     map[rotunda.RoomID]*lobby.Entry
	indexes   map[room.Phase]*lobby.Index // "": of all rooms
	lookup    lobby.Lookup
	outside   map[rotunda.RoomID]rotunda.Fence // the rooms that this node cannot read
	placed    uint64                           // see Placements
	bansStale bool                             // a room's list of bans has changed since bans was built
}

// New returns a Directory, which is empty until Run has read the log.
func New(cfg Config) *Directory {
	d := &Directory{
		cfg: cfg, archive: newArchiveCache(), changed: make(chan struct{}, 1), bansChanged: make(chan struct{}, 1),
		outside: map[rotunda.RoomID]rotunda.Fence{},
	}
	d.bans.Store(new(HostBans))
	return d
}

// Run keeps the directory and its caches up to date until ctx ends.
func (d *Directory) Run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return d.watch(ctx) })
	g.Go(func() error { return d.archive.refresh(ctx) })
	return g.Wait()
}

// phases are those of rooms.
var phases = []room.Phase{room.Scheduled, room.Live, room.Ended}

// List returns a sorted snapshot of the rooms in a phase, or of all rooms if phase is "".
func (d *Directory) List(phase room.Phase) lobby.Index {
	d.mu.Lock()
	defer d.mu.Unlock()
	if s := d.indexes[phase]; s != nil {
		return s.Snapshot()
	}
	return lobby.Index{}
}

// RoomsWith returns the rooms in the directory that name one of the users; see lobby.Lookup.Of.
func (d *Directory) RoomsWith(users ...rotunda.UserID) []*lobby.Entry {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.lookup.Of(users...)
}

// Occurrences returns the rooms of a series that are in the directory.
func (d *Directory) Occurrences(series string) []*lobby.Entry {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.lookup.Series(series)
}

// Lookalikes returns the rooms of a page whose host's name is similar to another host's; see lobby.Lookup.Lookalikes.
func (d *Directory) Lookalikes(page []*lobby.Entry) map[rotunda.RoomID]bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.lookup.Lookalikes(page)
}

// manyHeads is the number of changed rooms above which rebuilding the indexes is faster than updating them.
const manyHeads = 256

// Rooms returns the rooms in this node's directory by ID: the open ones, and the ended ones that are not archived. The caller must not
// modify the summaries.
func (d *Directory) Rooms() []room.Summary {
	d.mu.Lock()
	out := make([]room.Summary, 0, len(d.rooms))
	for _, e := range d.rooms {
		out = append(out, e.Summary)
	}
	d.mu.Unlock()
	slices.SortFunc(out, func(a, b room.Summary) int { return cmp.Compare(a.ID, b.ID) })
	return out
}

// RoomsNow is like Rooms, but reads the log first, so it includes everything that was appended before the call.
func (d *Directory) RoomsNow(ctx context.Context) ([]room.Summary, error) {
	ctx, cancel := context.WithTimeout(ctx, d.cfg.Timeout())
	defer cancel()
	seen := errors.New("seen")
	err := d.cfg.Log.Watch(ctx, func(_ bool, heads []eventlog.Head) error {
		d.take(false, heads)
		return seen
	})
	if !errors.Is(err, seen) {
		return nil, fmt.Errorf("list the rooms: %w: %w", d.cfg.Unavailable, err)
	}
	return d.Rooms(), nil
}

// Room returns the summary of a room that Rooms would list. The caller must not modify it.
func (d *Directory) Room(id rotunda.RoomID) (s room.Summary, ok bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	e, ok := d.rooms[id]
	if !ok {
		return room.Summary{}, false
	}
	return e.Summary, true
}

// RoomsChanged has a token when Rooms may return something new since the last one was taken. It is for one consumer; the
// channel is always the same and never closed.
func (d *Directory) RoomsChanged() <-chan struct{} { return d.changed }

// Placements returns a number that changes when a room is listed, is unlisted, or gets another phase, home or standby. Most changes of the
// list are none of these.
func (d *Directory) Placements() uint64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.placed
}

// watch watches the heads of all rooms.
func (d *Directory) watch(ctx context.Context) error {
	for {
		err := d.cfg.Log.Watch(ctx, func(reset bool, heads []eventlog.Head) error {
			d.take(reset, heads)
			return nil
		})
		if ctx.Err() != nil {
			return ctx.Err()
		}
		d.cfg.Logger.Warn("room directory watch failed; retrying", "error", err)
		wait.Sleep(ctx, retryWait)
	}
}

// take makes heads part of the directory; with reset there are no other rooms.
func (d *Directory) take(reset bool, heads []eventlog.Head) {
	summaries := make([]room.Summary, 0, len(heads))
	var retired []rotunda.RoomID
	away := map[rotunda.RoomID]rotunda.Fence{}
	for _, h := range heads {
		if h.Retired {
			retired = append(retired, h.Room)
			continue
		}
		s, err := d.cfg.Decode(h.Room, h.Summary)
		if outside, ok := errors.AsType[*residency.Outside](err); ok {
			away[h.Room] = outside.Fence
			continue
		}
		if err != nil {
			d.cfg.Logger.Warn("cannot parse room summary", "room", h.Room, "error", err)
		}
		s.ID, s.Seq = h.Room, h.Position.Seq
		summaries = append(summaries, s)
	}
	if reset || len(retired) > 0 {
		d.archive.changed(reset, retired...) // before the rooms are removed, so that no list misses them
	}
	d.mu.Lock()
	if reset {
		clear(d.outside)
	}
	maps.Copy(d.outside, away)
	old := d.rooms
	many := reset || old == nil || len(heads) > manyHeads
	if reset || old == nil {
		d.rooms, d.lookup = make(map[rotunda.RoomID]*lobby.Entry, len(heads)), lobby.Lookup{}
		d.placed++
		d.bansStale = true
	}
	for _, s := range summaries {
		e := old[s.ID]
		if e == nil || e.Seq <= s.Seq { // else this node has appended since
			e = lobby.NewEntry(s, e)
		}
		d.put(s.ID, e, !many)
	}
	for _, id := range retired {
		d.put(id, nil, !many)
		delete(d.outside, id)
	}
	if many {
		all := slices.Collect(maps.Values(d.rooms))
		d.indexes = map[room.Phase]*lobby.Index{"": lobby.NewIndex("", all)}
		for _, p := range phases {
			d.indexes[p] = lobby.NewIndex(p, all)
		}
	}
	d.mu.Unlock()
	d.publish()
}

// Note adds a summary that this node knows before its watch of the log reports it.
func (d *Directory) Note(s room.Summary) {
	d.mu.Lock()
	before := d.rooms[s.ID]
	if d.rooms == nil || before != nil && before.Seq >= s.Seq {
		d.mu.Unlock()
		return // the watch has not begun, or was faster
	}
	d.put(s.ID, lobby.NewEntry(s, before), true)
	d.mu.Unlock()
	d.publish()
}

// noteRetired removes a room that this node has retired at seq, unless it has had an event since.
func (d *Directory) noteRetired(id rotunda.RoomID, seq uint64) {
	d.archive.changed(false, id)
	d.mu.Lock()
	if e := d.rooms[id]; e != nil && e.Seq <= seq {
		d.put(id, nil, true)
	}
	d.mu.Unlock()
	d.publish()
}

// put replaces a room's entry, or removes it if e is nil. Unless reindex is set, the caller rebuilds the indexes. The caller holds d.mu.
func (d *Directory) put(id rotunda.RoomID, e *lobby.Entry, reindex bool) {
	if was := d.rooms[id]; was == nil || e == nil || was.State != e.State || was.Home != e.Home || was.Standby != e.Standby {
		d.placed++
	}
	d.bansStale = d.bansStale || !slices.Equal(bansOf(d.rooms[id]), bansOf(e))
	d.lookup.Replace(d.rooms[id], e)
	if reindex {
		for _, s := range d.indexes {
			s.Replace(d.rooms[id], e)
		}
	}
	if e == nil {
		delete(d.rooms, id)
	} else {
		d.rooms[id] = e
	}
}

// publish updates the index of bans and the metrics, and signals RoomsChanged.
func (d *Directory) publish() {
	d.mu.Lock()
	d.indexBans()
	for _, p := range phases {
		if s := d.indexes[p]; s != nil { // a room can be retired before the directory has loaded
			d.cfg.Metrics.Rooms.With(string(p)).Set(float64(len(s.Entries())))
		}
	}
	d.mu.Unlock()
	wait.Notify(d.changed)
}
