package control

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"
)

// maintenance runs the background work on rooms: deadlines (tick.go), compaction (snapshot.go), retention
// (retention.go) and audits of the streams that are not rooms (repair.go).
type maintenance struct {
	c         *Control
	cfg       *Config
	followers *followers

	folding chan *follower // rooms that are due for a snapshot; never closed

	// These default to the constants of the same names. Tests change them before Run.
	snapshotEvery uint64
	heldMax       uint64
	heldFor       time.Duration
}

func newMaintenance(c *Control) *maintenance {
	return &maintenance{
		c: c, cfg: &c.cfg, followers: c.followers, folding: make(chan *follower, foldingMax),
		snapshotEvery: snapshotEvery, heldMax: heldMax, heldFor: heldFor,
	}
}

// Run runs the maintenance loops until ctx ends.
func (m *maintenance) Run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return m.keepFolding(ctx) })
	g.Go(func() error { return every(ctx, tidyEvery, func() { m.tidy(ctx) }) })
	g.Go(func() error { return m.keepShort(ctx) })
	g.Go(func() error { return m.keepChains(ctx) })
	g.Go(func() error { return m.keepTime(ctx, g) })
	g.Go(func() error { return m.visit(ctx) })
	return g.Wait()
}
