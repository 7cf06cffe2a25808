package directory

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/lobby"
	"rotunda/control/room"
)

const (
	// listRows is the size of the first read of a list's prefix. It covers the largest page of the API.
	listRows = 128
	// examinedMax limits the archived rooms that are examined for one page, and for one count.
	examinedMax = 5000
	// countStaleMax is how long a count is used although rooms have left the directory since.
	countStaleMax = 5 * time.Second
)

// Page returns a page of a room list, from both the directory and the archive.
func (d *Directory) Page(ctx context.Context, r lobby.Request) lobby.Page {
	listed := d.List(r.Phase) // before the archive, so that a room that moves meanwhile is found
	candidates := &listed
	if users := r.Query.Users(); len(users) > 0 {
		candidates = lobby.NewIndex(r.Phase, d.RoomsWith(users...))
	}
	p := candidates.Page(r)
	if r.Phase != "" && r.Phase != room.Ended {
		return p
	}
	empty, err := d.archiveEmpty(ctx)
	if empty {
		return p
	}
	var found archived
	if err == nil {
		found, err = d.searchFor(ctx, r.Query, archiveSearch{r.Query.ArchivePrefixes(), r.ArchiveCursor(), r.Limit + 1, d.unlisted(&listed, r.Matches)})
	}
	if err != nil {
		p.Incomplete = true
		return p
	}
	count := archiveCount{rooms: len(found.rooms)}
	if r.After != nil || found.horizon != nil {
		count = d.countArchived(ctx, &listed, r)
	}
	p = r.Merge(p, found.rooms, found.horizon)
	p.Total, p.Incomplete = max(p.Total+count.rooms, len(p.Rooms)), count.incomplete
	return p
}

// RoomsOf returns an index of the rooms that a user hosts or has published, for lobby.Index.Host. Of the archived ones, it has
// at least the newest limit rooms and limit replays. complete is false if the archive cannot be read.
func (d *Directory) RoomsOf(ctx context.Context, user rotunda.UserID, limit int) (index *lobby.Index, complete bool) {
	concerns, rooms := func(e *lobby.Entry) bool { return e.Host == user || e.Publisher == user || e.Show == user }, []*lobby.Entry(nil)
	own, ended := lobby.NewIndex("", slices.DeleteFunc(d.RoomsWith(user), func(e *lobby.Entry) bool { return !concerns(e) })), d.List(room.Ended)
	empty, err := d.archiveEmpty(ctx)
	for _, prefix := range []string{lobby.UserPrefix(user), lobby.PublishedPrefix(user)} {
		if empty || err != nil {
			break
		}
		var found archived
		found, err = d.search(ctx, archiveSearch{[]string{prefix}, "", limit, d.unlisted(&ended, concerns)})
		rooms, empty = append(rooms, found.rooms...), found.horizon == nil // the first prefix includes the second
	}
	for _, e := range distinct(rooms) {
		if !own.Has(e) { // it may have been archived meanwhile
			own.Replace(nil, e)
		}
	}
	return own, err == nil
}

// PublishedBy returns the rooms that have a public replay of a user, however many, newest first. It omits the archived rooms that are
// restricted to regions. complete is false if the archive cannot be read.
func (d *Directory) PublishedBy(ctx context.Context, user rotunda.UserID) (rooms []*lobby.Entry, complete bool) {
	listed := d.List(room.Ended)
	published := func(e *lobby.Entry) bool { return e.Replay && cmp.Or(e.Publisher, e.Host) == user }
	done, err := d.archiveEmpty(ctx)
	for after := ""; !done && err == nil; {
		var found archived
		found, err = d.search(ctx, archiveSearch{[]string{lobby.PublishedPrefix(user)}, after, examinedMax, d.unlisted(&listed, published)})
		if rooms, done = append(rooms, found.rooms...), found.horizon == nil; !done {
			after = found.horizon.Suffix()
		}
	}
	for _, e := range listed.Entries() {
		if published(e) {
			rooms = append(rooms, e)
		}
	}
	return lobby.NewIndex(room.Ended, distinct(rooms)).Entries(), err == nil
}

// KeptBytes returns the size of a user's kept replays, apart from one room's and those that this node's region cannot read.
// withReleased adds the replays that were kept, were unpublished, and have not expired yet. The error wraps Config.Unavailable.
func (d *Directory) KeptBytes(ctx context.Context, user rotunda.UserID, except rotunda.RoomID, withReleased bool) (total int64, err error) {
	listed, now, prefix := d.List(room.Ended), d.cfg.Now(), lobby.PublishedPrefix(user)
	if withReleased {
		prefix = lobby.UserPrefix(user)
	}
	counts := func(e *lobby.Entry) bool {
		owned := e.Kept.Active() && cmp.Or(e.Publisher, e.Host) == user || withReleased && e.Kept.Released > 0 && cmp.Or(e.RecordingOwner, e.Host) == user
		return owned && e.ID != except && !e.RecordingExpired(now, d.cfg.Retention.Replays)
	}
	found, err := d.search(ctx, archiveSearch{[]string{lobby.RestrictedPrefix, prefix}, "", examinedMax, d.unlisted(&listed, counts)})
	for _, e := range slices.Concat(listed.Entries(), found.rooms) {
		if counts(e) {
			total += e.Kept.Bytes + e.Kept.Released
		}
	}
	return total, err
}

// Find is like Room, but also finds a room in the archive, provided that the log is available.
func (d *Directory) Find(ctx context.Context, id rotunda.RoomID) (s room.Summary, ok bool) {
	if s, ok = d.Room(id); ok || id.Valid() != nil {
		return s, ok
	}
	if empty, err := d.archiveEmpty(ctx); empty || err != nil {
		return s, false
	}
	p, _ := d.cachedArchive(ctx, archiveRange{prefix: archivedKey(id), limit: 1}) // after an error the page is empty
	if len(p.rooms) == 0 || d.listingOver(&p.rooms[0].Summary, d.cfg.Now()) {
		return s, false
	}
	return p.rooms[0].Summary, true
}

// eachRow calls visit with every row of the archive under a key prefix. The error wraps Config.Unavailable.
func (d *Directory) eachRow(ctx context.Context, prefix string, visit func(eventlog.Row)) error {
	for after := ""; ; {
		rows, err := d.readArchive(ctx, func(ctx context.Context, t eventlog.Table) ([]eventlog.Row, error) {
			return t.Scan(ctx, prefix, after, eventlog.ScanMax)
		})
		for _, row := range rows {
			visit(row)
			after = row.Key
		}
		if len(rows) < eventlog.ScanMax {
			return err
		}
	}
}

// EachArchived calls visit with every archived room under a key prefix that this node can read. The error wraps Config.Unavailable.
func (d *Directory) EachArchived(ctx context.Context, prefix string, visit func(*lobby.Entry)) error {
	return d.eachRow(ctx, prefix, func(row eventlog.Row) {
		for _, e := range d.decodeArchived([]eventlog.Row{row}) {
			visit(e)
		}
	})
}

// archiveEmpty saves the meshes that have few rooms a read of the log for each list.
func (d *Directory) archiveEmpty(ctx context.Context) (bool, error) {
	p, err := d.cachedArchive(ctx, archiveRange{prefix: ArchivedPrefix, limit: 1})
	return err == nil && p.rows == 0, err
}

// unlisted returns a function that is like match, but rejects the archived rooms that have expired or that listed overrides.
func (d *Directory) unlisted(listed *lobby.Index, match func(*lobby.Entry) bool) func(*lobby.Entry) bool {
	now := d.cfg.Now()
	return func(e *lobby.Entry) bool { return match(e) && !d.listingOver(&e.Summary, now) && !listed.Has(e) }
}

// archiveSearch looks for at least want matches under each prefix.
type archiveSearch struct {
	prefixes []string
	after    string
	want     int
	match    func(*lobby.Entry) bool
}

// archived is the result of a search.
type archived struct {
	rooms   []*lobby.Entry
	horizon *lobby.SortKey // rooms has every match up to this key; nil if it has all
}

func (d *Directory) search(ctx context.Context, s archiveSearch) (all archived, err error) {
	parts := make([]archived, len(s.prefixes))
	reads, ctx := errgroup.WithContext(ctx)
	reads.SetLimit(archiveReadsMax)
	for i, prefix := range s.prefixes {
		reads.Go(func() (err error) {
			parts[i], err = d.searchPrefix(ctx, s, prefix)
			return err
		})
	}
	if err := reads.Wait(); err != nil {
		return all, err
	}
	for _, part := range parts {
		all.rooms = append(all.rooms, part.rooms...)
		if all.horizon == nil || part.horizon != nil && part.horizon.Suffix() < all.horizon.Suffix() {
			all.horizon = part.horizon
		}
	}
	all.rooms = distinct(all.rooms)
	return all, nil
}

func (d *Directory) searchPrefix(ctx context.Context, s archiveSearch, prefix string) (found archived, err error) {
	budget := max(listRows, examinedMax/max(1, len(s.prefixes)-1))
	r, read := archiveRange{prefix, s.after, listRows}, d.cachedArchive
	for {
		p, err := read(ctx, r)
		if err != nil {
			return found, err
		}
		for _, e := range p.rooms {
			if s.match(e) {
				found.rooms = append(found.rooms, e)
			}
		}
		if budget -= p.rows; p.last == "" {
			return found, nil
		}
		// A cursor can carry the horizon, and the last room may be unlisted. The horizon therefore lies before all rooms of that rank.
		if horizon := (lobby.SortKey{Rank: lobby.ParseSuffix(p.last).Rank, ID: "-"}); (len(found.rooms) >= s.want || budget <= 0) && horizon.Suffix() > s.after {
			found.horizon = &horizon
			return found, nil
		}
		r.after, r.limit, read = p.last, min(max(budget, listRows), eventlog.ScanMax), d.scanArchive // large pages would flush the cache
	}
}

// distinct removes duplicates, which occur because a room has rows under several prefixes.
func distinct(rooms []*lobby.Entry) []*lobby.Entry {
	slices.SortFunc(rooms, func(a, b *lobby.Entry) int { return cmp.Compare(a.ID, b.ID) })
	return slices.CompactFunc(rooms, func(a, b *lobby.Entry) bool { return a.ID == b.ID })
}

// countArchived counts the archived rooms on all pages of a list.
func (d *Directory) countArchived(ctx context.Context, listed *lobby.Index, r lobby.Request) archiveCount {
	shared, own := r.Shared()
	total := d.count(ctx, shared, shared.Query.ArchivePrefixes(), d.unlisted(listed, shared.Matches))
	if own != "" {
		hidden := func(e *lobby.Entry) bool { return r.Matches(e) && !shared.Matches(e) }
		more := d.count(ctx, r, []string{own, lobby.RestrictedPrefix}, d.unlisted(listed, hidden))
		total.rooms, total.incomplete = total.rooms+more.rooms, total.incomplete || more.incomplete
	}
	return total
}

// count counts the matches under some prefixes, and caches the result for the selection of r.
func (d *Directory) count(ctx context.Context, r lobby.Request, prefixes []string, match func(*lobby.Entry) bool) archiveCount {
	key, now := r.Selection(), d.cfg.Now()
	read := func(ctx context.Context) archiveCount {
		n := archiveCount{freshness: d.archive.stamp(d.cfg.Now())}
		found, err := d.searchFor(ctx, r.Query, archiveSearch{prefixes, "", examinedMax, match})
		if n.rooms, n.incomplete = len(found.rooms), err != nil || found.horizon != nil; err == nil {
			d.archive.counts.Add(key, n)
		}
		return n
	}
	cached, ok := d.archive.counts.Get(key)
	if ok && (now.Sub(cached.readAt).Abs() < countStaleMax || d.archive.usable(cached.freshness, now, func(ctx context.Context) { read(ctx) })) {
		return cached
	}
	return read(ctx)
}

// EachEnded visits the ended rooms in the directory and the archive. It continues after a room that it cannot read.
func (d *Directory) EachEnded(ctx context.Context, visit func(*room.Summary)) (failure error) {
	listed := d.List(room.Ended)
	for _, e := range listed.Entries() {
		visit(&e.Summary)
	}
	// Unlike eachRow, this also reads a log that fails the probe because it is full.
	err := eventlog.ScanAll(ctx, d.cfg.Log.Table(ArchiveStream), ArchivedPrefix, eventlog.ScanMax, func(rows []eventlog.Row) error {
		for _, row := range rows {
			e, err := d.readArchived(archivedRoom(row.Key), row.Value)
			if err != nil {
				failure = err
			} else if !listed.Has(e) {
				visit(&e.Summary)
			}
		}
		return nil
	})
	return errors.Join(failure, err)
}

// SeriesRooms returns the listed and archived rooms of a series that a user has created. After an error, the list is incomplete.
func (d *Directory) SeriesRooms(ctx context.Context, series string, creator rotunda.UserID) ([]*lobby.Entry, error) {
	listed := lobby.NewIndex("", d.Occurrences(series))
	inSeries := func(e *lobby.Entry) bool { return e.Series == series }
	prefixes := []string{lobby.RestrictedPrefix, lobby.UserPrefix(creator)}
	found, err := d.search(ctx, archiveSearch{prefixes, "", examinedMax, d.unlisted(listed, inSeries)})
	return slices.Concat(listed.Entries(), found.rooms), err
}
