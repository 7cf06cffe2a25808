package probe

import (
	"cmp"
	"maps"
	"slices"

	"rotunda/client/api"
)

// Bounds on what a mesh can make the probe remember.
const (
	regionsMax = 64
	nodesMax   = 32 // per region
)

// node is a node that the probe may connect to.
type node struct {
	api.Edge
	probed int  // number of the last round that listened here; 0: none
	failed bool // the node answered in that round, but its listener did not hear the tone
}

// directory holds the nodes of each region. A region is never removed: if the mesh stops listing it, the directory
// keeps its last known nodes. The directory does no I/O.
type directory struct {
	regions map[string][]*node
	fixed   bool // other regions are ignored
}

// newDirectory returns a directory of the given regions, or of all that it learns about if there are none.
func newDirectory(regions []string) *directory {
	d := &directory{regions: map[string][]*node{}, fixed: len(regions) > 0}
	for _, r := range regions {
		d.regions[r] = nil
	}
	return d
}

func (d *directory) names() []string { return slices.Sorted(maps.Keys(d.regions)) }

// update replaces the nodes of every region that edges mentions.
func (d *directory) update(edges []api.Edge) {
	listed := map[string][]*node{}
	for _, e := range edges {
		same := func(n *node) bool { return n.Node == e.Node }
		if e.Region == "" || e.URL == "" || len(listed[e.Region]) >= nodesMax || slices.ContainsFunc(listed[e.Region], same) {
			continue
		}
		n := &node{}
		if i := slices.IndexFunc(d.regions[e.Region], same); i >= 0 {
			n = d.regions[e.Region][i]
		}
		n.Edge = e
		listed[e.Region] = append(listed[e.Region], n)
	}
	for region, nodes := range listed {
		if _, known := d.regions[region]; known || !d.fixed && len(d.regions) < regionsMax {
			d.regions[region] = nodes
		}
	}
}

// next returns up to two of a region's nodes: the one to listen at, and one to use if the first does not answer. Nodes
// take turns, but a node that failed keeps its turn for as long as the mesh offers it to clients. Otherwise one broken
// node among healthy ones would never fail for long enough to raise an alert.
func (d *directory) next(region string) []*node {
	nodes := slices.SortedFunc(slices.Values(d.regions[region]), func(a, b *node) int {
		return cmp.Or(trueFirst(a.failed, b.failed), cmp.Compare(a.probed, b.probed), cmp.Compare(a.Node, b.Node))
	})
	return nodes[:min(2, len(nodes))]
}

// record notes the results of a round.
func (d *directory) record(round int, results []Result) {
	for _, r := range results {
		for _, n := range d.next(r.Region) {
			n.probed, n.failed = round, n.Node == r.Node && r.Err != nil && r.fault != unreachable
			if n.Node == r.Node {
				break
			}
		}
	}
}

func trueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}
