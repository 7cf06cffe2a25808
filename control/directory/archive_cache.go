package directory

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/hashicorp/golang-lru/v2/simplelru"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/lobby"
	"rotunda/control/residency"
	"rotunda/internal/wait"
)

const (
	// archiveCachedMax limits the cached pages and their rooms together.
	archiveCachedMax = 4096
	// archiveTTL limits the age of a cached page or count. It matters only for changes that the directory does not report.
	archiveTTL = 30 * time.Second
	// archiveRefreshAfter is the age at which the use of a page or count refreshes it in the background. Popular lists
	// therefore never wait for the log.
	archiveRefreshAfter = 2 * archiveTTL / 3
	// archiveRefreshesMax limits the refreshes that wait. Further entries expire.
	archiveRefreshesMax = 16
	// archiveReadsMax limits a node's concurrent reads of the archive, so that searches cannot overload the log.
	archiveReadsMax = 8
)

// archiveCache holds recently read pages of the archive, and counts of the rooms in its lists.
type archiveCache struct {
	// generation changes whenever a room leaves the directory, which invalidates all pages.
	generation atomic.Uint64
	reading    chan struct{} // a semaphore
	counts     *lru.Cache[[sha256.Size]byte, archiveCount]
	refreshes  chan func(context.Context) // never closed
	text       archiveText

	mu     sync.Mutex // guards the rest
	pages  *simplelru.LRU[archiveRange, archivePage]
	weight int // of pages
}

// archiveRange selects up to limit rows with a prefix, after a key suffix.
type archiveRange struct {
	prefix, after string
	limit         int
}

type archivePage struct {
	rooms []*lobby.Entry // without those that this node cannot read
	last  string         // the key suffix of the last row, if more rows may follow
	rows  int

	freshness
}

type archiveCount struct {
	rooms      int
	incomplete bool
	freshness
}

// freshness describes when a cached value was read.
type freshness struct {
	generation uint64
	readAt     time.Time
	refreshing *atomic.Bool // a refresh has been queued
}

// changed records that rooms have moved from the directory to the archive. With reset, any room may have.
func (a *archiveCache) changed(reset bool, rooms ...rotunda.RoomID) {
	a.text.invalidate(reset, rooms)
	a.generation.Add(1)
}

func (a *archiveCache) stamp(now time.Time) freshness {
	return freshness{a.generation.Load(), now, new(atomic.Bool)}
}

// usable reports whether a cached value is current. If it expires soon, usable queues a call of refresh.
func (a *archiveCache) usable(f freshness, now time.Time, refresh func(context.Context)) bool {
	age := now.Sub(f.readAt).Abs()
	if f.generation != a.generation.Load() || age >= archiveTTL {
		return false
	}
	if age >= archiveRefreshAfter && !f.refreshing.Swap(true) {
		wait.TrySend(a.refreshes, refresh)
	}
	return true
}

// refresh runs the queued refreshes until ctx ends.
func (a *archiveCache) refresh(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case read := <-a.refreshes:
			read(ctx)
		}
	}
}

func newArchiveCache() *archiveCache {
	a := &archiveCache{reading: make(chan struct{}, archiveReadsMax), refreshes: make(chan func(context.Context), archiveRefreshesMax)}
	a.counts, _ = lru.New[[sha256.Size]byte, archiveCount](archiveCachedMax) // both fail only for a size below 1
	a.pages, _ = simplelru.NewLRU(archiveCachedMax, func(_ archiveRange, p archivePage) { a.weight -= 1 + len(p.rooms) })
	return a
}

func (a *archiveCache) get(r archiveRange) (archivePage, bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	p, ok := a.pages.Get(r)
	return p, ok && p.generation == a.generation.Load()
}

func (a *archiveCache) add(r archiveRange, p archivePage) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.pages.Remove(r)
	a.pages.Add(r, p)
	for a.weight += 1 + len(p.rooms); a.weight > archiveCachedMax; {
		a.pages.RemoveOldest()
	}
}

// cachedArchive is like scanArchive, but uses the cache. If the log is unavailable, it also accepts an old page.
func (d *Directory) cachedArchive(ctx context.Context, r archiveRange) (archivePage, error) {
	read := func(ctx context.Context) (archivePage, error) {
		p, err := d.scanArchive(ctx, r)
		if err == nil {
			d.archive.add(r, p)
		}
		return p, err
	}
	cached, ok := d.archive.get(r)
	if ok && d.archive.usable(cached.freshness, d.cfg.Now(), func(ctx context.Context) { _, _ = read(ctx) }) {
		return cached, nil
	}
	p, err := read(ctx)
	if err != nil && ok {
		return cached, nil
	}
	return p, err
}

// scanArchive reads a page of the archive. The error wraps Config.Unavailable.
func (d *Directory) scanArchive(ctx context.Context, r archiveRange) (archivePage, error) {
	p := archivePage{freshness: d.archive.stamp(d.cfg.Now())}
	after := ""
	if r.after != "" {
		after = r.prefix + r.after
	}
	rows, err := d.readArchive(ctx, func(ctx context.Context, t eventlog.Table) ([]eventlog.Row, error) {
		return t.Scan(ctx, r.prefix, after, r.limit)
	})
	if err != nil {
		return p, err
	}
	if p.rows = len(rows); p.rows == r.limit {
		p.last = strings.TrimPrefix(rows[p.rows-1].Key, r.prefix)
	}
	p.rooms = d.decodeArchived(rows)
	return p, nil
}

// getArchived returns those of the rooms that are in the archive. The error wraps Config.Unavailable.
func (d *Directory) getArchived(ctx context.Context, ids []rotunda.RoomID) (rooms []*lobby.Entry, err error) {
	for batch := range slices.Chunk(ids, eventlog.RowsMax) {
		keys := make([]string, len(batch))
		for i, id := range batch {
			keys[i] = archivedKey(id)
		}
		rows, err := d.readArchive(ctx, func(ctx context.Context, t eventlog.Table) ([]eventlog.Row, error) { return t.Get(ctx, keys...) })
		if err != nil {
			return nil, err
		}
		rooms = append(rooms, d.decodeArchived(slices.DeleteFunc(rows, func(row eventlog.Row) bool { return row.Version == 0 }))...)
	}
	return rooms, nil
}

// decodeArchived returns the rooms of the rows that this node can read.
func (d *Directory) decodeArchived(rows []eventlog.Row) (rooms []*lobby.Entry) {
	for _, row := range rows {
		e, err := d.readArchived(archivedRoom(row.Key), row.Value)
		if err == nil {
			rooms = append(rooms, e)
		} else if !errors.As(err, new(*residency.Outside)) {
			d.cfg.Logger.Warn("cannot parse an archived room summary", "key", strconv.Quote(row.Key), "error", err)
		}
	}
	return rooms
}

// readArchive calls read within the node's limit on concurrent reads. The error wraps Config.Unavailable.
func (d *Directory) readArchive(ctx context.Context, read func(context.Context, eventlog.Table) ([]eventlog.Row, error)) (_ []eventlog.Row, err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("read the archive of ended rooms: %w: %w", d.cfg.Unavailable, err)
		}
	}()
	if err := d.cfg.ProbeError(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, d.cfg.Timeout())
	defer cancel()
	if !wait.Send(ctx, d.archive.reading, struct{}{}) {
		return nil, ctx.Err()
	}
	defer func() { <-d.archive.reading }()
	return read(ctx, d.cfg.Log.Table(ArchiveStream))
}
