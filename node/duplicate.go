package node

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	// duplicateHoldMax is how long a node that is not ready yet withholds its announcement while it looks for another
	// node with its ID. The search continues in the background after that.
	duplicateHoldMax = 250 * time.Millisecond
	// duplicateRecheck is the delay before the second search, which finds a node that started at the same time.
	duplicateRecheck = 3 * time.Second
)

// runMesh runs the mesh, and fails if another running node has this node's ID. The search runs while the control log
// opens, so it does not delay readiness. It closes n.unique when the first search has found nothing.
func (n *Node) runMesh(ctx context.Context) error {
	g, gctx := errgroup.WithContext(ctx)
	likely := make(chan struct{})
	g.Go(func() error {
		if err := n.findDuplicate(gctx, func() { close(likely) }); err != nil {
			return err
		}
		close(n.unique)
		select {
		case <-gctx.Done():
			return nil
		case <-time.After(duplicateRecheck):
			return n.findDuplicate(gctx, func() {})
		}
	})
	select {
	case <-n.unique:
	case <-likely:
	case <-n.ready:
	case <-time.After(duplicateHoldMax):
	case <-gctx.Done():
		err := g.Wait()
		_ = n.mesh.Close() // the search may have closed some sockets already
		return err
	}
	g.Go(func() error { return n.mesh.Run(gctx) })
	return g.Wait()
}

func (n *Node) findDuplicate(ctx context.Context, likelyUnique func()) error {
	err := n.mesh.FindDuplicate(ctx, likelyUnique)
	switch {
	case err == nil:
		return nil
	case n.identity.Load().Autoscaled():
		return fmt.Errorf("%w; if this machine was copied from that one, empty %s and remove it from the machine image", err, n.cfg.Data)
	}
	return fmt.Errorf("%w; stop that node first, or give this machine its own id and certificate (see `rotunda certs join-token`)", err)
}

// awaitUnique waits until no other node has been found with this node's ID. A control node without data must wait,
// because it replaces the log's member of the same name.
func (n *Node) awaitUnique(ctx context.Context) error {
	select {
	case <-n.unique:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
