package room

import (
	"cmp"
	"fmt"
	"maps"
	"time"

	"rotunda"
)

// showPart holds the show that owns the room. It is zero if a person does. The teams are not part of a room: the node that receives a
// request checks them, and sets Actor.Show and Visitor.Team.
type showPart struct {
	Show     rotunda.UserID
	ShowName string                  // it no longer changes after the end
	team     map[rotunda.UserID]bool `series:"partly"` // the members of the show's team who have used its rights in this room
}

// forShow reports whether the actor is on the team of the room's show, and therefore has the rights of its host.
func (s *State) forShow(a Actor) bool { return s.Show != "" && a.ActsFor(s.Show) }

// ownsSeries reports whether the changes of an event's author count as those of the series' owner.
func (s *State) ownsSeries(by rotunda.UserID) bool { return by == s.Series.Repeat.Host || s.team[by] }

// remainingTeam returns the room's known members of the team, without those who are gone.
func (s *State) remainingTeam(gone func(rotunda.UserID, time.Time) bool) map[rotunda.UserID]bool {
	team := maps.Clone(s.team)
	maps.DeleteFunc(team, func(u rotunda.UserID, _ bool) bool { return gone != nil && gone(u, s.CreatedAt) })
	return team
}

// checkShow refuses a command that affects the show beyond this room, unless it comes from the team.
func (s *State) checkShow(a Actor, cmd Command) error {
	if s.Show == "" || a.System || s.forShow(a) {
		return nil
	}
	switch c := cmd.(type) {
	case Erase, SetRepeat, RecordSeries:
	case Remove:
		if !c.Everywhere {
			return nil
		}
	default:
		return nil
	}
	return fmt.Errorf("%s: only the show's team can do this: %w", cmd.Name(), ErrForbidden)
}

// SeatedBefore reports whether u has been on stage since t or earlier. A member who leaves a show's team at t loses that role.
func (s *State) SeatedBefore(u rotunda.UserID, t time.Time) bool {
	p, on := s.stage[u]
	return on && !t.IsZero() && !p.Since.After(t)
}

// takeOver makes the member of the team who starts or claims a scheduled room its host. A previous host who is not connected leaves the stage.
func (d *draft) takeOver() error {
	was := d.stage[d.Host]
	if !d.forShow(d.actor) || was.User == d.actor.User {
		return nil
	}
	if err := d.takeSeat(rotunda.Host); err != nil {
		return err
	}
	if !was.Here() && d.team[was.User] {
		d.emitAsNode(EventRole{User: was.User, Role: rotunda.Listener})
	}
	return nil
}

// MoveToShow gives a room, with its series and its recording, to a show. The actor must own all three, and the caller checks that they are on
// the show's team. If the show already owns the room, the command only updates its name.
type MoveToShow struct {
	Show     rotunda.UserID
	ShowName string
	Barred   []rotunda.UserID // users to ban from all rooms of the show; the room takes as many as its summary has space for
}

// LeaveShow applies to an open room that a user has left its show's team, or can no longer host. They lose their role and their links.
type LeaveShow struct {
	User rotunda.UserID
	Left time.Time    // a role that the user has got since then stays
	Heir AssignedHost // takes over a scheduled room; if it is zero, the room is cancelled
}

func (MoveToShow) Name() string { return "move_to_show" }
func (LeaveShow) Name() string  { return "leave_show" }

func (MoveToShow) subject(*State, Actor) rotunda.UserID  { return "" }
func (c LeaveShow) subject(*State, Actor) rotunda.UserID { return c.User }

// MayMove reports whether the actor owns everything that outlasts the room.
func (s *State) MayMove(a Actor) bool {
	responsible, _ := s.Responsible()
	recording, _ := s.RecordingOwner()
	return a.ActsFor(cmp.Or(s.Series.Repeat.Host, responsible)) && (s.Phase == Scheduled || s.Recording.Since.IsZero() || a.ActsFor(recording))
}

func (c MoveToShow) decide(d *draft) error {
	switch {
	case !c.Show.IsShow():
		return fmt.Errorf("show: %w: not the ID of a show", ErrInvalid)
	case d.Show == c.Show:
		if d.ShowName != c.ShowName && d.Erased.At.IsZero() {
			d.emitAsNode(EventShow{Show: c.Show, ShowName: c.ShowName})
		}
		return nil
	case !d.Erased.At.IsZero():
		return fmt.Errorf("the room was erased: %w", ErrForbidden)
	case d.Show != "":
		return fmt.Errorf("the room belongs to another show: %w", ErrConflict)
	case !d.MayMove(d.actor):
		return fmt.Errorf("only the owner of a room, its series and its recording can move it: %w", ErrForbidden)
	}
	e, size := EventShow{Show: c.Show, ShowName: c.ShowName}, d.barred("", "")
	for _, u := range c.Barred {
		if grown := size + barsSize(nil) + len(u) + len(c.Show); grown <= barsMax/2 && d.removed.of(u).Bar == "" && !d.Role(u).OnStage() {
			e.Barred, size = append(e.Barred, u), grown
		}
	}
	d.emit(e)
	return nil
}

// Departed returns the users who have a role or links in an open room that they had before they left its show's team. left returns when a
// user did so, or zero.
func (s *State) Departed(left func(rotunda.UserID) time.Time) (users []rotunda.UserID) {
	if s.Show == "" || s.Phase == Ended {
		return nil
	}
	for _, p := range append(s.line(), s.stage[s.Host]) { // the host is last, so that their successor has not left too
		if s.SeatedBefore(p.User, left(p.User)) {
			users = append(users, p.User)
		}
	}
	for u := range s.team {
		if at := left(u); !at.IsZero() && !s.SeatedBefore(u, at) {
			users = append(users, u)
		}
	}
	return users
}

func (c LeaveShow) decide(d *draft) error {
	seated := d.SeatedBefore(c.User, c.Left)
	if d.Show == "" || !seated && !d.team[c.User] || c.Heir.User == c.User {
		return nil
	}
	switch {
	case !seated || c.User != d.Host:
	case d.Phase == Live:
		d.replaceHost()
	case c.Heir.User == "":
		d.emit(EventEnded{Reason: EndedHostRemoved})
	default:
		heir := c.Heir.User
		if d.Banned(heir) {
			d.emit(EventUnbanned{User: heir})
		}
		d.emit(EventRole{User: heir, Name: d.called(heir, c.Heir.Name), SSRC: d.ssrc(heir), Role: rotunda.Host, Former: rotunda.Speaker})
	}
	if seated && d.Phase != Ended {
		d.emit(EventRole{User: c.User, Role: rotunda.Listener})
	}
	d.emit(EventShow{Left: c.User})
	return nil
}

func init() {
	declare[EventShow]("show_changed", public|urgent)
}

// EventShow moves the room to a show, renames that show, or records that a user has left the show's team.
type EventShow struct {
	Show     rotunda.UserID   `json:"show,omitempty"`
	ShowName string           `json:"showName,omitempty"`
	Barred   []rotunda.UserID `json:"barred,omitempty"`
	Left     rotunda.UserID   `json:"left,omitempty"`
}

func (e EventShow) apply(s *State, h Header) {
	if e.Left != "" {
		if delete(s.team, e.Left); s.StandIn.For == e.Left {
			s.StandIn.For = s.Show // no user can reclaim the room, and the stand-in keeps their limits
		}
		return
	}
	moved := s.Show == ""
	if s.Show, s.ShowName = e.Show, e.ShowName; !moved {
		return
	}
	put(&s.team, h.By, true)
	if s.Series.Active() {
		s.Series.Repeat.Host = e.Show
	}
	if s.Phase == Scheduled && s.KeepsAttendance() { // the notice names the reader of the report, so it cannot move later
		s.Attendance.Owner = e.Show
	}
	for _, u := range e.Barred {
		ban := s.removed.of(u)
		s.removed.put(u, Removal{By: h.By, At: h.At, Ban: true, Bar: e.Show, Name: ban.Name, Reason: ban.Reason, Skeletons: skeletonsOf(ban.Name)})
	}
}
