package control

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/lobby"
	"rotunda/control/room"
	"rotunda/internal/jobstatus"
)

const (
	// endedListedMax limits the ended rooms in the directory. Rooms that cannot be archived yet may exceed it.
	endedListedMax = 500
	// pendingFor is how long an ended room stays in the directory while its recording or attendance report is not ready.
	pendingFor = 24 * time.Hour
	// archiveWorkers is the number of rooms that are archived concurrently. archiveFor limits the duration of a scan.
	archiveWorkers = 4
	archiveFor     = retainEvery * 2 / 3
)

// needsDirectory reports whether nodes still derive bans or work from an ended room's entry in the directory.
func needsDirectory(s *Summary, now time.Time) bool {
	pending := s.AttendancePending || s.Recorded && !s.RecordingReady
	return len(s.Barred) > 0 || s.Repeat.Rule != "" || pending && now.Sub(*s.EndedAt) < pendingFor
}

// overflow returns the ended rooms that exceed the directory's limit, oldest first.
func (m *maintenance) overflow() []*lobby.Entry {
	ended, now := m.c.Directory.List(room.Ended), m.cfg.Now()
	rooms := slices.DeleteFunc(slices.Clone(ended.Entries()), func(e *lobby.Entry) bool {
		return e.EndedAt == nil || needsDirectory(&e.Summary, now)
	})
	slices.SortFunc(rooms, func(a, b *lobby.Entry) int { return a.EndedAt.Compare(*b.EndedAt) })
	return rooms[:max(0, len(rooms)-m.endedListedMax)]
}

// archiveOverflow compacts and archives this node's share of the overflow.
func (m *maintenance) archiveOverflow(ctx context.Context, r *retentionState) {
	var workers errgroup.Group
	workers.SetLimit(archiveWorkers)
	var delayed sync.Map
	began := m.cfg.Now()
	for _, e := range m.overflow() {
		if ctx.Err() != nil || m.cfg.Now().Sub(began) > archiveFor || began.Sub(*e.EndedAt) < finalizeAfter {
			break
		}
		justPublished := began.Sub(e.PublishedAt) < finalizeAfter // announcements find a new replay only in the directory
		if justPublished || began.Before(r.skipUntil[e.ID]) || !m.responsibleFor(e.ID) {
			continue
		}
		compacted := r.finalized[e.ID] == e.Seq
		workers.Go(func() error {
			if err := m.archive(ctx, e, compacted); errors.Is(err, errCompactionDelayed) {
				delayed.Store(e.ID, true)
			} else {
				m.report(ctx, jobstatus.RoomRetention, e.ID, err)
			}
			return nil
		})
	}
	_ = workers.Wait() // the workers report their errors
	for id := range delayed.Range {
		r.skipUntil[id.(rotunda.RoomID)] = m.cfg.Now().Add(endedCompactionRetry)
	}
}

// archive moves a room from the directory to the archive. It fails with eventlog.ErrConflict if the room changes meanwhile.
func (m *maintenance) archive(ctx context.Context, e *lobby.Entry, compacted bool) error {
	if !compacted {
		if err := m.finalize(ctx, e.ID); err != nil {
			return err
		}
	}
	if listed, ok := m.c.Directory.Room(e.ID); !ok || listed.Seq != e.Seq { // compaction retires an erased room
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, compactTimeout)
	defer cancel()
	if err := m.c.Directory.ReplaceArchived(ctx, e.ID, e, func(old *lobby.Entry) bool { return old.Seq <= e.Seq }); err != nil {
		return err
	}
	err := m.c.Directory.Retire(ctx, e.ID, e.Seq)
	if errors.Is(err, eventlog.ErrConflict) { // a concurrent erasure may have scanned the archive before these rows were written
		return errors.Join(err, m.c.Directory.ReplaceArchived(ctx, e.ID, nil, func(old *lobby.Entry) bool { return old.Seq == e.Seq }))
	}
	return err
}
