package node

import (
	"testing"
	"time"

	"rotunda"
)

// A node that holds a recording is not replaced while it is down for an upgrade. If it stays down, all nodes choose the
// same replacement.
func TestReplacementHolder(t *testing.T) {
	members := []rotunda.Member{{ID: "a", State: rotunda.Alive}, {ID: "c", State: rotunda.Alive}, {ID: "d", State: rotunda.Draining}, {ID: "e", State: rotunda.Alive}}
	began := time.Unix(1_700_000_000, 0)
	here, there := downSince{}, downSince{}
	holders := []rotunda.NodeID{"a", "b"}
	for _, c := range []struct {
		after time.Duration
		wants bool
	}{{0, false}, {replaceHolderAfter - time.Second, false}, {replaceHolderAfter, true}, {replaceHolderAfter + time.Minute, true}} {
		got, same := here.replacement(began.Add(c.after), "room", holders, members), there.replacement(began.Add(c.after), "room", holders, members)
		if got != same || (got == "c" || got == "e") != c.wants || !c.wants && got != "" {
			t.Errorf("after %v: %q and %q", c.after, got, same)
		}
	}
	if got := here.replacement(began.Add(time.Hour), "room", []rotunda.NodeID{"a", "b", "c"}, members); got != "" {
		t.Errorf("two copies exist, but %q was chosen for another", got)
	}
	here.replacement(began.Add(time.Hour), "room", holders, append(members, rotunda.Member{ID: "b", State: rotunda.Alive})) // b is up again
	if got := here.replacement(began.Add(2*time.Hour), "room", holders, members); got != "" {
		t.Errorf("the holder has only just gone down again, but %q was chosen", got)
	}
	if got := (downSince{"b": began}).replacement(began.Add(time.Hour), "room", holders, members[:1]); got != "" {
		t.Errorf("no other node exists, but %q was chosen", got)
	}
}
