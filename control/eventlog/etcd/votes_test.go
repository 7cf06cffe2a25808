package etcd

import (
	"errors"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
)

func TestSuccessorOf(t *testing.T) {
	// The first member is removed. An upper-case member responds, X is the leader, and l is a learner.
	for members, want := range map[string]string{
		"A": "only", "AL": "only", "XB": "B", "ABX": "X", "aBC": "B", "lB": "B", "aBCDe": "B", "ABCDe": "B",
		"aB": "a): start those", "Ab": "b): start those", "ABc": "c): start or remove", "aBCd": "d, a): start those", "ABCde": "d, e): start or remove",
	} {
		var all []MemberStatus
		for name := range strings.SplitSeq(members, "") {
			all = append(all, MemberStatus{Name: name, Learner: strings.EqualFold(name, "l"), Answers: name < "a", Leader: name == "X"})
		}
		if got, err := successorOf(all[0], all); got.Name != want && (len(want) == 1 || !strings.Contains(errorText(err), want)) {
			t.Errorf("%s: got %q and %v, want %q", members, got.Name, err, want)
		}
	}
}

// Three members shrink to one, and a former member joins again. The removed members stay clients.
func TestReleaseVote(t *testing.T) {
	t.Parallel() // the test mostly waits
	ctx, c := t.Context(), newCluster(t, 3)
	var leaving [3]atomic.Bool
	for i := range c.configs {
		c.configs[i].MayJoin = func([]string) bool { return !leaving[i].Load() }
	}
	logs := c.open(t)
	release := func(at, i, remaining int) {
		t.Helper()
		leaving[i].Store(true)
		for range 2 {
			noError(t, logs[at].ReleaseVote(ctx, c.configs[i].Name))
		}
		waitForVoters(t, logs[at], remaining)
	}
	waitForVoters(t, logs[0], 3)
	first := max(0, slices.IndexFunc(logs, (*Log).Leads))
	dead, last := (first+1)%3, (first+2)%3
	write := watchAll(t, logs[first])
	write(logs[dead])
	noError(t, logs[dead].Close())
	if err := logs[last].ReleaseVote(ctx, c.configs[first].Name); !errors.Is(err, ErrNoQuorum) || !strings.Contains(err.Error(), c.configs[dead].Name) {
		t.Fatalf("removing one of two live members: %v, want ErrNoQuorum with the dead one's name", err)
	}
	release(last, dead, 2)
	release(first, first, 1)
	write(logs[first])
	if err := logs[first].ReleaseVote(ctx, c.configs[last].Name); !errors.Is(err, ErrLastVoter) {
		t.Fatalf("removing the last member: %v, want ErrLastVoter", err)
	}
	if logs[dead] = open(t, c.configs[dead]); logs[dead].server() != nil {
		t.Error("a leaving node has joined at its start")
	}
	write(logs[dead])
	if os.Getenv("ROTUNDA_THOROUGH") == "" {
		return
	}
	noError(t, logs[last].Close())
	logs[last] = open(t, c.configs[last])
	// This learner never starts, and must not block the next one.
	noError(t, logs[last].AddMember(ctx, "https://"+ports(t, 1)[0]))
	leaving[first].Store(false)
	waitForVoters(t, logs[last], 2)
	release(dead, last, 1)
	write(logs[last])
}
