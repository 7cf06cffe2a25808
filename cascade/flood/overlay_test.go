package flood_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"testing"

	"rotunda"
	"rotunda/cascade/flood"
)

func members(r *rand.Rand, n int) (all []rotunda.Member) {
	for i := range n {
		all = append(all, rotunda.Member{
			ID: rotunda.NodeID(fmt.Sprintf("n%d-%d", i, r.Uint32())), Region: rotunda.Region(fmt.Sprint("r", i%(1+n/10))),
			State: rotunda.Alive,
		})
	}
	return all
}

// broadcast follows a message from the first member, which each node forwards according to its view. Lost nodes receive nothing.
// It returns the copies that each node received, and the longest path.
func broadcast(all []rotunda.Member, view func(self int) []rotunda.Member, lost map[rotunda.NodeID]bool) (copies map[rotunda.NodeID]int, depth int) {
	copies = map[rotunda.NodeID]int{}
	hops := map[rotunda.NodeID]int{all[0].ID: 0}
	for queue := []int{0}; len(queue) > 0; queue = queue[1:] {
		self := all[queue[0]]
		depth = hops[self.ID]
		for _, n := range flood.NewOverlay(self, view(queue[0])).Neighbors(func(id rotunda.NodeID) bool { return lost[id] }) {
			if lost[n.ID] {
				continue
			}
			copies[n.ID]++
			if _, reached := hops[n.ID]; !reached {
				hops[n.ID] = depth + 1
				queue = append(queue, slices.IndexFunc(all, func(m rotunda.Member) bool { return m.ID == n.ID }))
			}
		}
	}
	return copies, depth
}

func TestOverlayIsBounded(t *testing.T) {
	cases := []struct{ nodes, depth int }{{3, 1}, {9, 3}, {30, 5}, {300, 8}, {2000, 11}}
	if os.Getenv("ROTUNDA_THOROUGH") == "" {
		cases = cases[:4]
	}
	for _, c := range cases {
		all := members(rand.New(rand.NewPCG(1, 1)), c.nodes)
		copies, depth := broadcast(all, func(int) []rotunda.Member { return all }, nil)
		for _, m := range all { // the graph is symmetric, so a node receives a copy from each of its neighbors
			if n := copies[m.ID]; n < 2 || n > 4 {
				t.Fatalf("%d nodes: %s received %d copies, want 2 to 4", c.nodes, m.ID, n)
			}
		}
		if depth > c.depth {
			t.Errorf("%d nodes: %d hops, want at most %d", c.nodes, depth, c.depth)
		}
	}
}

func TestOverlayReachesAllSurvivors(t *testing.T) {
	for seed := range uint64(60) {
		r := rand.New(rand.NewPCG(seed, 2))
		all, lost := members(r, 3+r.IntN(100)), map[rotunda.NodeID]bool{}
		loss := r.Float64()
		for i := 1; i < len(all); i++ {
			lost[all[i].ID] = r.Float64() < loss
		}
		copies, _ := broadcast(all, func(int) []rotunda.Member { return all }, lost)
		for _, m := range all[1:] {
			if n := copies[m.ID]; !lost[m.ID] && (n < 1 || n > 4) {
				t.Fatalf("seed %d: %s received %d copies, want 1 to 4", seed, m.ID, n)
			}
		}
	}
}

func TestOverlayToleratesDifferentViews(t *testing.T) {
	for seed := range uint64(10) {
		r := rand.New(rand.NewPCG(seed, 3))
		all := members(r, 100)
		copies, _ := broadcast(all, func(int) []rotunda.Member {
			return slices.DeleteFunc(slices.Clone(all), func(rotunda.Member) bool { return r.IntN(20) == 0 })
		}, nil)
		if len(copies) != len(all) {
			t.Errorf("seed %d: reached %d of %d nodes, each of which lacks 5 %% of the members", seed, len(copies), len(all))
		}
	}
}

// Nodes that have not noticed a partition yet still connect their own region.
func TestOverlayConnectsARegion(t *testing.T) {
	all := members(rand.New(rand.NewPCG(4, 4)), 300)
	region := slices.DeleteFunc(slices.Clone(all), func(m rotunda.Member) bool { return m.Region != all[0].Region })
	reached := []rotunda.Member{all[0]}
	for i := 0; i < len(reached); i++ {
		for _, n := range flood.NewOverlay(reached[i], all).Neighbors(func(rotunda.NodeID) bool { return false }) {
			if j := slices.IndexFunc(region, func(m rotunda.Member) bool { return m.ID == n.ID }); j >= 0 && !slices.Contains(reached, region[j]) {
				reached = append(reached, region[j])
			}
		}
	}
	if len(reached) != len(region) {
		t.Errorf("reached %d of the region's %d nodes", len(reached), len(region))
	}
}
