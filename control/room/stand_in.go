package room

import (
	"cmp"
	"fmt"
	"slices"

	"rotunda"
)

// StandIn describes a host who got the role because the room's owner was away or was removed. It is zero if the host
// owns the room. A stand-in moderates and may end the room, but whatever outlasts the room needs their earlier role.
type StandIn struct {
	For  rotunda.UserID `json:"for" doc:"The room's owner: the last user who was deliberately made its host." example:"ada"`
	Role rotunda.Role   `json:"role" enum:"speaker,cohost" doc:"The host's earlier role, to which they return." example:"speaker"`
}

// AppointedHost returns the last user who was deliberately made the host.
func (s *State) AppointedHost() rotunda.UserID { return cmp.Or(s.StandIn.For, s.Host) }

// standsIn reports whether u is the host in place of the owner.
func (s *State) standsIn(u rotunda.UserID) bool { return s.StandIn.For != "" && u == s.Host }

// awaitsOwner reports whether u owns the room beside a stand-in, and has not been removed by an operator or the back end.
func (s *State) awaitsOwner(u rotunda.UserID) bool {
	r, removed := s.Removed(u)
	return u != "" && u != s.Show && u == s.StandIn.For && (!removed || r.By != "" && !r.Ban || s.Role(u).OnStage())
}

// Temporary reports whether u moderates only as a stand-in, so that their bans, polls and questions end with the room.
func (s *State) Temporary(u rotunda.UserID) bool {
	return s.standsIn(u) && s.StandIn.Role != rotunda.Cohost && !s.team[u]
}

// CheckCaptioner returns an error if u has the right to post captions only as a stand-in, and the lines would enter a transcript.
func (s *State) CheckCaptioner(u rotunda.UserID) error {
	if s.Temporary(u) && !s.Recording.Since.IsZero() {
		return fmt.Errorf("a stand-in for the host cannot caption a recorded room: %w", ErrForbidden)
	}
	return nil
}

// trackStandIn updates StandIn before u becomes the host. owns is set if that also makes u the owner.
func (s *State) trackStandIn(u rotunda.UserID, owns bool) {
	switch {
	case owns || u == s.AppointedHost():
		s.StandIn = StandIn{}
	case s.Role(u) == rotunda.Cohost:
		s.StandIn = StandIn{s.AppointedHost(), rotunda.Cohost}
	default:
		s.StandIn = StandIn{s.AppointedHost(), rotunda.Speaker}
	}
}

// reclaims reports whether a owns the room and uses a right that stays with the owner while a stand-in is the host.
func (s *State) reclaims(a Actor, cmd Command) bool {
	if a.System || a.User != s.StandIn.For || a.Role != rotunda.NoRole && a.Role != rotunda.Host {
		return false
	}
	c, sets := cmd.(SetRole)
	_, erases := cmd.(Erase)
	return erases || sets && c.Role == rotunda.Host && s.awaitsOwner(a.User)
}

// checkStandIn refuses a user's command that would harm an owner who is not the host, or that a stand-in may not give.
func (s *State) checkStandIn(a Actor, cmd Command) error {
	switch {
	case a.System || s.StandIn.For == "" || a.User == s.StandIn.For || s.forShow(a):
	case s.demotes(cmd) == s.StandIn.For:
		return fmt.Errorf("%s: the user owns this room: %w", cmd.Name(), ErrForbidden)
	case a.User == s.Host && s.lastingRole(cmd).Rank() > s.StandIn.Role.Rank():
		return fmt.Errorf("%s: a stand-in for the host cannot make a change that outlasts the room: %w", cmd.Name(), ErrForbidden)
	}
	return nil
}

// demotes returns the user who can lose their role or their right to speak by cmd, or "".
func (s *State) demotes(cmd Command) rotunda.UserID {
	switch c := cmd.(type) {
	case Remove:
		return c.User
	case Warn:
		return c.User
	case Mute:
		if c.Hold {
			return c.User
		}
	case AssignInterpreter:
		return c.User
	case SetRole:
		if c.Role.Rank() < s.Role(c.User).Rank() {
			return c.User
		}
	}
	return ""
}

// lastingRole returns the role that a stand-in must have had to give cmd. It is NoRole if the effect ends with the room.
func (s *State) lastingRole(cmd Command) rotunda.Role {
	owner, cohost := s.Role(s.demotes(cmd)) == rotunda.Cohost, false // a series keeps its co-hosts
	switch c := cmd.(type) {
	case Erase, Record, SetRepeat, RecordSeries:
		owner = true
	case SetRole:
		owner = owner || c.Role == rotunda.Cohost
	case Remove:
		owner = owner || c.Everywhere
	case Mute:
		owner = false // silence ends with the room
	case SetAdmission:
		cohost = true
	case RemovePoll:
		cohost = !slices.Contains(s.Polls.Temporary, c.ID)
	case Edit:
		cohost = c.rewrites(s.Details) || s.Details.Policy.With(c.Policy).Ceiling == CeilingOff && s.Details.Policy.Ceiling != CeilingOff
	case Exempt: // the replay keeps the loudness
		cohost = c.On
	case Unban:
		cohost = s.removed.of(c.User).By != s.Host
	case ProposePin, ApprovePin: // pins become chapters
		cohost = !s.Recording.Since.IsZero()
	case SetCaptionKey:
		cohost = c.Key != "" && s.CheckCaptioner(s.Host) != nil
	case Unpin:
		cohost = s.pins[c.Pin].User == s.StandIn.For
	case Unlock: // an earlier lock keeps the recording private
		cohost = s.Locked() && !s.Recording.Since.IsZero() && s.LockedAt.Before(s.HostSince)
	case Invite, OpenLink, AssignInterpreter: // a private room's speakers can play its recording
		cohost = s.ID.Private()
	case RemoveQuestion:
		cohost = s.Phase == Ended
	}
	switch {
	case owner:
		return rotunda.Host
	case cohost:
		return rotunda.Cohost
	}
	return rotunda.NoRole
}

// rewrites reports whether the edit changes what lists and the replay show of a room.
func (c Edit) rewrites(d Details) bool {
	differs := func(next *string, was string) bool { return next != nil && *next != was }
	return differs(c.Title, d.Title) || differs(c.Description, d.Description) || differs(c.Rules, d.Rules) || differs(c.Language, d.Language) ||
		c.TitleScope != "" || c.Tags != nil && !slices.Equal(*c.Tags, d.Tags)
}

// returnToOwner makes the owner the host just before the room ends, so that the ended room is listed under their name.
func (d *draft) returnToOwner() {
	if owner := d.StandIn.For; d.Role(owner).OnStage() {
		d.emitAsNode(EventSucceeded{User: owner, Role: rotunda.Host, Former: d.demoted(owner), Reason: SuccessionEnded})
	} else if d.awaitsOwner(owner) && d.place() == nil {
		d.emitAsNode(EventRole{User: owner, Name: d.called(owner, ""), SSRC: d.ssrc(owner), Role: rotunda.Host, Former: d.demoted(owner)})
	}
}

// removeTemporaryPolls deletes the polls that a temporary host opened, just before the room ends.
func (d *draft) removeTemporaryPolls() {
	for _, id := range d.Polls.Temporary {
		d.emitAsNode(EventPollRemoved{PollTotals: PollTotals{ID: id}})
	}
}
