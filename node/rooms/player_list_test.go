package rooms

import (
	"slices"
	"testing"
)

func TestLeavingDoesNotCopyTheAudience(t *testing.T) {
	var l playerList
	all := make([]*player, 10_000)
	for i := range all {
		all[i] = new(player)
		l.add(all[i])
	}
	before, left := l.load(), 0
	if allocs := testing.AllocsPerRun(999, func() { l.remove(all[left]); left++ }); allocs != 0 {
		t.Errorf("leaving allocates %v times, want 0", allocs)
	}
	if !slices.Equal(*before, all) {
		t.Error("an earlier snapshot has changed")
	}
	after := l.load()
	if !slices.Equal(*after, all[1000:]) {
		t.Errorf("%d players remain, want the last 9000 in order", len(*after))
	}
	if l.remove(all[0]) || l.load() != after {
		t.Error("removing an absent player changes the list")
	}
}
