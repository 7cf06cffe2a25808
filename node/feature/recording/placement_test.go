package recording

import (
	"fmt"
	"testing"
	"time"

	"rotunda"
)

// A node that holds a recording is not replaced while it is down for an upgrade. If it stays down, all nodes choose the
// same replacement.
func TestReplacementHolder(t *testing.T) {
	members := []rotunda.Member{{ID: "a", State: rotunda.Alive}, {ID: "c", State: rotunda.Alive}, {ID: "d", State: rotunda.Draining}, {ID: "e", State: rotunda.Alive}}
	began := time.Unix(1_700_000_000, 0)
	first, second := downSince{}, downSince{}
	holders := []rotunda.NodeID{"a", "b"}
	for _, c := range []struct {
		after time.Duration
		wants bool
	}{{0, false}, {replaceHolderAfter - time.Second, false}, {replaceHolderAfter, true}, {replaceHolderAfter + time.Minute, true}} {
		got, same := first.replacement(began.Add(c.after), "room", holders, members), second.replacement(began.Add(c.after), "room", holders, members)
		if got != same || (got == "c" || got == "e") != c.wants || !c.wants && got != "" {
			t.Errorf("after %v: two nodes chose %q and %q, want the same choice (replacement expected: %t)", c.after, got, same, c.wants)
		}
	}
	if got := first.replacement(began.Add(time.Hour), "room", []rotunda.NodeID{"a", "b", "c"}, members); got != "" {
		t.Errorf("two copies exist, but %q was chosen for another", got)
	}
	first.replacement(began.Add(time.Hour), "room", holders, append(members, rotunda.Member{ID: "b", State: rotunda.Alive})) // b is up again
	if got := first.replacement(began.Add(2*time.Hour), "room", holders, members); got != "" {
		t.Errorf("the holder has only just gone down again, but %q was chosen", got)
	}
	if got := (downSince{"b": began}).replacement(began.Add(time.Hour), "room", holders, members[:1]); got != "" {
		t.Errorf("no other node exists, but %q was chosen", got)
	}
}

func TestReplicasAreSpreadEvenly(t *testing.T) {
	const nodes, rooms = 12, 12_000
	var members []rotunda.Member
	for i := range nodes {
		members = append(members, rotunda.Member{ID: rotunda.NodeID(fmt.Sprint("node-", i+1)), State: rotunda.Alive})
	}
	chosen := map[rotunda.NodeID]int{}
	for i := range rooms {
		id := rotunda.RoomID(fmt.Sprint("room-", i))
		chosen[replicaCandidates(id, nil, members)[0]]++
	}
	for _, m := range members {
		if got, want := chosen[m.ID], rooms/nodes; got < want*85/100 || got > want*115/100 {
			t.Errorf("%s was chosen for %d rooms, want %d ± 15%%", m.ID, got, want)
		}
	}
}
