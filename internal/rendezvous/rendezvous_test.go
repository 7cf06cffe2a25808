package rendezvous

import (
	"slices"
	"testing"

	"rotunda"
)

// Released versions compute these values. A change would break relay trees during a rolling upgrade.
func TestGolden(t *testing.T) {
	for _, c := range []struct {
		key  string
		node rotunda.NodeID
		want uint64
	}{
		{"", "", 0x7face396ae054c7d},
		{"room", "eu-1", 0xb14fc8c4bf4b92a2},
		{"room", "eu-2", 0x56660e4fa921870},
	} {
		if got := Weight(c.key, c.node); got != c.want {
			t.Errorf("Weight(%q, %q) = %#x, want %#x", c.key, c.node, got, c.want)
		}
		if s := c.key + "/" + string(c.node); Hash(s) != c.want {
			t.Errorf("Hash(%q) = %#x, want %#x", s, Hash(s), c.want)
		}
	}
}

func TestSortPutsTheHighestWeightFirst(t *testing.T) {
	nodes := []rotunda.NodeID{"a", "b", "c", "d", "e"}
	reversed := slices.Clone(nodes)
	slices.Reverse(reversed)
	Sort("room", nodes)
	Sort("room", reversed)
	if !slices.Equal(nodes, reversed) {
		t.Errorf("the result depends on the input order: %v and %v", nodes, reversed)
	}
	for i := 1; i < len(nodes); i++ {
		if Weight("room", nodes[i-1]) < Weight("room", nodes[i]) {
			t.Errorf("%s comes before %s, which has a higher weight", nodes[i-1], nodes[i])
		}
	}
}

func TestWeightDoesNotAllocate(t *testing.T) {
	if n := testing.AllocsPerRun(10, func() { Weight(rotunda.RoomID("room"), "eu-1") }); n != 0 {
		t.Errorf("Weight allocates %v times", n)
	}
}
