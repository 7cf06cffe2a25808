package recording

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/drain"
	"rotunda/node/feature"
	"rotunda/node/internal/httpserver"
)

// copies tells operators where recordings are stored, and keeps a draining node from taking the only copy with it.
type copies struct {
	host  *feature.Host
	store *Store
}

// locate asks all reachable nodes and the bucket which recordings they hold.
func (c copies) locate(ctx context.Context) []Location {
	var nodes []rotunda.NodeID
	for _, m := range c.host.Mesh.Cores() {
		if m.State.Up() {
			nodes = append(nodes, m.ID)
		}
	}
	var ended []rotunda.RoomID // ended rooms, whose recordings are listed even if no copy is reachable
	for _, s := range c.host.Control.Rooms() {
		if s.State == room.Ended {
			ended = append(ended, s.ID)
		}
	}
	_ = c.host.Control.EachArchived(ctx, func(s room.Summary) { // without the log, only reachable copies are listed
		if s.Recorded {
			ended = append(ended, s.ID)
		}
	})
	all := c.store.Locate(ctx, nodes, ended)
	for i := range all {
		all[i].Regions, _ = c.host.Control.Fence(all[i].Room)
	}
	return all
}

// list serves the command "rotunda recordings list".
func (c copies) list(w http.ResponseWriter, r *http.Request) {
	httpserver.JSON(w, http.StatusOK, c.locate(r.Context()))
}

// CheckDrain implements drain.Holder. It returns an error if a node holds recordings and there is neither a bucket nor
// another node to take them.
func (c copies) CheckDrain(ctx context.Context, node rotunda.NodeID, members []rotunda.Member) error {
	if c.host.Config.Recording.Store != "" || slices.ContainsFunc(members, func(m rotunda.Member) bool { return m.ID != node && !m.Edge && m.State == rotunda.Alive }) {
		return nil
	}
	if held, _ := c.store.Inventory(ctx, node); len(held) > 0 { // after an error, the node itself refuses at its deadline
		return fmt.Errorf("node %s holds %d recordings and no other node can take them: add a node, set recording.store, or keep its data and use --force", node, len(held))
	}
	return nil
}

// HandOver implements drain.Holder.
func (c copies) HandOver(now time.Time) drain.Step {
	h := c.store.HandOver(now)
	h.removal = c.host.Drain.Removing()
	return h.Step
}
