package node

import (
	"testing"
	"time"

	"rotunda"
)

// A holder that is down for an upgrade is not replaced. One that stays down is, and all nodes choose the same
// replacement.
func TestASecondCopy(t *testing.T) {
	members := []rotunda.Member{{ID: "a", State: rotunda.Alive}, {ID: "c", State: rotunda.Alive}, {ID: "d", State: rotunda.Draining}, {ID: "e", State: rotunda.Alive}}
	began := time.Unix(1_700_000_000, 0)
	here, there := absences{}, absences{}
	holders := []rotunda.NodeID{"a", "b"}
	for _, c := range []struct {
		after time.Duration
		wants bool
	}{{0, false}, {lostAfter - time.Second, false}, {lostAfter, true}, {lostAfter + time.Minute, true}} {
		got, same := here.second(began.Add(c.after), "room", holders, members), there.second(began.Add(c.after), "room", holders, members)
		if got != same || (got == "c" || got == "e") != c.wants || !c.wants && got != "" {
			t.Errorf("after %v: %q and %q", c.after, got, same)
		}
	}
	if got := here.second(began.Add(time.Hour), "room", []rotunda.NodeID{"a", "b", "c"}, members); got != "" {
		t.Errorf("two copies exist, but %q was chosen for another", got)
	}
	here.second(began.Add(time.Hour), "room", holders, append(members, rotunda.Member{ID: "b", State: rotunda.Alive})) // it is back
	if got := here.second(began.Add(2*time.Hour), "room", holders, members); got != "" {
		t.Errorf("the holder has only just gone down again, but %q was chosen", got)
	}
	if got := (absences{"b": began}).second(began.Add(time.Hour), "room", holders, members[:1]); got != "" {
		t.Errorf("no other node exists, but %q was chosen", got)
	}
}
