package people

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"rotunda"
)

// A show is a profile with a team. The teams are part of the stream's state, so every node checks them without a read of the log.
//
// Invariant: a show that has members has an owner, and that owner is banned only if all members are.

// TeamRole is a user's role in a show. The zero value means that the user is not on its team.
type TeamRole string

// The roles in a show.
const (
	TeamHost  TeamRole = "host"  // runs and publishes the show's rooms
	TeamOwner TeamRole = "owner" // also manages the show's profile and team
)

// formerMax is how many former members a team keeps. The latest are kept.
const formerMax = 500

// Member is a current or former member of a team.
type Member struct {
	Role    TeamRole  `json:"role,omitempty"` // empty for a former member
	Name    string    `json:"name,omitempty"` // when the user joined, for users without a profile; a former member has none
	Since   time.Time `json:"since"`          // when the user joined the team, or left it
	Changed time.Time `json:"changed"`        // orders the versions of this entry after a restore
}

// Left returns when a former member left the team. It is zero for any other user.
func (m Member) Left() time.Time {
	if m.Role != "" {
		return time.Time{}
	}
	return m.Since
}

// Invitation is the link with which users join a team.
type Invitation struct {
	Hash    string    `json:"hash,omitempty"` // of the link's key; empty if there is no link
	Expires time.Time `json:"expires,omitzero"`
	Changed time.Time `json:"changed"`
}

// Team is the team of a show.
type Team struct {
	Members    map[rotunda.UserID]Member `json:"members"`
	Invitation Invitation                `json:"invitation,omitzero"`
}

// Move records that a user's feed and calendar redirect to those of a show.
type Move struct {
	Show    rotunda.UserID `json:"show,omitempty"` // empty if the redirect has ended
	Page    bool           `json:"page,omitempty"` // the page and the followers have moved too
	Changed time.Time      `json:"changed"`
}

// Current returns the current members: the owners first, and then by the time that they have been on the team.
func (t Team) Current() (users []rotunda.UserID) {
	for u, m := range t.Members {
		if m.Role != "" {
			users = append(users, u)
		}
	}
	slices.SortFunc(users, func(a, b rotunda.UserID) int {
		x, y := t.Members[a], t.Members[b]
		return cmp.Or(cmp.Compare(y.Role, x.Role), x.Since.Compare(y.Since), cmp.Compare(a, b))
	})
	return users
}

// actsFor implements Store.ActsFor.
func (s *State) actsFor(u, profile rotunda.UserID, least TeamRole) bool {
	role := s.Teams[profile].Members[u].Role
	return u != "" && (u == profile || role == TeamOwner || role == TeamHost && least == TeamHost)
}

// changedMember returns u's entry in a show's team after a change of their role.
func (s *State) changedMember(show, u rotunda.UserID, role TeamRole, at time.Time) Member {
	was := s.Teams[show].Members[u]
	next := Member{Role: role, Since: at, Changed: after(was.Changed, at)}
	if was.Role != "" && role != "" {
		next.Since, next.Name = was.Since, was.Name
	}
	return next
}

// after returns now, or the earliest stored time that is later than last. The clocks of nodes may differ.
func after(last, now time.Time) time.Time {
	if now.After(last) {
		return now
	}
	return last.Add(time.Millisecond)
}

// setMember replaces u's entry in a show's team. A loss of rights ends the invitation link, because u may know it.
func (s *State) setMember(show, u rotunda.UserID, m Member) {
	if was := s.Teams[show].Members[u].Role; was != "" && m.Role != was && m.Role != TeamOwner {
		s.setInvitation(show, Invitation{Changed: after(s.Teams[show].Invitation.Changed, m.Changed)})
	}
	t := s.Teams[show]
	if t.Members == nil {
		t.Members = map[rotunda.UserID]Member{}
	}
	t.Members[u], s.Teams[show] = m, t
	s.indexMember(show, u, true)
	if len(t.Members) > formerMax+TeamMax {
		former := slices.DeleteFunc(slices.Sorted(maps.Keys(t.Members)), func(u rotunda.UserID) bool { return t.Members[u].Role != "" })
		s.dropMember(show, slices.MinFunc(former, func(a, b rotunda.UserID) int { return t.Members[a].Since.Compare(t.Members[b].Since) }))
	}
}

// dropMember deletes u's entry in a show's team, and the team with its last entry.
func (s *State) dropMember(show, u rotunda.UserID) {
	s.indexMember(show, u, false)
	if delete(s.Teams[show].Members, u); len(s.Teams[show].Members) == 0 {
		delete(s.Teams, show)
	}
}

// showsOf returns the shows of which u is a current member, sorted.
func (s *State) showsOf(u rotunda.UserID) []rotunda.UserID {
	return slices.DeleteFunc(slices.Clone(s.shows[u]), func(show rotunda.UserID) bool { return !s.actsFor(u, show, TeamHost) })
}

// indexMember updates the list of the teams that have an entry for u.
func (s *State) indexMember(show, u rotunda.UserID, has bool) {
	shows := slices.DeleteFunc(s.shows[u], func(other rotunda.UserID) bool { return other == show })
	if has {
		shows = append(shows, show)
	}
	slices.Sort(shows)
	if s.shows[u] = shows; len(shows) == 0 {
		delete(s.shows, u)
	}
}

func (s *State) setInvitation(show rotunda.UserID, i Invitation) {
	if t, ok := s.Teams[show]; ok {
		t.Invitation = i
		s.Teams[show] = t
	}
}

// active returns the members of a show who are not banned, in the order of Team.Current.
func (s *State) active(show rotunda.UserID) []rotunda.UserID {
	return slices.DeleteFunc(s.Teams[show].Current(), func(u rotunda.UserID) bool { _, banned := s.Banned[u]; return banned })
}

// ensureOwner promotes the longest-serving member if a show has no owner who can act.
func (s *State) ensureOwner(show rotunda.UserID, at time.Time) {
	if heirs := slices.Concat(s.active(show), s.Teams[show].Current()); len(heirs) > 0 && !s.actsFor(heirs[0], show, TeamOwner) {
		s.setMember(show, heirs[0], s.changedMember(show, heirs[0], TeamOwner, at))
	}
}

// applyBanToTeams follows the start or the end of a ban. A banned user stays on their teams, because the ban can be lifted.
func (s *State) applyBanToTeams(u rotunda.UserID, at time.Time) {
	for _, show := range s.showsOf(u) {
		s.setInvitation(show, Invitation{Changed: after(s.Teams[show].Invitation.Changed, at)})
		s.ensureOwner(show, at)
	}
}

// applyDeletionToTeams follows the deletion of a user or a show. A show is deleted with its last member.
func (s *State) applyDeletionToTeams(u rotunda.UserID, at time.Time) {
	for _, member := range s.Teams[u].Current() {
		s.setMember(u, member, s.changedMember(u, member, "", at))
	}
	for _, show := range s.showsOf(u) {
		if s.Teams[show].Members[u].Since.After(at) { // a restore repeats the deletion of an account that has signed in and joined since
			continue
		}
		s.setMember(show, u, s.changedMember(show, u, "", at))
		if s.ensureOwner(show, at); len(s.Teams[show].Current()) == 0 {
			s.Forgotten[show] = at
		}
	}
}

// sweepTeams drops the teams of shows that were deleted long ago, and the redirects to them.
func (s *State) sweepTeams() {
	for show, t := range s.Teams {
		if len(t.Current()) == 0 && s.Forgotten[show].IsZero() {
			for u := range t.Members {
				s.dropMember(show, u)
			}
		}
	}
	maps.DeleteFunc(s.Moves, func(_ rotunda.UserID, m Move) bool { return s.Teams[m.Show].Members == nil })
}

// lostTeamFacts returns the facts that restore the changes of known's teams that a restored stream lacks.
func lostTeamFacts(known, restored *State) (lost []Fact) {
	for show, t := range known.Teams {
		if !restored.Forgotten[show].IsZero() {
			continue
		}
		for u, m := range t.Members {
			if m.Changed.After(restored.Teams[show].Members[u].Changed) && !restored.Forgotten[u].After(m.Changed) {
				lost = append(lost, Fact{Type: FactMember, At: m.Changed, Show: show, User: u, Member: m})
			}
		}
		if i := t.Invitation; i.Changed.After(restored.Teams[show].Invitation.Changed) {
			lost = append(lost, Fact{Type: FactInvitation, At: i.Changed, Show: show, Invitation: i})
		}
	}
	for u, m := range known.Moves {
		if m.Changed.After(restored.Moves[u].Changed) {
			lost = append(lost, Fact{Type: FactMove, At: m.Changed, User: u, Move: m})
		}
	}
	return lost
}
