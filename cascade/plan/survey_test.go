package plan_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"rotunda"
	"rotunda/cascade/plan"
)

// wide returns a driver for the first of n nodes in 20 regions, and their IDs. Every node whose index is a multiple of coreEvery is a core node.
func wide(n, coreEvery int) (s *surveyed, ids []string) {
	for i := range n {
		ids = append(ids, fmt.Sprintf("%c%d", 'a'+i*20/n, i))
	}
	s = survey("a0", strings.Join(ids, " "))
	for i := range s.members {
		s.members[i].Edge = i%coreEvery != 0
	}
	s.log = true
	return s, ids
}

func TestSurveysAreBoundedAndEnd(t *testing.T) {
	for seed, n := range []int{3, 16, 17, 30, 300, 2000} {
		r := rand.New(rand.NewPCG(uint64(seed), 1))
		s, ids := wide(n, 1+r.IntN(min(n/3, 10)))
		dead := strings.Join(ids[n-1-n/20:], " ")
		s.set(dead, plan.Silent, rotunda.Dead)
		p, probes := s.run(90*time.Second), s.probes
		if p.Isolated || p.Reaches(rotunda.NodeID(ids[n-1])) || s.widest > plan.SurveyMax || n > 16 && probes > 2*plan.SurveyMax {
			t.Errorf("%d nodes, a region is dead: isolated %t, %d probes, %d at once", n, p.Isolated, probes, s.widest)
		}
		if s.run(time.Minute); s.probes > probes {
			t.Errorf("%d nodes: %d more probes after 90 s", n, s.probes-probes)
		}
		s.set(dead, plan.Reachable, rotunda.Alive)
		if p := s.run(time.Second); len(p.Unreachable) > 0 {
			t.Errorf("%d nodes: %d are unreachable after their return", n, len(p.Unreachable))
		}
	}
}

func TestGossipAboutEdgesCausesNoSurvey(t *testing.T) {
	s, ids := wide(300, 10)
	s.set(strings.Join(ids[101:110], " "), plan.Silent, rotunda.Dead)
	s.failed = nil
	if s.run(time.Minute); s.probes > 0 {
		t.Errorf("%d probes, want none", s.probes)
	}
	s.set(strings.Join(ids[1:], " "), plan.Silent, rotunda.Suspect)
	s.failed, s.log = nil, false
	if p := s.run(4 * time.Second); !p.Isolated || len(p.Lost) != 299 {
		t.Errorf("cut off: isolated %t, %d lost", p.Isolated, len(p.Lost))
	}
}

func TestStalledNodeBacksOffAndAccusesNone(t *testing.T) {
	s := survey("a1", "a1 b1 c1")
	s.set("b1 c1", plan.Silent, rotunda.Alive)
	s.stalled = true
	if p := s.run(time.Minute); p.Isolated || len(p.Unreachable) > 0 || s.probes > 14 {
		t.Errorf("while stalled: %d probes, %+v", s.probes, p)
	}
	s.stalled = false
	if !s.run(21 * time.Second).Isolated {
		t.Error("the partition is not detected after the stall")
	}
}

// The suspects that a node probes must not tip the vote, or both sides of a partition could be isolated.
func TestExactlyOneSideOfALargeMeshIsIsolated(t *testing.T) {
	for seed := range uint64(20) {
		r := rand.New(rand.NewPCG(seed, 2))
		_, ids := wide(60, 1)
		r.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
		cut := 20 + r.IntN(20)
		var isolated [2]bool
		for side, others := range [][]string{ids[cut:], ids[:cut]} {
			s := survey(rotunda.NodeID(ids[side*cut]), strings.Join(ids, " "))
			s.set(strings.Join(others, " "), plan.Silent, rotunda.Suspect)
			isolated[side] = s.run(20 * time.Second).Isolated
		}
		if isolated[0] == isolated[1] {
			t.Errorf("seed %d, %d against %d nodes: isolated = %v", seed, cut, len(ids)-cut, isolated)
		}
	}
}

// An edge that took the room's home for unreachable would send its listeners away.
func TestLosingTheCoreNodesAccusesNoEdge(t *testing.T) {
	s, ids := wide(300, 60)
	s.Survey, s.log = plan.NewSurvey(rotunda.NodeID(ids[1])), false
	s.set(strings.Join([]string{ids[0], ids[60], ids[120], ids[180], ids[240]}, " "), plan.Blocked, rotunda.Alive)
	if p := s.run(10 * time.Second); !p.Isolated || len(p.Unreachable) != 5 {
		t.Errorf("isolated %t with %d unreachable members, want true with 5", p.Isolated, len(p.Unreachable))
	}
}
