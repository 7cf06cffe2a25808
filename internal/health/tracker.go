// Package health tracks which nodes of the mesh have failed.
//
// Gossip drops a dead member after ten minutes and has no memory across restarts. A Tracker keeps a node that did not
// leave gracefully, or that stores the log, listed as missing until it returns or an operator forgets it.
// Trackers exchange reports, so that a
// node that was down or cut off learns who has left, been forgotten or gone missing in the meantime.
//
// The package has no clock and does no I/O. A Tracker is not safe for concurrent use.
package health

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"

	"rotunda"
	"rotunda/cascade/plan"
)

const (
	// absentGrace is how long gossip may take to find a known node again, for example after the observer's restart.
	absentGrace = 30 * time.Second
	// confirmAfter is how long a node must be missing while the observer is in the majority before the observer trusts
	// that finding.
	confirmAfter = 30 * time.Second
	// departureSlack allows for the delay of gossip and for clock skew when a departure is compared with the time at
	// which the node was last seen.
	departureSlack = time.Minute
	// keepDeparture and keepEphemeralDeparture are how long a departure is remembered. The second exceeds the time for
	// which gossip lists a dead member.
	keepDeparture          = 30 * 24 * time.Hour
	keepEphemeralDeparture = 15 * time.Minute
	// nodesMax limits the number of known nodes, and the number of departures.
	nodesMax = 4096
)

// Errors of Forget.
var (
	ErrUnknownNode = errors.New("no such node")
	ErrNotMissing  = errors.New("only a missing node can be forgotten")
)

// Node holds a Tracker's state for one member.
type Node struct {
	ID           rotunda.NodeID    `json:"id"`
	Region       rotunda.Region    `json:"region"`
	Addresses    rotunda.Addresses `json:"addresses"`
	Version      string            `json:"version"`
	Control      bool              `json:"control,omitempty"`
	Edge         bool              `json:"edge,omitempty"`
	Ephemeral    bool              `json:"ephemeral,omitempty"`
	Seen         time.Time         `json:"seen"` // when it was last known to be up
	MissingSince time.Time         `json:"missing_since,omitzero"`
	// Confirmed is set if the node is missing through its own failure, not because the observer is cut off.
	Confirmed bool `json:"confirmed,omitempty"`
	Stopped   bool `json:"stopped,omitempty"` // see rotunda.Member
}

func nodeOf(m rotunda.Member) Node {
	return Node{ID: m.ID, Region: m.Region, Addresses: m.Addresses, Version: m.Version, Control: m.Control, Edge: m.Edge, Ephemeral: m.Ephemeral}
}

func (n Node) missing() bool { return !n.MissingSince.IsZero() }

// Departure records that a node left the mesh gracefully or was forgotten by an operator.
type Departure struct {
	ID        rotunda.NodeID `json:"id"`
	At        time.Time      `json:"at"`
	Ephemeral bool           `json:"ephemeral,omitempty"`
}

// covers reports whether n has not been seen since the departure.
func (d Departure) covers(n Node) bool {
	return d.ID == n.ID && n.Seen.Before(d.At.Add(departureSlack))
}

// Tracker is one node's memory of the other nodes.
type Tracker struct {
	self     rotunda.NodeID
	nodes    map[rotunda.NodeID]Node
	departed map[rotunda.NodeID]Departure
	started  time.Time
	majority time.Time // since when the observer has not been isolated; zero while it is
	changed  bool      // the saved state is out of date

	answers map[rotunda.NodeID]bool // departures to include in the next report
	cursor  rotunda.NodeID          // the last missing node in the previous report
}

// New returns a tracker that resumes from a saved state, which may be empty.
func New(now time.Time, self rotunda.NodeID, saved State) *Tracker {
	t := &Tracker{
		self: self, nodes: map[rotunda.NodeID]Node{}, departed: map[rotunda.NodeID]Departure{}, started: now, answers: map[rotunda.NodeID]bool{},
	}
	for _, n := range saved.Nodes {
		if n.Seen.After(now) { // the clock was ahead, which must not delay the detection of a failure
			n.Seen = now
		}
		if n.MissingSince.After(now) && !n.Confirmed {
			n.MissingSince = now
		}
		t.put(n)
	}
	for _, d := range saved.Departures {
		t.depart(d)
	}
	t.changed = false
	return t
}

// put adds or replaces a node. It ignores invalid nodes, and new nodes if the table is full.
func (t *Tracker) put(n Node) {
	old, known := t.nodes[n.ID]
	if !known && (n.ID == t.self || len(t.nodes) >= nodesMax || n.ID.Valid() != nil) || (!known || old.Region != n.Region) && n.Region.Valid() != nil {
		return
	}
	old.Seen = n.Seen // changes constantly, and is saved only along with other changes
	t.nodes[n.ID], t.changed = n, t.changed || old != n && !n.Ephemeral
}

// depart removes a node and remembers its departure.
func (t *Tracker) depart(d Departure) {
	delete(t.nodes, d.ID)
	if _, known := t.departed[d.ID]; known || len(t.departed) < nodesMax && d.ID.Valid() == nil {
		t.departed[d.ID] = d
	}
	t.changed = t.changed || !d.Ephemeral
}

// Forget removes a missing node. The next report carries the departure to the other nodes.
func (t *Tracker) Forget(now time.Time, id rotunda.NodeID) error {
	n, known := t.nodes[id]
	switch _, departed := t.departed[id]; {
	case !known && !departed && id != t.self:
		return ErrUnknownNode
	case departed:
	case !n.missing():
		return ErrNotMissing
	default:
		t.depart(Departure{ID: id, At: now, Ephemeral: n.Ephemeral})
	}
	t.answers[id] = true
	return nil
}

// Observation holds a node's current view of the mesh, from gossip and from its own probes.
type Observation struct {
	Members   []rotunda.Member // including the observer
	Partition plan.Partition
	Log       bool                      // the control log is available to the observer
	Revoked   func(rotunda.NodeID) bool // reports whether an operator has excluded a node; may be nil
}

// Update applies an observation and returns the resulting view.
func (t *Tracker) Update(now time.Time, o Observation) View {
	v, known := View{Members: make([]rotunda.Member, 0, len(o.Members))}, 0
	for _, m := range o.Members {
		if m.ID == t.self || t.observe(now, &m, o.Partition) {
			v.Members = append(v.Members, m)
		}
		if _, ok := t.nodes[m.ID]; ok {
			known++
		}
	}
	if known < len(t.nodes) {
		v.Members = append(v.Members, t.unlisted(now, o)...)
	}
	slices.SortFunc(v.Members, func(a, b rotunda.Member) int { return cmp.Compare(a.ID, b.ID) })
	maps.DeleteFunc(t.departed, func(_ rotunda.NodeID, d Departure) bool {
		return now.Sub(d.At) > keepDeparture || d.Ephemeral && now.Sub(d.At) > keepEphemeralDeparture
	})
	t.judge(now, &v, o)
	return v
}

// unlisted returns the known nodes that gossip does not list, and forgets those that are ephemeral or revoked.
func (t *Tracker) unlisted(now time.Time, o Observation) (members []rotunda.Member) {
	listed := make(map[rotunda.NodeID]bool, len(o.Members))
	for i := range o.Members {
		listed[o.Members[i].ID] = true
	}
	for id, n := range t.nodes {
		switch {
		case listed[id]:
		case n.Ephemeral:
			delete(t.nodes, id)
		case o.Revoked != nil && o.Revoked(id):
			t.depart(Departure{ID: id, At: now})
		default:
			members = append(members, t.absent(now, n))
		}
	}
	return members
}

// observe records a member that gossip lists, and adds the observer's findings to it. It reports whether the member
// belongs in the view.
func (t *Tracker) observe(now time.Time, m *rotunda.Member, p plan.Partition) bool {
	_, departed := t.departed[m.ID]
	n, old := nodeOf(*m), t.nodes[m.ID]
	switch {
	case m.State == rotunda.Left && m.Control && !departed: // the log still counts on it
		m.Health, n.Seen = rotunda.Health{}, cmp.Or(old.Seen, now)
		m.Stopped, n.Stopped = true, true
		if now.Sub(n.Seen) >= absentGrace {
			n.MissingSince, n.Confirmed = cmp.Or(old.MissingSince, n.Seen), true
			m.State, m.MissingSince = rotunda.Dead, n.MissingSince
		}
	case m.State == rotunda.Left:
		if m.Health = (rotunda.Health{}); !departed {
			t.depart(Departure{ID: m.ID, At: now, Ephemeral: m.Ephemeral})
		}
		return true
	case m.State.Up():
		delete(t.departed, m.ID)
		n.Seen, t.changed = now, t.changed || departed && !m.Ephemeral
		m.Unreachable = !p.Reaches(m.ID) && p.Unreachable[m.ID] != plan.Down
	case departed:
		return false
	default:
		n.Seen, n.MissingSince = cmp.Or(old.Seen, now), cmp.Or(old.MissingSince, now)
		n.Confirmed = old.Confirmed || p.Unreachable[m.ID] == plan.Down
		m.Health, m.MissingSince = rotunda.Health{}, n.MissingSince
		m.Stopped, n.Stopped = old.Stopped, old.Stopped
	}
	t.put(n)
	return true
}

// absent returns the member for a known node that gossip does not list. It is suspect at first, and then missing.
func (t *Tracker) absent(now time.Time, n Node) rotunda.Member {
	if !n.missing() && now.Sub(t.started) >= absentGrace && now.Sub(n.Seen) >= absentGrace {
		n.MissingSince = now
		t.put(n)
	}
	m := rotunda.Member{
		ID: n.ID, Region: n.Region, State: rotunda.Suspect, Addresses: n.Addresses, Version: n.Version, Control: n.Control, Edge: n.Edge,
		Coordinate: rotunda.Coordinate{Error: 1.5}, MissingSince: n.MissingSince, Stopped: n.Stopped, // this error means that the position is unknown
	}
	if n.missing() {
		m.State = rotunda.Dead
	}
	return m
}

// judge decides whether the observer is isolated, and which failures it can confirm. It extends the partition
// monitor's verdict, which lapses when gossip drops the dead members.
func (t *Tracker) judge(now time.Time, v *View, o Observation) {
	reached, lost := 0, 0
	for _, m := range v.Members {
		switch {
		case m.Edge:
		case Reachable(m):
			reached++
		case m.Unreachable, m.State == rotunda.Dead && !t.nodes[m.ID].Confirmed:
			lost++
		}
	}
	v.Isolated = o.Partition.Isolated || lost > reached || lost == reached && lost > 0 && !o.Log
	if t.majority = cmp.Or(t.majority, now); v.Isolated {
		t.majority = time.Time{}
	}
	for i, m := range v.Members {
		if m.ID == t.self {
			v.Members[i].Health.Isolated = v.Isolated
			continue
		}
		n := t.nodes[m.ID]
		if n.missing() && !v.Isolated && now.Sub(t.majority) >= confirmAfter && now.Sub(n.MissingSince) >= confirmAfter {
			n.Confirmed = true
			t.put(n)
		}
		if n.Confirmed || !v.Isolated && (m.State == rotunda.Dead || m.Unreachable || m.Health.Isolated) {
			v.Failed = append(v.Failed, m)
		}
	}
}
