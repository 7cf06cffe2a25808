package node

import (
	"context"
	"slices"
	"time"

	"rotunda"
	"rotunda/internal/wait"
)

const (
	// settleMax limits the wait for the other conditions of readiness after the log has been read. The node then serves
	// without them, because a seed may be down, or the log may accept no writes.
	settleMax = 3 * time.Second
	// settlePoll is how often it checks them.
	settlePoll = 20 * time.Millisecond
)

// serveRooms makes the node ready, and serves rooms until ctx ends.
func (n *Node) serveRooms(ctx context.Context) error {
	s := n.services.Load()
	select {
	case <-s.people.Ready(): // until then, no token is accepted
	case <-ctx.Done():
	}
	if n.isEdge {
		select {
		case <-n.uplink.Ready():
		case <-ctx.Done():
		}
	}
	deadline := time.Now().Add(settleMax)
	for !n.settled(s) && time.Now().Before(deadline) && wait.Sleep(ctx, settlePoll) {
		continue
	}
	if s.rooms.Recover(ctx); ctx.Err() == nil {
		n.logger.Info("ready", "url", n.cfg.HTTP.URL, "admin", n.sockets.admin.Addr().String(), "after", time.Since(n.began).Round(time.Millisecond))
		close(n.ready)
	}
	return s.rooms.Run(ctx)
}

// settled reports whether the log accepts writes, the log has this region's key, and gossip has found as many nodes as the
// configuration names. Clients of such a node can create any kind of room, and know where to fail over to.
func (n *Node) settled(s *services) bool {
	own := func(seed string) bool { return seed == n.cfg.Gossip.Advertise || seed == n.cfg.Gossip.Listen }
	expected := max(len(n.cfg.Log.Control), len(n.cfg.Gossip.Seeds))
	if len(n.cfg.Gossip.Seeds) > 0 && !slices.ContainsFunc(n.cfg.Gossip.Seeds, own) {
		expected = max(expected, len(n.cfg.Gossip.Seeds)+1)
	}
	alive := 0
	for _, m := range n.mesh.Members() {
		if m.State == rotunda.Alive {
			alive++
		}
	}
	return s.control.Available() && s.keyPublished.Load() && alive >= expected
}
