package people

import (
	"maps"
	"slices"
	"sync"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"rotunda"
	"rotunda/control/avatar"
	"rotunda/internal/wait"
)

// cacheMax is the number of users whose row a node remembers, including users without one. It is several times the number
// of listeners that a node can serve.
const cacheMax = 1 << 17

// cache holds recently used profile rows. It orders reads and change notifications with a counter, so a read that overlaps
// a change does not count as current. It is safe for concurrent use.
type cache struct {
	wake chan struct{} // capacity 1; signals that wanted is not empty; never closed

	mu      sync.Mutex // guards the rest
	entries *simplelru.LRU[rotunda.UserID, *cacheEntry]
	owners  *simplelru.LRU[avatar.Hash, rotunda.UserID] // a user whose row had the avatar when it was cached
	wanted  map[rotunda.UserID]struct{}                 // rows to read in the background
	clock   uint64
	resetAt uint64 // when notifications were last missed
}

type cacheEntry struct {
	row       *profileRow // nil if the row does not exist or is unknown
	readAt    uint64      // when the read of row began; 0 if it is unknown
	changedAt uint64      // when the last change was reported
}

func newCache(size int) *cache {
	entries, _ := simplelru.NewLRU[rotunda.UserID, *cacheEntry](size, nil) // fails only for a size below 1
	owners, _ := simplelru.NewLRU[avatar.Hash, rotunda.UserID](size, nil)
	return &cache{wake: make(chan struct{}, 1), entries: entries, owners: owners, wanted: map[rotunda.UserID]struct{}{}}
}

// get returns a user's row, and whether it is known. It requests a background read unless the row is current.
func (c *cache) get(u rotunda.UserID) (row profileRow, known bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e, ok := c.entries.Get(u)
	if !ok || e.readAt <= max(e.changedAt, c.resetAt) {
		c.want(u)
	}
	if ok && e.row != nil {
		row = *e.row
	}
	return row, ok && e.readAt > 0
}

// outdated reports whether a user's row is unknown or is known to have changed.
func (c *cache) outdated(u rotunda.UserID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	e, ok := c.entries.Peek(u)
	return !ok || e.readAt <= e.changedAt
}

// want requests a background read. The caller holds c.mu.
func (c *cache) want(u rotunda.UserID) {
	if len(c.wanted) < cacheMax {
		c.wanted[u] = struct{}{}
	}
	wait.Notify(c.wake)
}

// takeWanted returns the users whose rows still need a background read.
func (c *cache) takeWanted() []rotunda.UserID {
	c.mu.Lock()
	defer c.mu.Unlock()
	users := slices.DeleteFunc(slices.Collect(maps.Keys(c.wanted)), func(u rotunda.UserID) bool {
		e, ok := c.entries.Peek(u)
		return ok && e.readAt > max(e.changedAt, c.resetAt)
	})
	c.wanted = map[rotunda.UserID]struct{}{}
	return users
}

// beginRead makes the cache track changes of the users' rows, and returns the time to pass to store.
func (c *cache) beginRead(users []rotunda.UserID) uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.clock++
	for _, u := range users {
		if !c.entries.Contains(u) {
			c.entries.Add(u, &cacheEntry{changedAt: c.clock}) // an earlier read may have missed a change while there was no entry
		}
	}
	c.clock++
	return c.clock
}

// store caches the rows of a read that began at the given time.
func (c *cache) store(began uint64, rows ...profileRow) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range rows {
		if e, ok := c.entries.Peek(r.user); ok && e.readAt < began {
			c.set(e, r, began)
		}
	}
}

// storeWritten replaces a cached row with one that has just been written. Reads that are still in flight may predate the
// write, so their results are ignored, and the row is read again.
func (c *cache) storeWritten(r profileRow) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e, ok := c.entries.Peek(r.user); ok {
		c.clock++
		c.set(e, r, c.clock)
		c.markChanged(r.user, e) // a later write may already have been reported
	}
}

// set replaces an entry's row. The caller holds c.mu.
func (c *cache) set(e *cacheEntry, r profileRow, readAt uint64) {
	if e.row, e.readAt = nil, readAt; r.version != 0 {
		r.Writes = nil
		e.row = &r
	}
	if r.Avatar != "" {
		c.owners.Add(r.Avatar, r.user)
	}
}

// invalidate records that a user's row has changed, and reads it again if it is cached.
func (c *cache) invalidate(u rotunda.UserID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e, ok := c.entries.Peek(u); ok {
		c.markChanged(u, e)
	}
}

// markChanged makes an entry outdated and requests a read. The caller holds c.mu.
func (c *cache) markChanged(u rotunda.UserID, e *cacheEntry) {
	c.clock++
	e.changedAt = c.clock
	c.want(u)
}

// reset records that any row may have changed. Each is read again when it is next used.
func (c *cache) reset() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.clock++
	c.resetAt = c.clock
}

// owner returns a user who recently had the avatar.
func (c *cache) owner(h avatar.Hash) (rotunda.UserID, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.owners.Get(h)
}
