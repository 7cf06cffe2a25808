package backup

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"slices"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/internal/network"
	"rotunda/internal/wait"
	"rotunda/metrics"
	"rotunda/node/config"
	"rotunda/node/internal/disk"
)

const (
	// afterRotation is the delay of the backup that follows a change of keys.
	afterRotation = 10 * time.Second
	// abandonedAfter is the age at which another node's unfinished backup is deleted. That node may still be writing a younger one.
	abandonedAfter = 24 * time.Hour
	// logTimeout limits a small read of the log.
	logTimeout = 30 * time.Second
)

// Service writes a node's backups. Every field is required unless its comment says otherwise.
type Service struct {
	Config      func() config.Config // returns the configuration of the last reload
	Describe    func() About
	Build       string                               // identifies this binary
	Log         Log                                  // the content of partial backups; if it is nil, the node writes none
	Data        func(context.Context, *Writer) error // adds the log and the recordings to a whole backup
	CatchUp     func(context.Context)                // restores the local backups into the running log
	HasRooms    func() bool                          // reports whether the log lists a room now
	Cores       func() int                           // the number of nodes that keep local backups
	KeysChanged func() time.Time                     // when one of the mesh's keys was last replaced
	// Duty is the table of Stream, in which nodes with the same backup.to elect a writer. If it is nil, the node writes its own backups.
	Duty    eventlog.Table
	Members func() []rotunda.Member   // including those that are missing; needed only with Duty
	Removed func(rotunda.NodeID) bool // frees the lease of a retired node early; may be nil
	Network network.Network
	Disks   disk.Disks
	Metrics *metrics.Set
	Logger  *slog.Logger

	caughtUp string // the log for which RunLocal has called CatchUp
}

// destination is a place for backups, with their contents, intervals and retention.
type destination struct {
	open   func() (store, error)
	covers func(stored) bool // selects the backups there that are this destination's
	// review runs before each round, and may rename backups in place. It may be nil.
	review func(context.Context, history) error
	series []series
	kept   func(history) history
	// done reports a round, and returns the longest pause until the next one.
	done func(round) time.Duration

	version int64 // of the log in the newest backup; 0 after a start
}

// series is one kind of backup at a destination.
type series struct {
	kind  kind
	whole bool
	// due returns when the next backup is due, if one is. changed means that the log has changed since the last one.
	due func(h history, changed bool) (time.Time, bool)
}

// round is the outcome of one visit to a destination.
type round struct {
	kept          history
	wrote         bool
	missing       []string  // what the whole backup of this round lacks
	next          time.Time // when the next backup is due; zero if that is unknown
	err, pruneErr error
}

// run writes the backups of a destination until ctx ends.
func (s *Service) run(ctx context.Context, d *destination) {
	for pause := time.Duration(0); wait.Sleep(ctx, pause); {
		r := s.visit(ctx, d)
		if ctx.Err() != nil {
			return
		} else if r.err != nil {
			s.Logger.Error("a backup failed", "error", r.err)
		}
		if pause = d.done(r); !r.next.IsZero() {
			pause = min(pause, time.Until(r.next))
		}
	}
}

// visit writes the backups that are due, and deletes those that are no longer needed.
func (s *Service) visit(ctx context.Context, d *destination) (r round) {
	to, err := d.open()
	if err != nil {
		return round{err: err}
	}
	defer to.Close()
	all, err := to.list(ctx)
	if err != nil {
		return round{err: err}
	}
	h, self := historyOf(all, d.covers), s.Describe().Node
	version, unavailable := s.logVersion(ctx) // an outage of the log has its own report
	if d.review != nil && unavailable == nil {
		if err := d.review(ctx, h); err != nil {
			return round{kept: h, err: err}
		}
	}
	for _, each := range d.series {
		if !each.whole && unavailable != nil {
			continue
		}
		if due, ok := each.due(h, version != d.version); ok && !time.Now().Before(due) {
			// A crash may have left an unfinished backup, whose space is needed now. The last call of prune reports a failure.
			_ = to.prune(ctx, func(b stored) bool { return b.node == self && d.covers(b) && !h.has(b) })
			b, missing, err := s.write(ctx, to, each)
			if r.err, r.missing = cmp.Or(r.err, err), append(r.missing, missing...); err == nil {
				// An own backup with a later date comes from a wrong clock, and has older data.
				h = slices.DeleteFunc(h, func(old stored) bool { return old.kind == b.kind && old.node == self && !old.at.Before(b.at) })
				h, d.version, r.wrote = append(history{b}, h...), version, true
			}
		}
		if due, ok := each.due(h, version != d.version); ok && due.After(time.Now()) && (r.next.IsZero() || due.Before(r.next)) {
			r.next = due
		}
	}
	r.kept = d.kept(h)
	r.pruneErr = to.prune(ctx, func(b stored) bool {
		return !r.kept.has(b) && d.covers(b) && (h.has(b) || b.node == self || time.Since(b.at) > abandonedAfter)
	})
	return r
}

// logVersion returns the version of a log that responds in time. The renewal of a lease is no change.
func (s *Service) logVersion(ctx context.Context) (int64, error) {
	if s.Log == nil {
		return 0, eventlog.ErrUnavailable
	}
	ctx, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()
	return s.Log.Version(ctx, Stream)
}

// write writes one backup, and returns what it lacks.
func (s *Service) write(ctx context.Context, to store, of series) (b stored, missing []string, err error) {
	about, data := s.Describe(), s.Data
	if !of.whole {
		about.Format, data = partialFormat, func(ctx context.Context, w *Writer) error {
			w.Note("This backup has the keys, the settings and the log. It has no recordings or avatars, and a restore leaves those on the disk in place.")
			stream := w.Stream(LogEntry)
			return cmp.Or(s.Log.Backup(ctx, stream), stream.Flush())
		}
	}
	b = stored{node: about.Node, at: about.Taken.Truncate(time.Second), kind: of.kind}
	err = to.put(ctx, b.name(), func(out io.Writer) (incomplete bool, err error) {
		w, err := NewWriter(out, about, about.Recipients)
		if err == nil {
			err = eachFile(about, w.addFile)
		}
		if err == nil {
			err = data(ctx, w)
		}
		if err != nil {
			return false, err
		}
		missing, b.incomplete = w.Summary.Missing, w.incomplete
		return b.incomplete, errors.Join(w.Close(), ctx.Err())
	})
	if err == nil && of.whole {
		s.Logger.Info("wrote a backup", "name", b.name(), "missing", len(missing))
	}
	return b, missing, err
}
