package directory

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/lobby"
	"rotunda/internal/wait"
)

const (
	// candidatesMax limits the archived rooms that are read for one page of a text search, and for its count.
	candidatesMax = 200
	// textLife is the age at which the text index is built again. That removes the rooms that have expired.
	textLife = 24 * time.Hour
	// staleTextsMax is the number of changed rooms at which the text index is built again instead of updated.
	staleTextsMax = 10_000
)

// archiveText is the text index of the archive. The first search on a node builds it, and each later one reads the rooms that have left
// the directory since.
type archiveText struct {
	using   wait.Mutex // guards the next four fields, and is held while the log is read
	index   lobby.TextIndex
	began   time.Time // of the build
	after   string    // the key suffix up to which the build has read the archive
	hasRead bool      // the build is complete

	mu    sync.Mutex              // guards stale
	stale map[rotunda.RoomID]bool // the rooms that have changed; nil if the index must be built
}

func (t *archiveText) invalidate(all bool, rooms []rotunda.RoomID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if all || len(t.stale)+len(rooms) > staleTextsMax {
		t.stale = nil
	}
	for _, id := range rooms {
		if t.stale != nil {
			t.stale[id] = true
		}
	}
}

// takeStale returns the rooms that have changed since its last call, or nil if any may have.
func (t *archiveText) takeStale() map[rotunda.RoomID]bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	stale := t.stale
	t.stale = map[rotunda.RoomID]bool{}
	return stale
}

// updateText brings the text index up to date. After an error, the next call continues. The caller holds the index's lock.
func (d *Directory) updateText(ctx context.Context) error {
	t, now := &d.archive.text, d.cfg.Now()
	stale := t.takeStale()
	if stale == nil || now.Sub(t.began).Abs() > textLife {
		t.index, t.began, t.after, t.hasRead, stale = lobby.TextIndex{}, now, "", false, nil
	}
	ids := slices.Collect(maps.Keys(stale))
	var err error
	for !t.hasRead && err == nil {
		var p archivePage
		if p, err = d.scanArchive(ctx, archiveRange{ArchivedPrefix, t.after, eventlog.ScanMax}); err == nil {
			t.index.Add(p.rooms)
			t.after, t.hasRead = p.last, p.last == ""
		}
	}
	var changed []*lobby.Entry
	if err == nil {
		changed, err = d.getArchived(ctx, ids)
	}
	if err != nil {
		t.invalidate(false, ids)
		return err
	}
	t.index.Remove(stale)
	t.index.Add(changed)
	return nil
}

// candidates returns up to n archived rooms that may match a search. The error wraps Config.Unavailable.
func (d *Directory) candidates(ctx context.Context, q lobby.Query, s archiveSearch, n int) ([]lobby.SortKey, error) {
	t := &d.archive.text
	t.using.Lock()
	defer t.using.Unlock()
	if err := d.updateText(ctx); err != nil {
		return nil, err
	}
	return t.index.Candidates(q, s.prefixes, s.after, n), nil
}

// searchFor is like search. If q has text, it reads only the rooms that the text index finds.
func (d *Directory) searchFor(ctx context.Context, q lobby.Query, s archiveSearch) (found archived, err error) {
	if !q.HasText() {
		return d.search(ctx, s)
	}
	keys, err := d.candidates(ctx, q, s, candidatesMax+1)
	for read := 0; err == nil && read < len(keys); {
		if read == candidatesMax || len(found.rooms) >= s.want {
			found.horizon = &keys[read-1]
			break
		}
		var ids []rotunda.RoomID
		for _, key := range keys[read:min(len(keys), candidatesMax, read+s.want)] {
			ids = append(ids, key.ID)
		}
		var rooms []*lobby.Entry
		rooms, err = d.getArchived(ctx, ids)
		found.rooms = append(found.rooms, slices.DeleteFunc(rooms, func(e *lobby.Entry) bool { return !s.match(e) })...)
		read += len(ids)
	}
	return found, err
}
