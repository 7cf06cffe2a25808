package recording

import (
	"slices"
	"time"

	"rotunda"
	"rotunda/internal/rendezvous"
)

// replicaCandidates returns the live members that are not draining and not excluded, in rendezvous order. The order
// only places new copies: readers find a recording through the holders that the log lists.
func replicaCandidates(id rotunda.RoomID, exclude []rotunda.NodeID, members []rotunda.Member) (all []rotunda.NodeID) {
	for _, m := range members {
		if m.State == rotunda.Alive && !slices.Contains(exclude, m.ID) {
			all = append(all, m.ID)
		}
	}
	rendezvous.Sort(id, all)
	return all
}

// replaceHolderAfter is how long a node that holds a recording may be down before the recording is copied to another
// node. It is longer than an upgrade takes, so that upgrades cause no copying.
const replaceHolderAfter = 10 * time.Minute

// downSince maps nodes to the time when they were first seen down. Only the store's replication goroutine uses it.
type downSince map[rotunda.NodeID]time.Time

// replacement returns the node that should get a new copy of a recording, or "" if two holders remain or no node is
// eligible. All nodes choose the same replacement.
func (a downSince) replacement(now time.Time, id rotunda.RoomID, holders []rotunda.NodeID, members []rotunda.Member) rotunda.NodeID {
	kept := 0
	for _, holder := range holders {
		if slices.ContainsFunc(members, func(m rotunda.Member) bool { return m.ID == holder && m.State.Up() }) {
			delete(a, holder)
			kept++
			continue
		}
		if _, known := a[holder]; !known {
			a[holder] = now
		}
		if now.Sub(a[holder]) < replaceHolderAfter {
			kept++
		}
	}
	if all := replicaCandidates(id, holders, members); kept < 2 && len(all) > 0 {
		return all[0]
	}
	return ""
}
