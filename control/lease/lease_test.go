package lease

import (
	"testing"
	"time"

	"rotunda"
)

func TestObservedLease(t *testing.T) {
	gone := func(n rotunda.NodeID) bool { return n == "removed" }
	var l Lease
	for _, step := range []struct {
		name    string
		second  int64
		holder  rotunda.NodeID
		version int64
		free    bool
	}{
		{"no row", 0, "", 0, true},
		{"the first read starts the timeout", 100, "a", 7, false},
		{"before the timeout", 129, "a", 7, false},
		{"at the timeout", 130, "a", 7, true},
		{"a late renewal", 131, "a", 8, false},
		{"a restored log has a lower version", 200, "a", 2, false},
		{"the holder is gone", 201, "removed", 3, true},
		{"another holder", 202, "b", 4, false},
		{"the row is deleted", 203, "", 0, true},
	} {
		now := time.Unix(step.second, 0)
		l = l.Observe(now, step.holder, step.version)
		if l.Free(now, 30*time.Second, gone) != step.free {
			t.Errorf("%s: Free = %v, want %v", step.name, !step.free, step.free)
		}
	}
}
