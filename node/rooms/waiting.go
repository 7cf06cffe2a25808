package rooms

import (
	"slices"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/internal/rendezvous"
)

// rootCheckEvery is how often a node checks that the root of a scheduled room's presence tree is still the right one.
const rootCheckEvery = 2 * time.Second

// presenceRoot returns the node that sums the room's presence, or "" if there is none. That is the room's home. The log
// does not replace the dead home of a scheduled room, so all nodes then choose the same core node instead. The root
// does not have to serve the room. The caller holds r.mu.
func (r *server) presenceRoot() rotunda.NodeID {
	switch r.state.Phase {
	case room.Live:
		return r.state.Home
	case room.Ended:
		return ""
	}
	var up []rotunda.NodeID
	for _, m := range r.state.Fence.Within(r.cfg.Mesh.Cores()) {
		if m.State.Up() {
			up = append(up, m.ID)
		}
	}
	if len(up) == 0 || slices.Contains(up, r.state.Home) {
		return r.state.Home
	}
	rendezvous.Sort(r.id, up)
	return up[0]
}

// reviewRoot moves a scheduled room's presence tree after its root has failed or returned.
func (r *server) reviewRoot(now time.Time) {
	if now.Before(r.housekeeping.nextRootCheck) {
		return
	}
	r.housekeeping.nextRootCheck = now.Add(rootCheckEvery)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.present.origin != "" && r.state.Phase == room.Scheduled { // the origin is empty after shutDown
		r.present.setHome(r.presenceRoot())
	}
}

// countFollowers returns the number of users who follow the room's events on this node, without bots and unlisted users.
func (c *roomPresence) countFollowers(unlisted func(rotunda.UserID) bool) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	var users []rotunda.UserID
	for a := range c.followers {
		if !a.Bot && !unlisted(a.User) {
			users = append(users, a.User)
		}
	}
	return distinct(users)
}
