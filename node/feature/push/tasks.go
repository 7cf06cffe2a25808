package push

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"maps"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/room"
	"rotunda/node/feature/push/jobs"
)

const (
	// HostLead is how long before a room's scheduled start its host is notified.
	HostLead = 10 * time.Minute
	// sendWindow is how long after a room's start notifications are still sent.
	sendWindow = 30 * time.Minute
	// purgeWindow is how long after a deletion or ban nodes try to delete the user's rows. Later, the daily sweep does it.
	purgeWindow = time.Hour
	// expiryMargin keeps a finished job for longer than its task is due, even if the nodes' clocks differ.
	expiryMargin = 5 * time.Minute
	// cleanParallel is the number of records that a cleanup updates concurrently.
	cleanParallel = 8
)

// Kind is the kind of a notification.
type Kind string

// The kinds of notifications.
const (
	Started Kind = "started" // to followers and users with a reminder
	Soon    Kind = "soon"    // to the host
)

// task is work that is due. It becomes a job when a node claims it.
type task struct {
	id      string
	job     jobs.Job // the initial state of the job
	home    rotunda.NodeID
	regions []rotunda.Region
	recheck bool                                // there may be work later even if there is none now
	needed  func(context.Context) (bool, error) // reports whether there is any work
	run     func(context.Context, *progress) error
}

// dueAt returns the time that a notification of the given kind refers to, and whether the notification is due.
func dueAt(kind Kind, s room.Summary, now time.Time) (at time.Time, due bool) {
	switch {
	case kind == Started && s.State == room.Live && s.StartedAt != nil: // a room with an open backstage is still scheduled
		return *s.StartedAt, now.Sub(*s.StartedAt) < sendWindow
	case kind == Soon && s.State == room.Scheduled && s.StartsAt != nil:
		return *s.StartsAt, s.StartsAt.Sub(now).Abs() <= HostLead
	}
	return time.Time{}, false
}

// announces reports whether the host's followers may be notified of a room.
func announces(s room.Summary) bool { return s.Listed() && !s.Locked }

// ownerOf returns the pseudonym under which a room's host is rate-limited.
func (n *Notifier) ownerOf(s room.Summary) string { return n.pseudonyms(s)[0] }

// pseudonyms returns the current pseudonym of a room's host, followed by those that a job may have from before or after a CA rotation.
func (n *Notifier) pseudonyms(s room.Summary) (all []string) {
	var secrets [][]byte
	if s.ID.Fenced() && n.cfg.RegionSecrets != nil {
		secrets = n.cfg.RegionSecrets()
	}
	if len(secrets) == 0 {
		secrets = [][]byte{nil}
	}
	for _, secret := range secrets {
		h := hmac.New(sha256.New, secret)
		h.Write([]byte("rotunda push owner 1\n" + s.ShowOrHost()))
		all = append(all, base64.RawURLEncoding.EncodeToString(h.Sum(nil)[:9]))
	}
	return all
}

// tasks returns the tasks that are due. The directory omits rooms that are restricted to other regions. It omits the
// notifications for whose ID skip returns true, because building one for every live room twice a second is expensive.
func (n *Notifier) tasks(now time.Time, skip func(id string) bool) (due []task) {
	for kind, phase := range map[Kind]room.Phase{Started: room.Live, Soon: room.Scheduled} {
		index := n.cfg.Rooms.Directory.List(phase)
		for _, e := range index.Entries() {
			if at, ok := dueAt(kind, e.Summary, now); ok && len(n.services) > 0 && !skip(notificationID(kind, e.Summary.ID, at)) {
				due = append(due, n.notification(kind, e.Summary, at))
			}
		}
	}
	for u, at := range n.cfg.People.Removed(now.Add(-purgeWindow)) {
		due = append(due, n.cleanup(fmt.Sprintf("purge/%s/%d", u, at.UnixMilli()), at.Add(purgeWindow), audience{user: u, prefixes: []string{followerPrefix(u)}}))
	}
	for u, at := range n.cfg.People.PagesMovedSince(now.Add(-purgeWindow)) {
		due = append(due, n.cleanup(fmt.Sprintf("move/%s/%d", u, at.UnixMilli()), at.Add(purgeWindow), audience{prefixes: []string{followerPrefix(u)}}))
	}
	day := now.Truncate(24 * time.Hour)
	sweep := n.cleanup(fmt.Sprint("sweep/", day.Unix()), day.Add(24*time.Hour), audience{prefixes: []string{recordPrefix}})
	sweep.job.Owner = "sweep" // the sweep must run even if purges have used up their quota
	return append(due, sweep)
}

func notificationID(kind Kind, id rotunda.RoomID, at time.Time) string {
	return string(kind) + "/" + string(id) + "/" + strconv.FormatInt(at.Unix(), 10)
}

// notification returns the task that sends one notification about a room.
func (n *Notifier) notification(kind Kind, s room.Summary, at time.Time) task {
	t := task{id: notificationID(kind, s.ID, at), home: s.Home, regions: s.Regions, recheck: kind == Soon}
	t.job = jobs.Job{Owner: n.ownerOf(s), Expires: at.Add(sendWindow + expiryMargin), Followers: kind == Started && announces(s)}
	t.needed = func(ctx context.Context) (bool, error) {
		if kind == Started {
			return n.exists(ctx, audienceOf(kind, s, t.job.Followers))
		}
		rows, err := n.cfg.Table.Get(ctx, recordKey(s.Host))
		return err == nil && len(n.current(rows[0]).Devices) > 0, err
	}
	t.run = func(ctx context.Context, p *progress) error { return n.notify(ctx, kind, s, at, p) }
	return t
}

// cleanup returns a task that deletes the invalid parts of the records of some users.
func (n *Notifier) cleanup(id string, until time.Time, users audience) task {
	return task{
		id: id, job: jobs.Job{Expires: until.Add(expiryMargin)},
		needed: func(ctx context.Context) (bool, error) { return n.exists(ctx, users) },
		run: func(ctx context.Context, p *progress) error {
			if _, err := n.cfg.Rooms.Directory.RoomsNow(ctx); err != nil { // after a start, the directory may not know yet which rooms have ended
				return err
			}
			return n.walk(ctx, users, p.cursor(""), func(keys []string) error {
				if err := n.clean(ctx, keys); err != nil {
					return err
				}
				p.advance("", keys[len(keys)-1])
				return nil
			})
		},
	}
}

// clean rewrites the records of the users with the given keys if they have invalid parts, or follow a page that has moved.
func (n *Notifier) clean(ctx context.Context, keys []string) error {
	rows, err := n.records(ctx, keys)
	if err != nil {
		return err
	}
	var g errgroup.Group
	g.SetLimit(cleanParallel)
	for _, row := range rows {
		if now, stored := n.current(row), decodeRecord(row); now.count() < stored.count() || !maps.Equal(now.Hosts, stored.Hosts) {
			g.Go(func() error {
				_, err := n.update(ctx, userOf(row.Key), func(*record) error { return nil })
				return err
			})
		}
	}
	return g.Wait()
}

// records returns the record rows of the users that the keys belong to.
func (n *Notifier) records(ctx context.Context, keys []string) ([]eventlog.Row, error) {
	records := make([]string, len(keys))
	for i, key := range keys {
		records[i] = recordKey(userOf(key))
	}
	return n.cfg.Table.Get(ctx, records...)
}

// audience is a set of users: those with a row under one of the prefixes, and one more unless user is empty.
type audience struct {
	prefixes []string // in ascending order
	user     rotunda.UserID
}

func audienceOf(kind Kind, s room.Summary, followers bool) audience {
	switch {
	case kind == Soon:
		return audience{user: s.Host}
	case followers:
		return audience{prefixes: []string{reminderPrefix(s.ID), followerPrefix(s.ShowOrHost())}}
	}
	return audience{prefixes: []string{reminderPrefix(s.ID)}}
}

// exists reports whether the table has a row for any user in the audience.
func (n *Notifier) exists(ctx context.Context, a audience) (bool, error) {
	for _, prefix := range a.prefixes {
		if rows, err := n.cfg.Table.Scan(ctx, prefix, "", 1); err != nil || len(rows) > 0 {
			return err == nil, err
		}
	}
	if a.user == "" {
		return false, nil
	}
	rows, err := n.cfg.Table.Get(ctx, recordKey(a.user))
	return err == nil && rows[0].Version != 0, err
}

// walk calls fn with the audience's keys that sort after the cursor, in ascending order and in batches of 1 to
// eventlog.RowsMax.
func (n *Notifier) walk(ctx context.Context, a audience, cursor string, fn func(keys []string) error) error {
	for _, prefix := range a.prefixes {
		if cursor > prefix+"\xff" {
			continue
		}
		for more := true; more; {
			rows, err := n.cfg.Table.Scan(ctx, prefix, cursor, eventlog.ScanMax)
			if err != nil {
				return err
			}
			more = len(rows) == eventlog.ScanMax
			for len(rows) > 0 {
				keys := make([]string, min(len(rows), eventlog.RowsMax))
				for i := range keys {
					keys[i] = rows[i].Key
				}
				if err := fn(keys); err != nil {
					return err
				}
				cursor, rows = keys[len(keys)-1], rows[len(keys):]
			}
		}
	}
	if a.user != "" && cursor < recordKey(a.user) {
		return fn([]string{recordKey(a.user)})
	}
	return nil
}
