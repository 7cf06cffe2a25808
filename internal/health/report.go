package health

import (
	"maps"
	"slices"

	"rotunda"
)

// State is a list of nodes and departures. It is the format of both the saved state and the reports between nodes.
type State struct {
	Nodes      []Node      `json:"nodes,omitempty"`
	Departures []Departure `json:"departures,omitempty"`
}

// reportMax limits the nodes and the departures in a report, so that the longest report fits in one flooded message.
const reportMax = 12

// Save returns the state to pass to New after a restart. It returns false if that has not changed since the last call.
// Ephemeral nodes are not saved.
func (t *Tracker) Save() (s State, changed bool) {
	if !t.changed {
		return State{}, false
	}
	t.changed = false
	for _, id := range slices.Sorted(maps.Keys(t.nodes)) {
		if n := t.nodes[id]; !n.Ephemeral {
			s.Nodes = append(s.Nodes, n)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(t.departed)) {
		if d := t.departed[id]; !d.Ephemeral {
			s.Departures = append(s.Departures, d)
		}
	}
	return s, true
}

// missing returns the IDs of the missing nodes, sorted.
func (t *Tracker) missing() (ids []rotunda.NodeID) {
	for id, n := range t.nodes {
		if n.missing() {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// Answering reports whether the tracker has a departure to announce, so that the next report should be sent soon.
func (t *Tracker) Answering() bool { return len(t.answers) > 0 }

// Report returns the next report for the other nodes, or false if there is nothing to report. It lists the missing
// nodes, in turns if there are many, and the departures that other nodes do not know yet.
func (t *Tracker) Report() (r State, ok bool) {
	ids := t.missing()
	first, found := slices.BinarySearch(ids, t.cursor)
	if found {
		first++
	}
	for i := range min(len(ids), reportMax) {
		t.cursor = ids[(first+i)%len(ids)]
		r.Nodes = append(r.Nodes, t.nodes[t.cursor])
	}
	answers := slices.Sorted(maps.Keys(t.answers))
	for _, id := range answers[:min(len(answers), reportMax)] {
		if d, known := t.departed[id]; known {
			r.Departures = append(r.Departures, d)
		}
		delete(t.answers, id)
	}
	return r, len(r.Nodes)+len(r.Departures) > 0
}

// Merge applies another node's report. It reports whether this node's next periodic report is redundant, because r listed all
// nodes that are missing here, or as many as fit. A report never changes a node that is up in this node's own view.
func (t *Tracker) Merge(r State) (redundant bool) {
	for _, d := range r.Departures {
		delete(t.answers, d.ID)
		if n := t.nodes[d.ID]; n.missing() && d.covers(n) {
			t.depart(d)
		}
	}
	for _, n := range r.Nodes {
		_, known := t.nodes[n.ID]
		switch {
		case known, !n.missing(), n.ID.Valid() != nil:
		case t.departed[n.ID].covers(n):
			t.answers[n.ID] = true
		case n.Confirmed && !n.Ephemeral:
			delete(t.departed, n.ID)
			t.put(n)
		}
	}
	if len(r.Nodes) >= reportMax {
		t.cursor = r.Nodes[len(r.Nodes)-1].ID // whichever node reports next continues the list
		return true
	}
	return !slices.ContainsFunc(t.missing(), func(id rotunda.NodeID) bool {
		return !slices.ContainsFunc(r.Nodes, func(n Node) bool { return n.ID == id })
	})
}
