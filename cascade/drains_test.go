package cascade

import (
	"testing"

	"rotunda"
)

// The function drains detects a member that has begun to drain, even if gossip suspected that member just before. The
// mesh relies on this to reroute streams away from the member.
func TestDrains(t *testing.T) {
	is := func(state rotunda.MemberState) []rotunda.Member { return []rotunda.Member{{ID: "n1", State: state}} }
	for _, before := range []rotunda.MemberState{rotunda.Alive, rotunda.Suspect} {
		if !drains(is(before), is(rotunda.Draining)) {
			t.Errorf("drains(%v, draining) = false, want true", before)
		}
	}
	if drains(is(rotunda.Draining), is(rotunda.Draining)) || drains(is(rotunda.Alive), is(rotunda.Suspect)) || drains(nil, is(rotunda.Draining)) {
		t.Error("drains = true although no known member began to drain")
	}
}
