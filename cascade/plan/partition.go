package plan

import (
	"cmp"
	"slices"
	"time"

	"rotunda"
)

const (
	// surveySample is how many members a survey probes besides those in trouble. A minority then probes all of them.
	surveySample = 15
	// surveyPause is the least time between two surveys, and surveyEvery the time between two while members are unreachable.
	surveyPause = time.Second
	surveyEvery = 5 * time.Second
	// writeOffAfter is how long a dead member must be unreachable from a majority before it no longer counts as a member.
	writeOffAfter = 30 * time.Second
	// IsolationGrace is how long an isolated node assumes that the members it lost are running, without evidence for it.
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

// Partition is what a node knows about the members that it cannot reach. It is immutable. The zero value reaches all members.
type Partition struct {
	Unreachable map[rotunda.NodeID]Probe
	// Lost are the unreachable members that clients may still reach, sorted by id.
	Lost []rotunda.Member
	// Isolated reports that this node's side is the smaller one.
	Isolated bool
	// Since is when the first survey began that found the minority; zero unless Isolated.
	Since time.Time
	// Confirmed reports that a lost member is known to be running.
	Confirmed bool
	// Majority is when the last survey began that reached a majority.
	Majority time.Time
}

// Reaches reports whether a member is on this node's side, as far as is known.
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

// Defers reports whether the node must leave the placement of rooms to the other side, even if it can write to the log.
func (p Partition) Defers(now time.Time) bool { return p.Recent(now) || p.Isolated && p.Confirmed }

// ForClients returns members with the states by which they are ranked for clients. An isolated node lists the members that it
// lost before its own side, whatever gossip says. Other nodes list unreachable members last.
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

// Survey decides when to probe which members, and whether this node is isolated. It is for one goroutine at a time.
type Survey struct {
	self       rotunda.NodeID
	partition  Partition
	ended      time.Time                    // of the last survey
	minority   time.Time                    // when the first of the consecutive surveys began that found a minority; zero: none
	missed     map[rotunda.NodeID]time.Time // since when a member is unreachable
	writtenOff map[rotunda.NodeID]bool      // died while this node was in the majority
}

// NewSurvey returns the survey of a node that reaches all members.
func NewSurvey(self rotunda.NodeID) *Survey { return &Survey{self: self} }

// Due reports whether a survey should begin. troubled are the members whose link has failed or that gossip doubts.
func (s *Survey) Due(now time.Time, troubled []rotunda.NodeID) bool {
	switch pause := now.Sub(s.ended); {
	case !s.minority.IsZero() && !s.partition.Isolated:
		return true // the second survey decides
	case s.partition.Isolated, slices.ContainsFunc(troubled, s.partition.Reaches):
		return pause >= surveyPause
	default:
		return pause >= surveyEvery && len(s.partition.Unreachable) > 0
	}
}

// Targets returns the members to probe: a sample, and the regions of those in trouble. After a minority it returns all members.
func (s *Survey) Targets(members []rotunda.Member, troubled []rotunda.NodeID) []rotunda.Member {
	others := slices.DeleteFunc(slices.Clone(members), func(m rotunda.Member) bool { return m.ID == s.self || m.State == rotunda.Left })
	if !s.minority.IsZero() || len(others) <= surveySample {
		return others
	}
	regions := map[rotunda.Region]bool{}
	for _, m := range others {
		regions[m.Region] = regions[m.Region] || slices.Contains(troubled, m.ID) || !s.partition.Reaches(m.ID)
	}
	name := rotunda.RoomID(s.self)
	slices.SortFunc(others, func(a, b rotunda.Member) int { return cmp.Compare(weight(name, a.ID), weight(name, b.ID)) })
	rest := slices.DeleteFunc(others[surveySample:], func(m rotunda.Member) bool { return !regions[m.Region] })
	return others[:surveySample+len(rest)]
}

// Round is one finished survey.
type Round struct {
	Began, Ended time.Time
	Members      []rotunda.Member // gossip's view at its end
	Probes       map[rotunda.NodeID]Probe
	Log          bool // the control log is available here
}

// Record takes the results of a survey and returns the new view. A node is isolated after two consecutive surveys that reach
// less than half of the members, and until one reaches more. Members that left, are down or were written off do not count.
func (s *Survey) Record(r Round) Partition {
	p := Partition{Unreachable: map[rotunda.NodeID]Probe{}, Majority: s.partition.Majority}
	missed, writtenOff := map[rotunda.NodeID]time.Time{}, map[rotunda.NodeID]bool{}
	side := []rotunda.NodeID{s.self}
	for _, m := range r.Members {
		probe, probed := r.Probes[m.ID]
		if !probed || m.State == rotunda.Left {
			continue
		}
		if probe == Reachable && m.State.Up() {
			side = append(side, m.ID)
			continue
		}
		if probe == Reachable { // no path leads to it until gossip lists it again
			probe = Blocked
		}
		p.Unreachable[m.ID], missed[m.ID] = probe, cmp.Or(s.missed[m.ID], r.Began)
		old := s.minority.IsZero() && s.partition.Majority.Sub(missed[m.ID]) >= writeOffAfter
		writtenOff[m.ID] = m.State == rotunda.Dead && (s.writtenOff[m.ID] || old)
		if probe != Down && !writtenOff[m.ID] {
			p.Lost = append(p.Lost, m)
			p.Confirmed = p.Confirmed || probe == Blocked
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

// smaller reports whether side loses against the lost members. Of two equal sides the one with the log wins. If TCP still
// passes, both may have the log, and the one with the lowest id wins.
func (p Partition) smaller(side []rotunda.NodeID, log bool) bool {
	switch {
	case len(side) != len(p.Lost):
		return len(side) < len(p.Lost)
	case slices.ContainsFunc(p.Lost, func(m rotunda.Member) bool { return p.Running(m.ID) }):
		return p.Lost[0].ID < slices.Min(side)
	}
	return !log
}
