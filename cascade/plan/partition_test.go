package plan_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"rotunda"
	"rotunda/cascade/plan"
)

// surveyed drives one node's Survey in virtual time, in the same way as cascade.Monitor.
type surveyed struct {
	*plan.Survey
	now     time.Time
	members []rotunda.Member
	faults  map[rotunda.NodeID]plan.Probe
	log     bool
	view    plan.Partition
	probes  int
	widest  int // the most probes in one survey
	failed  map[rotunda.NodeID]bool
	stalled bool
}

// survey returns a test driver for node self. The first letter of each node ID is its region.
func survey(self rotunda.NodeID, ids string) *surveyed {
	s := &surveyed{Survey: plan.NewSurvey(self), now: time.Unix(2e9, 0), faults: map[rotunda.NodeID]plan.Probe{}}
	for id := range strings.FieldsSeq(ids) {
		s.members = append(s.members, rotunda.Member{ID: rotunda.NodeID(id), Region: rotunda.Region(id[:1]), State: rotunda.Alive})
	}
	return s
}

// set sets the probe result and the gossip state of the given members. The link to the first one fails.
func (s *surveyed) set(ids string, probe plan.Probe, state rotunda.MemberState) {
	if all := strings.Fields(ids); len(all) > 0 && probe != plan.Reachable {
		s.failed = map[rotunda.NodeID]bool{rotunda.NodeID(all[0]): true}
	}
	for i, m := range s.members {
		if slices.Contains(strings.Fields(ids), string(m.ID)) {
			s.faults[m.ID], s.members[i].State = probe, state
		}
	}
}

func (s *surveyed) run(d time.Duration) plan.Partition {
	for end := s.now.Add(d); s.now.Before(end); s.now = s.now.Add(200 * time.Millisecond) {
		e := plan.Evidence{Members: s.members, Failed: s.failed, Log: s.log}
		if at, needed := s.Next(e); !needed || at.After(s.now) {
			continue
		}
		r := plan.Round{Began: s.now, Ended: s.now, Members: s.members, Probes: map[rotunda.NodeID]plan.Probe{}, Log: s.log, Stalled: s.stalled}
		for _, m := range s.Targets(e) {
			s.probes++
			if r.Probes[m.ID] = cmp.Or(s.faults[m.ID], plan.Reachable); r.Probes[m.ID] != plan.Reachable {
				r.Ended = s.now.Add(2 * time.Second)
			}
		}
		s.now, s.widest = r.Ended, max(s.widest, len(r.Probes))
		if view, valid := s.Record(r); valid {
			s.view, s.failed = view, nil
		}
	}
	return s.view
}

func TestIsolation(t *testing.T) {
	for _, c := range []struct {
		name, self, members, lost string
		probe                     plan.Probe
		state                     rotunda.MemberState
		log, want                 bool
	}{
		{"one node", "a1", "a1", "", plan.Silent, rotunda.Dead, false, false},
		{"cut off", "a1", "a1 b1 c1", "b1 c1", plan.Silent, rotunda.Alive, false, true},
		{"the other side of that cut", "b1", "a1 b1 c1", "a1", plan.Silent, rotunda.Dead, false, false},
		{"a region of two", "a1", "a1 a2 b1 b2 c1", "b1 b2 c1", plan.Silent, rotunda.Dead, false, true},
		{"UDP is blocked", "a1", "a1 b1 c1", "b1 c1", plan.Blocked, rotunda.Alive, true, true},
		{"the other processes are dead", "a1", "a1 b1 c1", "b1 c1", plan.Down, rotunda.Dead, false, false},
		{"the others have left", "a1", "a1 b1 c1", "b1 c1", plan.Silent, rotunda.Left, false, false},
		{"a tie, with the log", "b1", "a1 b1", "a1", plan.Silent, rotunda.Dead, true, false},
		{"a tie, without the log", "a1", "a1 b1", "b1", plan.Silent, rotunda.Dead, false, true},
		{"a tie over TCP, lower id", "a1", "a1 b1", "b1", plan.Blocked, rotunda.Alive, true, false},
		{"a tie over TCP, higher id", "b1", "a1 b1", "a1", plan.Blocked, rotunda.Alive, true, true},
		{"a tie with a frozen process", "b1", "a1 b1", "a1", plan.Blocked, rotunda.Suspect, true, false},
	} {
		s := survey(rotunda.NodeID(c.self), c.members)
		if s.log = c.log; s.run(time.Hour).Isolated || s.probes > 0 {
			t.Errorf("%s: a healthy mesh was probed %d times", c.name, s.probes)
		}
		s.set(c.lost, c.probe, c.state)
		if s.run(2 * time.Second).Isolated {
			t.Errorf("%s: isolated after one survey", c.name)
		}
		for _, d := range []time.Duration{2 * time.Second, 5 * time.Minute} {
			if got := s.run(d).Isolated; got != c.want {
				t.Errorf("%s: isolated = %v after %v more, want %v", c.name, got, d, c.want)
			}
		}
		if got, want := s.view.Defers(s.now), c.want && c.probe == plan.Blocked; got != want || s.view.Recent(s.now) {
			t.Errorf("%s: after five minutes Defers = %v, Recent = %v; want %v, false", c.name, got, s.view.Recent(s.now), want)
		}
		s.set(c.lost, plan.Reachable, rotunda.Alive)
		if p := s.run(6 * time.Second); p.Isolated || len(p.Unreachable) > 0 {
			t.Errorf("%s: after healing: %+v", c.name, p)
		}
	}
}

func TestHostsThatFailOneByOneDoNotIsolate(t *testing.T) {
	s := survey("a1", "a1 b1 c1 d1 e1")
	s.log = true
	for _, id := range []string{"e1", "d1", "c1", "b1"} {
		s.set(id, plan.Silent, rotunda.Dead)
		for range 60 {
			if s.run(time.Second).Isolated {
				t.Fatalf("isolated after %s failed", id)
			}
		}
	}
}

func TestALargeMeshIsSampled(t *testing.T) {
	var ids []string
	for i := range 260 {
		ids = append(ids, fmt.Sprintf("%c%d", 'a'+i/10, i))
	}
	s := survey("a0", strings.Join(ids, " "))
	s.set("b10", plan.Silent, rotunda.Suspect)
	if p := s.run(time.Second); p.Isolated || p.Reaches("b10") || s.probes > 25 {
		t.Errorf("one dead node: %d probes, %+v", s.probes, p)
	}
	s.run(3 * time.Second)
	s.set(strings.Join(ids[11:], " "), plan.Silent, rotunda.Alive)
	if p := s.run(5 * time.Second); !p.Isolated || len(p.Lost) != 250 || !p.Reaches("a9") || s.widest > plan.SurveyMax {
		t.Errorf("the region is cut off: isolated %v, %d lost, %d probes at once", p.Isolated, len(p.Lost), s.widest)
	}
	s.set(strings.Join(ids, " "), plan.Reachable, rotunda.Alive)
	if p := s.run(5 * time.Second); p.Isolated || len(p.Unreachable) > 0 {
		t.Errorf("after healing: isolated %v, %d unreachable", p.Isolated, len(p.Unreachable))
	}
}

func TestForClients(t *testing.T) {
	states := func(s *surveyed, d time.Duration) (all []rotunda.MemberState) {
		for _, m := range s.run(d).ForClients(s.now, s.members) {
			all = append(all, m.State)
		}
		return all
	}
	const alive, suspect = rotunda.Alive, rotunda.Suspect
	s := survey("a1", "a1 b1 c1")
	s.set("b1 c1", plan.Silent, rotunda.Dead)
	if got := states(s, 10*time.Second); !slices.Equal(got, []rotunda.MemberState{suspect, alive, alive}) {
		t.Errorf("isolated: %v, want the lost members first", got)
	}
	if got := states(s, plan.IsolationGrace); !slices.Equal(got, []rotunda.MemberState{alive, suspect, suspect}) {
		t.Errorf("after the grace period: %v, want the lost members last", got)
	}
	s = survey("b1", "a1 b1 c1")
	s.set("a1", plan.Blocked, alive)
	if got := states(s, 10*time.Second); !slices.Equal(got, []rotunda.MemberState{suspect, alive, alive}) {
		t.Errorf("in the majority: %v, want the isolated member last", got)
	}
}

func TestOnlyCoreNodesDecideIsolation(t *testing.T) {
	edges := ""
	for i := range 40 {
		edges += fmt.Sprint(" e", i)
	}
	for _, c := range []struct {
		name, self, lost string
		want             bool
	}{
		{"a core node loses all edges", "a1", edges, false},
		{"a core node loses all edges and one core node", "a1", "b1" + edges, false},
		{"a core node reaches only edges", "a1", "b1 c1", true},
		{"an edge loses all other edges", "e0", strings.TrimPrefix(edges, " e0"), false},
		{"an edge reaches only edges", "e0", "a1 b1 c1", true},
	} {
		s := survey(rotunda.NodeID(c.self), "a1 b1 c1"+edges)
		for i, m := range s.members {
			s.members[i].Edge = m.Region == "e"
		}
		s.set(c.lost, plan.Silent, rotunda.Dead)
		if got := s.run(10 * time.Second).Isolated; got != c.want {
			t.Errorf("%s: Isolated = %t, want %t", c.name, got, c.want)
		}
	}
}
