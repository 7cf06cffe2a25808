package plan

import (
	"cmp"
	"slices"
	"time"

	"rotunda"
	"rotunda/internal/rendezvous"
)

const (
	// surveySample is how many members a survey probes in addition to the suspect ones. If it reaches only a minority,
	// the next survey probes all members.
	surveySample = 15
	// surveyPause is the minimum time between two surveys. surveyEvery is the interval between surveys while members
	// are unreachable.
	surveyPause = time.Second
	surveyEvery = 5 * time.Second
	// writeOffAfter is how long a node in the majority must fail to reach a dead member before it stops counting that
	// member when it computes the majority.
	writeOffAfter = 30 * time.Second
	// IsolationGrace is how long an isolated node assumes, without evidence, that the unreachable members are still
	// running.
	IsolationGrace = time.Minute
)

// Probe is the result of probing one member.
type Probe string

// The results of a probe.
const (
	Reachable Probe = "reachable" // its cascade port answers
	Blocked   Probe = "blocked"   // its process accepts TCP, but its cascade port does not answer
	Silent    Probe = "silent"    // nothing answers: either the host is down or the network is cut
	Down      Probe = "down"      // its host refuses TCP: the process is not running
)

// Partition describes the members that a node cannot reach. It is immutable. The zero value means that all members are
// reachable.
type Partition struct {
	Unreachable map[rotunda.NodeID]Probe
	// Lost are the unreachable members that clients may still reach, sorted by id.
	Lost []rotunda.Member
	// Isolated reports that most core nodes are on the other side of a partition. Edges do not count.
	Isolated bool
	// Since is the start time of the first survey that reached only a minority. It is zero unless Isolated is set.
	Since time.Time
	// Confirmed reports that at least one core node in Lost is known to be running.
	Confirmed bool
	// Majority is the start time of the last survey that reached a majority.
	Majority time.Time
}

// Reaches reports whether a member is on this node's side of the partition, as far as is known.
func (p Partition) Reaches(id rotunda.NodeID) bool { return p.Unreachable[id] == "" }

// Running reports whether a member is unreachable although both TCP and gossip show that it is running.
func (p Partition) Running(id rotunda.NodeID) bool {
	return p.Unreachable[id] == Blocked && slices.ContainsFunc(p.Lost, func(m rotunda.Member) bool { return m.ID == id && answers(m) })
}

func answers(m rotunda.Member) bool { return m.State.Up() && m.State != rotunda.Suspect }

// Recent reports whether the node has been isolated for less than IsolationGrace.
func (p Partition) Recent(now time.Time) bool {
	return p.Isolated && now.Sub(p.Since) < IsolationGrace
}

// Defers reports whether this node is isolated and must let the other side of the partition assign homes to rooms, even
// if this node can write to the log. That is the case during IsolationGrace, and afterwards if a member on the other
// side is known to be running.
func (p Partition) Defers(now time.Time) bool { return p.Recent(now) || p.Isolated && p.Confirmed }

// ForClients returns members with their states adjusted for ranking the nodes that are offered to clients. On an
// isolated node, the members in Lost rank before the node's own side, regardless of their gossip state. On other nodes,
// unreachable members rank last.
func (p Partition) ForClients(now time.Time, members []rotunda.Member) []rotunda.Member {
	if len(p.Unreachable) == 0 {
		return members
	}
	members = slices.Clone(members)
	for i := range members {
		m := &members[i]
		lost := p.Isolated && slices.ContainsFunc(p.Lost, func(l rotunda.Member) bool { return l.ID == m.ID })
		switch {
		case m.State == rotunda.Left || m.State == rotunda.Draining:
		case lost && p.Defers(now):
			m.State = rotunda.Alive
		case lost, m.State == rotunda.Alive && (p.Defers(now) || !p.Reaches(m.ID)):
			m.State = rotunda.Suspect
		}
	}
	return members
}

// Survey decides when to probe which members, and whether this node is isolated. Each round of probes is called a
// survey. A Survey is not safe for concurrent use.
type Survey struct {
	self       rotunda.NodeID
	partition  Partition
	ended      time.Time                    // end time of the last survey
	minority   time.Time                    // start of the current run of surveys that reached only a minority; zero: none
	missed     map[rotunda.NodeID]time.Time // when each member became unreachable
	writtenOff map[rotunda.NodeID]bool      // members that died while this node was in the majority
}

// NewSurvey returns a Survey that initially considers all members reachable.
func NewSurvey(self rotunda.NodeID) *Survey { return &Survey{self: self} }

// Due reports whether a survey should begin. suspects are the members whose link has failed or that gossip suspects.
func (s *Survey) Due(now time.Time, suspects []rotunda.NodeID) bool {
	switch pause := now.Sub(s.ended); {
	case !s.minority.IsZero() && !s.partition.Isolated:
		return true // probe again at once, to confirm that this node is in the minority
	case s.partition.Isolated, slices.ContainsFunc(suspects, s.partition.Reaches):
		return pause >= surveyPause
	default:
		return pause >= surveyEvery && len(s.partition.Unreachable) > 0
	}
}

// Targets returns the members to probe: a sample that prefers core nodes, plus the members in the suspects' regions. If the last
// survey reached only a minority, it returns all members.
func (s *Survey) Targets(members []rotunda.Member, suspects []rotunda.NodeID) []rotunda.Member {
	others := slices.DeleteFunc(slices.Clone(members), func(m rotunda.Member) bool { return m.ID == s.self || m.State == rotunda.Left })
	if !s.minority.IsZero() || len(others) <= surveySample {
		return others
	}
	regions := map[rotunda.Region]bool{}
	for _, m := range others {
		regions[m.Region] = regions[m.Region] || slices.Contains(suspects, m.ID) || !s.partition.Reaches(m.ID)
	}
	slices.SortFunc(others, func(a, b rotunda.Member) int {
		if a.Edge != b.Edge {
			if a.Edge {
				return 1
			}
			return -1
		}
		return cmp.Compare(rendezvous.Weight(s.self, a.ID), rendezvous.Weight(s.self, b.ID))
	})
	rest := slices.DeleteFunc(others[surveySample:], func(m rotunda.Member) bool { return !regions[m.Region] })
	return others[:surveySample+len(rest)]
}

// Round holds the results of one finished survey.
type Round struct {
	Began, Ended time.Time
	Members      []rotunda.Member // the gossip member list at the end of the survey
	Probes       map[rotunda.NodeID]Probe
	Log          bool // the control log is available on this node
}

// Record takes the results of a survey and returns the new Partition. A node becomes isolated after two consecutive
// surveys that reach less than half of the core nodes, and stays isolated until a survey reaches more. Members that left,
// are down or have been dead for writeOffAfter are not counted.
func (s *Survey) Record(r Round) Partition {
	p := Partition{Unreachable: map[rotunda.NodeID]Probe{}, Majority: s.partition.Majority}
	missed, writtenOff := map[rotunda.NodeID]time.Time{}, map[rotunda.NodeID]bool{}
	var side []rotunda.NodeID // the core nodes that this node reaches, including itself
	if !slices.ContainsFunc(r.Members, func(m rotunda.Member) bool { return m.ID == s.self && m.Edge }) {
		side = append(side, s.self)
	}
	for _, m := range r.Members {
		probe, probed := r.Probes[m.ID]
		if !probed || m.State == rotunda.Left {
			continue
		}
		if probe == Reachable && m.State.Up() {
			if !m.Edge {
				side = append(side, m.ID)
			}
			continue
		}
		if probe == Reachable { // gossip does not list the member as up, so no stream can be routed through it
			probe = Blocked
		}
		p.Unreachable[m.ID], missed[m.ID] = probe, cmp.Or(s.missed[m.ID], r.Began)
		old := s.minority.IsZero() && s.partition.Majority.Sub(missed[m.ID]) >= writeOffAfter
		writtenOff[m.ID] = m.State == rotunda.Dead && (s.writtenOff[m.ID] || old)
		if probe != Down && !writtenOff[m.ID] {
			p.Lost = append(p.Lost, m)
			p.Confirmed = p.Confirmed || probe == Blocked && !m.Edge
		}
	}
	slices.SortFunc(p.Lost, func(a, b rotunda.Member) int { return cmp.Compare(a.ID, b.ID) })
	switch {
	case !p.smaller(side, r.Log):
		s.minority, p.Majority = time.Time{}, r.Began
	case s.minority.IsZero():
		s.minority = r.Began
	default:
		p.Isolated, p.Since = true, s.minority
	}
	s.partition, s.ended, s.missed, s.writtenOff = p, r.Ended, missed, writtenOff
	return p
}

// smaller reports whether this node's side of the partition is the minority, compared with the core nodes in p.Lost. If
// both sides are the same size, the side with the control log wins. If TCP still works, both sides may have the log,
// and the side with the lowest node ID wins.
func (p Partition) smaller(side []rotunda.NodeID, log bool) bool {
	switch lost := rotunda.Cores(p.Lost); {
	case len(side) != len(lost) || len(lost) == 0:
		return len(side) < len(lost)
	case slices.ContainsFunc(lost, func(m rotunda.Member) bool { return p.Running(m.ID) }):
		return lost[0].ID < slices.Min(side)
	}
	return !log
}
