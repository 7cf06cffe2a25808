package health

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"rotunda"
	"rotunda/cascade/plan"
)

var start = time.Date(2026, 11, 27, 2, 10, 0, 0, time.UTC)

// observer drives a tracker in virtual time.
type observer struct {
	*Tracker
	now   time.Time
	o     Observation
	saved State
	View
}

// newObserver returns the first of the given nodes, which sees all of them alive. An ID that starts with "auto" is ephemeral.
func newObserver(ids ...rotunda.NodeID) *observer {
	o := &observer{Tracker: New(start, ids[0], State{}), now: start, o: Observation{Log: true}}
	o.set(rotunda.Alive, ids...)
	o.run(time.Second)
	return o
}

// set changes the gossip state of nodes. An empty state drops them from gossip.
func (o *observer) set(state rotunda.MemberState, ids ...rotunda.NodeID) {
	o.o.Members = slices.DeleteFunc(o.o.Members, func(m rotunda.Member) bool { return slices.Contains(ids, m.ID) })
	for _, id := range ids {
		if state != "" {
			o.o.Members = append(o.o.Members, rotunda.Member{ID: id, Region: "eu", State: state, Ephemeral: strings.HasPrefix(string(id), "auto")})
		}
	}
}

func (o *observer) run(d time.Duration) {
	for end := o.now.Add(d); o.now.Before(end); {
		o.now = o.now.Add(max(time.Second, d/1000))
		o.View = o.Update(o.now, o.o)
		if s, changed := o.Save(); changed {
			o.saved = s
		}
	}
}

// restart replaces the tracker with one that has only the saved state. Gossip then lists the given nodes.
func (o *observer) restart(t *testing.T, listed ...rotunda.NodeID) {
	o.Tracker, o.o.Members = New(o.now, o.self, viaJSON(t, o.saved)), nil
	o.set(rotunda.Alive, listed...)
	o.run(time.Second)
}

func viaJSON(t *testing.T, s State) (out State) {
	t.Helper()
	b, err := json.Marshal(s)
	if err == nil {
		err = json.Unmarshal(b, &out)
	}
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func (o *observer) sendTo(t *testing.T, to *observer) {
	t.Helper()
	r, ok := o.Report()
	if !ok {
		t.Fatalf("%s has nothing to report", o.self)
	}
	to.Merge(viaJSON(t, r))
	to.run(time.Second)
}

func (o *observer) wantFailed(t *testing.T, when string, want ...rotunda.NodeID) {
	t.Helper()
	var got []rotunda.NodeID
	for _, m := range o.Failed {
		got = append(got, m.ID)
	}
	if !slices.Equal(got, want) {
		t.Errorf("%s: %s lists %v as failed, want %v", when, o.self, got, want)
	}
}

func TestMissingUntilItReturns(t *testing.T) {
	o := newObserver("a", "b", "c", "leaver", "auto", "d", "e")
	o.set(rotunda.Dead, "c", "auto")
	o.set(rotunda.Left, "leaver")
	o.run(10 * time.Minute)
	o.wantFailed(t, "while gossip lists them", "auto", "c")
	since := o.Failed[1].MissingSince
	o.set("", "c", "auto", "leaver")
	o.run(48 * time.Hour)
	o.wantFailed(t, "two days later", "c")
	o.restart(t, "a")
	o.wantFailed(t, "after a restart, before gossip finds the others", "c")
	if len(o.Members) != 5 || o.Isolated || !o.Failed[0].MissingSince.Equal(since) {
		t.Errorf("after a restart: %+v", o.View)
	}
	o.set(rotunda.Alive, "b", "c", "d", "e")
	o.run(time.Minute)
	o.wantFailed(t, "after its return")
}

func TestIsolatedObserverBlamesNobody(t *testing.T) {
	o := newObserver("a", "b", "c", "d", "old")
	o.set(rotunda.Dead, "old")
	o.run(time.Minute)
	o.set(rotunda.Dead, "b", "c", "d")
	check := func(when string) {
		t.Helper()
		if o.wantFailed(t, when, "old"); !o.Isolated || !o.Members[0].Health.Isolated {
			t.Errorf("%s: not isolated", when)
		}
	}
	o.run(10 * time.Minute)
	check("while gossip lists them")
	o.set("", "b", "c", "d", "old")
	o.run(time.Hour)
	check("after gossip has dropped them")
	o.restart(t, "a")
	check("after a restart")

	newcomer := newObserver("n")
	o.sendTo(t, newcomer)
	newcomer.wantFailed(t, "after a report from the isolated node", "old")
}

func TestSurvivorIsNotIsolated(t *testing.T) {
	killed := newObserver("a", "b", "c")
	killed.set(rotunda.Dead, "b", "c")
	killed.o.Log, killed.o.Partition = false, plan.Partition{Unreachable: map[rotunda.NodeID]plan.Probe{"b": plan.Down, "c": plan.Down}}
	killed.run(time.Second)
	killed.o.Partition = plan.Partition{}
	killed.run(time.Hour)
	killed.wantFailed(t, "their hosts refused connections", "b", "c")

	shrunk := newObserver("a", "b", "c", "d", "e")
	for _, id := range []rotunda.NodeID{"c", "d", "e"} {
		shrunk.set(rotunda.Dead, id)
		shrunk.run(time.Minute)
	}
	shrunk.wantFailed(t, "they failed one by one", "c", "d", "e")
	if killed.Isolated || shrunk.Isolated {
		t.Errorf("isolated: %v and %v, want neither", killed.Isolated, shrunk.Isolated)
	}
}

func TestUnreachableMember(t *testing.T) {
	o := newObserver("a", "b", "c")
	o.o.Partition.Unreachable = map[rotunda.NodeID]plan.Probe{"c": plan.Blocked}
	o.run(time.Second)
	if o.wantFailed(t, "UDP is blocked", "c"); Problem(o.Members[2]) != "unreachable" {
		t.Errorf("problem %q", Problem(o.Members[2]))
	}
}

func TestSilenceIsAttributedToTheFault(t *testing.T) {
	v := View{Failed: []rotunda.Member{{ID: "ap-1", Region: "ap", Health: rotunda.Health{Silent: 100}}}}
	got := v.Silence("eu", map[rotunda.NodeID]int{"ap-1": 20, "us-1": 3})
	if want := map[rotunda.Region]int{"ap": 120, "eu": 3}; !maps.Equal(got, want) {
		t.Errorf("silence %v, want %v", got, want)
	}
}

func TestForgetReachesNodesThatWereDown(t *testing.T) {
	a, b := newObserver("a", "b", "c", "d"), newObserver("b", "a", "c", "d")
	for _, o := range []*observer{a, b} {
		o.set(rotunda.Dead, "d")
		o.run(time.Minute)
	}
	for id, want := range map[rotunda.NodeID]error{"a": ErrNotMissing, "b": ErrNotMissing, "x": ErrUnknownNode, "d": nil} {
		if err := a.Forget(a.now, id); !errors.Is(err, want) {
			t.Errorf("forget %s: %v, want %v", id, err, want)
		}
	}
	if a.run(time.Second); len(a.Members) != 3 {
		t.Errorf("a forgotten node is listed while gossip still has it: %v", a.Members)
	}
	a.Report() // lost, because b is down
	a.restart(t, "a", "b", "c")
	b.restart(t, "a", "b", "c")
	b.sendTo(t, a)
	a.wantFailed(t, "after a stale report")
	a.sendTo(t, b)
	b.wantFailed(t, "after the answer")

	a.set(rotunda.Alive, "d")
	a.run(time.Second)
	a.set(rotunda.Dead, "d")
	a.run(time.Second)
	a.wantFailed(t, "it returned and failed again", "d")
}

func TestMissedGoodbyeIsRepaired(t *testing.T) {
	a, b := newObserver("a", "b", "c", "auto", "e", "f"), newObserver("b", "a", "c", "auto", "e", "f")
	a.set(rotunda.Left, "c", "auto")
	a.run(time.Second)
	b.restart(t, "a", "b", "auto", "e", "f") // b was down when c left
	b.set(rotunda.Dead, "auto")              // and the goodbye of auto was lost
	b.run(absentGrace)
	b.wantFailed(t, "before the exchange", "auto", "c")
	b.sendTo(t, a)
	a.sendTo(t, b)
	a.wantFailed(t, "after the exchange")
	b.wantFailed(t, "after the exchange")
}

func TestOldDepartureDoesNotHideANewFailure(t *testing.T) {
	o := newObserver("a", "b", "c")
	o.run(time.Hour)
	o.set(rotunda.Dead, "c")
	o.run(time.Second)
	o.Merge(State{Departures: []Departure{{ID: "c", At: start}}})
	o.run(time.Second)
	o.wantFailed(t, "after an old departure", "c")
}

func TestReportsAreBoundedAndTakeTurns(t *testing.T) {
	var saved State
	long := func(n int) string { return strings.Repeat("x", n) }
	for i := range 5 * reportMax {
		id := rotunda.NodeID(fmt.Sprintf("%s%03d", long(60), i))
		saved.Nodes = append(saved.Nodes, Node{
			ID: id, Region: rotunda.Region(long(63)), Addresses: rotunda.Addresses{HTTP: long(144), Cascade: long(110), Gossip: long(47)},
			Version: long(24), Control: true, Seen: start, MissingSince: start, Confirmed: true,
		})
	}
	from, to := New(start, "a", saved), New(start, "b", State{})
	for _, n := range saved.Nodes[:reportMax] {
		if err := from.Forget(start, n.ID); err != nil {
			t.Fatal(err)
		}
	}
	for range 4 {
		r, _ := from.Report()
		if b, _ := json.Marshal(r); len(b) > 10<<10 { // a flooded message has 12 KiB, including the sender's certificate
			t.Errorf("a report of %d bytes", len(b))
		}
		to.Merge(r)
	}
	if !slices.Equal(to.missing(), from.missing()) {
		t.Errorf("%d of %d missing nodes arrived", len(to.missing()), len(from.missing()))
	}
}

// No saved state or report can add an invalid node or list one twice.
func FuzzState(f *testing.F) {
	f.Add(`{"nodes":[{"id":"b","region":"eu","missing_since":"2026-11-27T02:10:00Z","confirmed":true},{"id":"a"},{"id":"?"}],"departures":[{"id":"c"}]}`)
	f.Fuzz(func(t *testing.T, text string) {
		var s State
		if json.Unmarshal([]byte(text), &s) != nil {
			return
		}
		tracker := New(start, "a", s)
		tracker.Merge(s)
		v := tracker.Update(start, Observation{Members: []rotunda.Member{{ID: "a", Region: "eu", State: rotunda.Alive}}})
		for i, m := range v.Members {
			if m.ID.Valid() != nil || m.Region.Valid() != nil || i > 0 && v.Members[i-1].ID >= m.ID {
				t.Fatalf("members %+v", v.Members)
			}
		}
	})
}

func TestControlNodeThatLeftIsMissingUntilForgotten(t *testing.T) {
	o := newObserver("a", "b", "c")
	o.o.Members[2].State, o.o.Members[2].Control = rotunda.Left, true
	o.run(absentGrace - time.Second)
	o.wantFailed(t, "during a restart")
	o.run(time.Second)
	o.wantFailed(t, "after the grace period", "c")
	o.restart(t, "a", "b")
	o.wantFailed(t, "after gossip has dropped it", "c")
	if got := Problem(o.Failed[0]); !strings.HasPrefix(got, "stopped since ") {
		t.Errorf("its problem is %q, want it stopped", got)
	}
	o.o.Members = append(o.o.Members, rotunda.Member{ID: "c", Region: o.Failed[0].Region, State: rotunda.Alive, Control: true})
	o.run(time.Second)
	o.set(rotunda.Dead, "c")
	o.run(time.Second)
	if got := Problem(o.Failed[0]); !strings.HasPrefix(got, "missing since ") {
		t.Errorf("after a return and a crash, its problem is %q, want it missing", got)
	}
	if err := o.Forget(o.now, "c"); err != nil {
		t.Fatal(err)
	}
	o.run(time.Second)
	o.wantFailed(t, "after it was forgotten")
	if LogRisk([]rotunda.NodeID{"a", "b", "c"}, o.Members) == "" || LogRisk([]rotunda.NodeID{"a", "b"}, o.Members) != "" {
		t.Error("want a risk until the node is removed from the log")
	}
}

func TestTwoVotersAreARisk(t *testing.T) {
	voters := []rotunda.NodeID{"a", "b", "c"}
	for n, want := range []bool{false, false, true, false} {
		if got := SizeRisk(voters[:n]); (got != "") != want {
			t.Errorf("SizeRisk of %d voters = %q", n, got)
		}
	}
}

func TestControlNodeWithoutTheLogIsARisk(t *testing.T) {
	members := newObserver("a", "b", "c").o.Members
	members[2].Health.NoLog = true
	if got, want := LogRisk([]rotunda.NodeID{"a", "b", "c"}, members), "one more failure stops the control log (missing: c)"; got != want {
		t.Errorf("LogRisk = %q, want %q", got, want)
	}
}

// If more nodes are missing than fit in a report, the nodes take turns with one list instead of each sending its own.
func TestFullReportSuppressesTheOthers(t *testing.T) {
	now := time.Unix(2e9, 0)
	var saved State
	for i := range 30 {
		saved.Nodes = append(saved.Nodes, Node{ID: rotunda.NodeID(fmt.Sprintf("n%02d", i)), Region: "eu", MissingSince: now})
	}
	a, b := New(now, "a", saved), New(now, "b", saved)
	first, _ := a.Report()
	if !b.Merge(first) {
		t.Error("a full report is not redundant")
	}
	if next, _ := b.Report(); next.Nodes[0].ID != saved.Nodes[len(first.Nodes)].ID {
		t.Errorf("the next report begins with %s after %d nodes", next.Nodes[0].ID, len(first.Nodes))
	}
}

func TestRestartWithAnEarlierClock(t *testing.T) {
	o := newObserver("a", "b", "c")
	o.now = o.now.Add(-2 * time.Hour)
	o.restart(t, "a", "b")
	o.run(absentGrace + confirmAfter + time.Second)
	if c := o.nodes["c"]; !c.missing() || !c.Confirmed {
		t.Errorf("a node that has not returned is %+v, want it confirmed as missing", c)
	}
}
