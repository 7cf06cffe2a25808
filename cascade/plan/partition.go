package plan

import (
	"slices"
	"time"

	"rotunda"
)

// IsolationGrace is how long an isolated node assumes, without evidence, that the unreachable members are still running.
const IsolationGrace = time.Minute

// Probe is the result of probing one member.
type Probe string

// The results of a probe.
const (
	Reachable Probe = "reachable" // its cascade port answers
	Blocked   Probe = "blocked"   // its process accepts TCP, but its cascade port does not answer
	Silent    Probe = "silent"    // nothing answers: either the host is down or the network is cut
	Down      Probe = "down"      // its host refuses TCP: the process is not running
)

// Partition describes the members that a node cannot reach. It is immutable. The zero value means that all members are
// reachable.
type Partition struct {
	Unreachable map[rotunda.NodeID]Probe
	// Lost are the unreachable members that clients may still reach, sorted by id.
	Lost []rotunda.Member
	// Isolated reports that most core nodes are on the other side of a partition. Edges do not count.
	Isolated bool
	// Since is the start time of the first survey that reached only a minority. It is zero unless Isolated is set.
	Since time.Time
	// Confirmed reports that at least one core node in Lost is known to be running.
	Confirmed bool
	// Majority is the start time of the last survey that reached a majority.
	Majority time.Time
}

// Reaches reports whether a member is on this node's side of the partition, as far as is known.
func (p Partition) Reaches(id rotunda.NodeID) bool { return p.Unreachable[id] == "" }

// Running reports whether a member is unreachable although both TCP and gossip show that it is running.
func (p Partition) Running(id rotunda.NodeID) bool {
	return p.Unreachable[id] == Blocked && slices.ContainsFunc(p.Lost, func(m rotunda.Member) bool { return m.ID == id && answers(m) })
}

func answers(m rotunda.Member) bool { return m.State.Up() && m.State != rotunda.Suspect }

// Recent reports whether the node has been isolated for less than IsolationGrace.
func (p Partition) Recent(now time.Time) bool {
	return p.Isolated && now.Sub(p.Since) < IsolationGrace
}

// Defers reports whether this node is isolated and must let the other side of the partition assign homes to rooms, even
// if this node can write to the log. That is the case during IsolationGrace, and afterwards if a member on the other
// side is known to be running.
func (p Partition) Defers(now time.Time) bool { return p.Recent(now) || p.Isolated && p.Confirmed }

// ForClients returns members with their states adjusted for ranking the nodes that are offered to clients. On an
// isolated node, the members in Lost rank before the node's own side, regardless of their gossip state. On other nodes,
// unreachable members rank last.
func (p Partition) ForClients(now time.Time, members []rotunda.Member) []rotunda.Member {
	if len(p.Unreachable) == 0 {
		return members
	}
	members = slices.Clone(members)
	for i := range members {
		m := &members[i]
		lost := p.Isolated && slices.ContainsFunc(p.Lost, func(l rotunda.Member) bool { return l.ID == m.ID })
		switch {
		case m.State == rotunda.Left || m.State == rotunda.Draining:
		case lost && p.Defers(now):
			m.State = rotunda.Alive
		case lost, m.State == rotunda.Alive && (p.Defers(now) || !p.Reaches(m.ID)):
			m.State = rotunda.Suspect
		}
	}
	return members
}
