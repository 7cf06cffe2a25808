package desired

import (
	"slices"
	"time"

	"rotunda"
	"rotunda/cascade/plan"
)

// arrivalSlack is how long before the first survey of a partition a speaker's arrival may already have been caused by
// it.
const arrivalSlack = 2 * time.Second

// Side is a node's side of a partition, for one room.
type Side struct {
	plan.Partition
	Fence rotunda.Fence // the room's regions
	Log   bool          // the control log is available
}

// Exits returns the lost members that may serve the room. It is empty unless the node is isolated.
func (s Side) Exits() []rotunda.Member {
	if !s.Isolated {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(s.Lost), func(m rotunda.Member) bool {
		return !s.Fence.Holds(m.Region) || m.Addresses.HTTP == "" || m.State == rotunda.Draining
	})
}

// Strands reports whether the node must send the room's listeners to the other side. They stay while a speaker on this side
// is unmuted, and while all speakers are on this side. attended says that a user on stage has a session at this node, which
// counts in a room without microphones.
func (s Side) Strands(r Room, attended bool) bool {
	if !r.Live || len(s.Exits()) == 0 {
		return false
	}
	here, there := attended, false
	for _, sp := range r.Speakers {
		switch {
		case !s.Reaches(sp.Node):
			there = true
		case !sp.Muted:
			return false
		default:
			here = true
		}
	}
	return there || !here
}

// Unmixed reports whether listeners must receive the speakers' own streams: neither home nor standby is on this side, and the
// log cannot give this side another home.
func (s Side) Unmixed(r Room) bool {
	mixed := s.Reaches(r.Home) || r.Standby != "" && s.Reaches(r.Standby)
	return !mixed && (s.Isolated || !s.Log) && slices.ContainsFunc(r.Speakers, func(sp Speaker) bool { return s.Reaches(sp.Node) })
}

// Invites reports whether a user on stage, who has been at this node since arrived, should be asked to move to the other side.
// A user who arrived after the cut probably could not reach it, so they are asked only if it is known to be running.
func (s Side) Invites(arrived time.Time) bool {
	exits := s.Exits()
	running := slices.ContainsFunc(exits, func(m rotunda.Member) bool { return s.Running(m.ID) })
	return running || len(exits) > 0 && arrived.Before(s.Since.Add(-arrivalSlack))
}

// Refuses reports whether a new microphone session of u must be refused: the node is isolated, and u speaks at a node that is
// known to be running. Otherwise, when all nodes are isolated, they would redirect the speaker to each other indefinitely.
func (s Side) Refuses(r Room, u rotunda.UserID) bool {
	return s.Isolated && slices.ContainsFunc(r.Speakers, func(sp Speaker) bool { return sp.User == u && s.Running(sp.Node) })
}
