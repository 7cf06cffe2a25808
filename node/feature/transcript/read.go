package transcript

import (
	"context"
	"maps"
	"slices"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	"rotunda"
	"rotunda/control/room"
	"rotunda/control/roomtable"
)

const (
	// cachedMax is the maximum number of transcripts in a node's memory, and cacheTTL is how long each stays there.
	cachedMax = 8
	cacheTTL  = time.Minute
)

// Transcript is what readers may see of a room's stored lines.
type Transcript struct {
	Lines     []Line // of all languages, sorted by start time; their Consents must not be modified
	Truncated bool   // later lines were dropped because of SizeMax or because the log was nearly full
}

// Read returns a room's transcript, which is empty if the room has none. It reads the room's state from the log, so a
// withdrawal at any node takes effect at once. The error wraps control.ErrUnavailable, unless a row is damaged.
func (s *Service) Read(ctx context.Context, id rotunda.RoomID) (Transcript, error) {
	state, err := s.cfg.Rooms.Sync(ctx, id)
	if err != nil || !s.kept(state) {
		return Transcript{}, err
	}
	t := s.table(id)
	h, err := readHead(ctx, t)
	if err != nil || h.version == 0 {
		return Transcript{}, err
	}
	lines, err := s.cache.load(ctx, t, h.version, s.cfg.Now())
	if err != nil {
		return Transcript{}, err
	}
	lines = slices.DeleteFunc(slices.Clone(lines), func(l Line) bool { return l.withdrawn(state, s.cfg.Forgotten) })
	return Transcript{Lines: lines, Truncated: h.Truncated}, nil
}

// Languages returns the sorted languages of a room's stored lines. It reads only the head.
func (s *Service) Languages(ctx context.Context, state *room.State) ([]string, error) {
	if !s.kept(state) {
		return nil, nil
	}
	h, err := readHead(ctx, s.table(state.ID))
	return slices.Sorted(maps.Keys(h.Languages)), err
}

// cache holds recently read transcripts, so that the readers of a popular replay do not each scan its pages.
type cache struct {
	loading chan struct{} // a semaphore that admits one scan at a time
	entries *lru.Cache[rotunda.RoomID, cached]
}

type cached struct {
	version int64 // of the head
	lines   []Line
	at      time.Time
}

func newCache() cache {
	entries, _ := lru.New[rotunda.RoomID, cached](cachedMax) // fails only if the size is not positive
	return cache{loading: make(chan struct{}, 1), entries: entries}
}

func (c *cache) get(id rotunda.RoomID, version int64) ([]Line, bool) {
	e, _ := c.entries.Get(id)
	return e.lines, e.version == version
}

// load returns the lines of a table whose head has the given version. The caller must not modify them.
func (c *cache) load(ctx context.Context, t roomtable.Table, version int64, now time.Time) ([]Line, error) {
	if lines, ok := c.get(t.Room, version); ok {
		return lines, nil
	}
	select {
	case c.loading <- struct{}{}:
		defer func() { <-c.loading }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if lines, ok := c.get(t.Room, version); ok {
		return lines, nil
	}
	var lines []Line
	if err := scanPages(ctx, t, func(_ string, page []Line) error { lines = append(lines, page...); return nil }); err != nil {
		return nil, err
	}
	lines = latest(lines)
	c.entries.Add(t.Room, cached{version, lines, now})
	return lines, nil
}

func (c *cache) expire(now time.Time) {
	for _, id := range c.entries.Keys() {
		if e, ok := c.entries.Peek(id); ok && now.Sub(e.at) > cacheTTL {
			c.entries.Remove(id)
		}
	}
}
