package control

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/internal/jobstatus"
	"rotunda/internal/wait"
)

// maintenance runs the background work on rooms: deadlines (tick.go), compaction (snapshot.go), retention
// (retention.go, archive.go), recurring rooms (series.go), deleted users (deletion.go) and audits of the streams that are not rooms (repair.go).
type maintenance struct {
	c         *Control
	cfg       *Config
	followers *followers

	snapshotQueue chan *follower      // rooms that are due for a snapshot; never closed
	seriesQueue   chan rotunda.RoomID // rooms that await advanceSeries; never closed

	// The following fields default to the constants of the same names. Tests change them before Run.
	snapshotEvery         uint64
	compactionDelayEvents uint64
	compactionDelayMax    time.Duration
	endedListedMax        int
}

func newMaintenance(c *Control) *maintenance {
	return &maintenance{
		c: c, cfg: &c.cfg, followers: c.followers, snapshotQueue: make(chan *follower, snapshotQueueMax),
		seriesQueue:   make(chan rotunda.RoomID, seriesQueueMax),
		snapshotEvery: snapshotEvery, compactionDelayEvents: compactionDelayEvents, compactionDelayMax: compactionDelayMax,
		endedListedMax: endedListedMax,
	}
}

// Run runs the maintenance loops until ctx ends.
func (m *maintenance) Run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return m.runDeadlines(ctx, g) })
	if m.c.onEdge() {
		g.Go(func() error { return wait.Every(ctx, tidyEvery, func() { m.c.locks.tidy(m.c.needsLock) }) })
		return g.Wait()
	}
	g.Go(func() error { return m.runCompaction(ctx) })
	g.Go(func() error { return wait.Every(ctx, tidyEvery, func() { m.retireEnded(ctx) }) })
	g.Go(func() error { return m.runRetention(ctx) })
	g.Go(func() error { return m.auditStreams(ctx) })
	g.Go(func() error { return m.visit(ctx) })
	g.Go(func() error { return m.runSeries(ctx) })
	g.Go(func() error { return m.runDeletions(ctx) })
	return g.Wait()
}

// report records the result of a job for a room, and logs a failure. A conflict or a room of another region is none.
func (m *maintenance) report(ctx context.Context, job jobstatus.Job, id rotunda.RoomID, err error) {
	if ctx.Err() != nil || errors.Is(err, eventlog.ErrConflict) || errors.As(err, new(*Outside)) {
		return
	}
	if m.cfg.Jobs.Record(job, string(id), err); err != nil {
		m.cfg.Logger.Warn("a maintenance job failed; will retry", "job", job, "room", id, "error", err)
	}
}
