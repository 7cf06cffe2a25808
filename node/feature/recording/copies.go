package recording

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path"
	"slices"
	"time"

	"rotunda"
	"rotunda/internal/english"
	"rotunda/node/feature"
	"rotunda/node/feature/recording/store"
	"rotunda/node/ops/admin"
	"rotunda/node/ops/drain"
)

// Location is an entry in the admin port's list of recordings.
type Location = store.Location

// copies tells operators where recordings are stored, and keeps a draining node from taking the only copy with it.
type copies struct {
	host  *feature.Host
	store *store.Store
}

// locate asks all reachable nodes and the bucket which recordings they hold.
func (c copies) locate(ctx context.Context) []Location {
	var nodes []rotunda.NodeID
	for _, m := range c.host.Mesh.Cores() {
		if m.State.Up() {
			nodes = append(nodes, m.ID)
		}
	}
	ended, _ := c.host.Control.Directory.Recordings(ctx) // these are listed even if no copy is reachable
	all := c.store.Locate(ctx, nodes, ended)
	for i := range all {
		all[i].Regions, _ = c.host.Control.Fence(all[i].Room)
	}
	return all
}

// list serves the command "rotunda recordings list".
func (c copies) list(r *http.Request, _ admin.None) ([]admin.Recording, error) {
	all := []admin.Recording{}
	for _, l := range c.locate(r.Context()) {
		all = append(all, admin.Recording(l))
	}
	return all, nil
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
	return c.store.HandOver(now, c.host.Drain.Removing()).Step
}

// backUp implements feature.Feature.BackUp. It collects each recording from all holders, and writes it as the directory of one holder that has everything.
func (c copies) backUp(ctx context.Context, to feature.Archive) error {
	uploaded, shortened := 0, 0
	for _, l := range c.locate(ctx) {
		switch l.State {
		case "deleting":
			continue
		case "unchecked":
			omit := to.Omit
			if l.Room.Fenced() {
				omit = to.Exclude
			}
			omit(fmt.Sprintf("the recording of room %s, which is restricted to other regions, or the log is unavailable", l.Room))
			continue
		case "unknown", "unavailable":
			to.Omit(fmt.Sprintf("the recording of room %s, which is %s", l.Room, l.State))
			continue
		}
		var failed error // of the archive
		inBucket, lostHolder, err := c.store.BackUp(ctx, l.Room, func(name string, data []byte) error {
			failed = to.Add(path.Join("recordings", string(l.Room), name), data)
			return failed
		})
		if failed != nil || ctx.Err() != nil {
			return errors.Join(failed, ctx.Err())
		}
		if err != nil {
			to.Omit(fmt.Sprintf("part of the recording of room %s: %v", l.Room, err))
		} else if inBucket {
			uploaded++
		}
		if lostHolder {
			shortened++
		}
	}
	if shortened > 0 {
		to.Note(fmt.Sprintf("%s may lack audio that only a removed node had. The backup has all that remains.", english.Count(shortened, "recording")))
	}
	if uploaded > 0 {
		to.Note(fmt.Sprintf("The bucket in recording.store has %s that the backup does not repeat.", english.Count(uploaded, "recording")))
	}
	return nil
}
