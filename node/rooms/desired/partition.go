package desired

import (
	"slices"
	"time"

	"rotunda"
	"rotunda/cascade/plan"
)

// arrivalSlack allows for the delay in detecting a partition. A speaker who arrived up to this long before it was
// detected may have reconnected because of it.
const arrivalSlack = 2 * time.Second

// Side describes this node's side of a network partition, for one room.
type Side struct {
	plan.Partition
	Residency rotunda.Fence // the regions that the room is restricted to
	Log       bool          // whether the control log is available
}

// Exits returns the members on the other side of the partition that may serve the room. It is empty unless this node is
// isolated.
func (s Side) Exits() []rotunda.Member {
	if !s.Isolated {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(s.Lost), func(m rotunda.Member) bool {
		return !s.Residency.Holds(m.Region) || m.Addresses.HTTP == "" || m.State == rotunda.Draining
	})
}

// Strands reports whether the partition strands the room's listeners, so that the node must send them to the other
// side. Listeners stay if a speaker on this side is unmuted, or if all speakers are on this side. attended is whether a
// user on stage has a session at this node, which keeps the listeners here if the room has no microphones.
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

// Unmixed reports whether listeners must receive the speakers' streams directly. That is the case if a speaker is on
// this side but neither the home nor the standby is, and the log cannot assign this side a new home.
func (s Side) Unmixed(r Room) bool {
	mixed := s.Reaches(r.Home) || r.Standby != "" && s.Reaches(r.Standby)
	return !mixed && (s.Isolated || !s.Log) && slices.ContainsFunc(r.Speakers, func(sp Speaker) bool { return s.Reaches(sp.Node) })
}

// AsksToMove reports whether to ask a user on stage to move to the other side. arrived is when the user connected to this
// node. A user who arrived after the partition began probably could not reach the other side, and is asked only if a
// node there is known to be running.
func (s Side) AsksToMove(arrived time.Time) bool {
	exits := s.Exits()
	running := slices.ContainsFunc(exits, func(m rotunda.Member) bool { return s.Running(m.ID) })
	return running || len(exits) > 0 && arrived.Before(s.Since.Add(-arrivalSlack))
}

// Refuses reports whether to refuse a new microphone session of u, because this node is isolated and u already speaks
// at an unreachable node that is known to be running. Without this rule, isolated nodes would redirect the speaker to
// each other indefinitely.
func (s Side) Refuses(r Room, u rotunda.UserID) bool {
	return s.Isolated && slices.ContainsFunc(r.Speakers, func(sp Speaker) bool { return sp.User == u && s.Running(sp.Node) })
}
