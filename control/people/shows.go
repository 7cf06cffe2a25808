package people

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"rotunda"
	"rotunda/control/sanitize"
	"rotunda/internal/instant"
)

// Limits of shows.
const (
	TeamMax        = 50 // members of a team
	UserShowsMax   = 20 // teams of a user
	showsMax       = 100_000
	invitationLife = 7 * 24 * time.Hour
)

var (
	// ErrNotOnTeam means that the user lacks the required role in a show.
	ErrNotOnTeam = errors.New("not allowed for this show")
	// ErrLastOwner means that the change would leave a show without an owner.
	ErrLastOwner = errors.New("a show needs an owner; make another member an owner first, or delete the show")
)

// ActsFor reports whether u is the given profile, or has at least the given role on its team. It does not block.
func (s *Store) ActsFor(u, profile rotunda.UserID, least TeamRole) (ok bool) {
	s.stream.View(func(st *State) { ok = st.actsFor(u, profile, least) })
	return ok
}

// Member returns u's entry in a show's team. It is zero if u has never been a member.
func (s *Store) Member(show, u rotunda.UserID) (m Member) {
	s.stream.View(func(st *State) { m = st.Teams[show].Members[u] })
	return m
}

// Left returns when u left a show's team, or zero.
func (s *Store) Left(show, u rotunda.UserID) time.Time { return s.Member(show, u).Left() }

// TeamVersion returns the time of the latest change of a show's members.
func (s *Store) TeamVersion(show rotunda.UserID) (changed time.Time) {
	s.stream.View(func(st *State) {
		for _, m := range st.Teams[show].Members {
			changed = instant.Later(changed, m.Changed)
		}
	})
	return changed
}

// EverOnTeam reports whether u is a current or former member of any team.
func (s *Store) EverOnTeam(u rotunda.UserID) (ever bool) {
	s.stream.View(func(st *State) { ever = len(st.shows[u]) > 0 })
	return ever
}

// MemberName returns the current name of a member of a show. Its error is that of CurrentName.
func (s *Store) MemberName(ctx context.Context, show, u rotunda.UserID) (string, error) {
	m := s.Member(show, u)
	return s.CurrentName(ctx, u, m.Name, m.Since)
}

// Heir returns the preferred user if they are a member of a show and not banned. Otherwise it returns the first such member, or "".
func (s *Store) Heir(show, preferred rotunda.UserID) rotunda.UserID {
	var active []rotunda.UserID
	s.stream.View(func(st *State) { active = st.active(show) })
	if len(active) == 0 {
		return ""
	}
	return active[max(0, slices.Index(active, preferred))]
}

// Team returns a copy of a show's team, and whether the show exists.
func (s *Store) Team(show rotunda.UserID) (t Team, ok bool) {
	s.stream.View(func(st *State) {
		t = st.Teams[show]
		t.Members = maps.Clone(t.Members)
	})
	return t, len(t.Current()) > 0
}

// ShowsOf returns the shows on whose teams u is, sorted.
func (s *Store) ShowsOf(u rotunda.UserID) (shows []rotunda.UserID) {
	s.stream.View(func(st *State) { shows = st.showsOf(u) })
	return shows
}

// Shows returns the first n shows whose IDs sort after the given one.
func (s *Store) Shows(after rotunda.UserID, n int) (shows []rotunda.UserID) {
	s.stream.View(func(st *State) {
		for show := range st.Teams {
			if i, _ := slices.BinarySearch(shows, show); show > after && i < n && st.Forgotten[show].IsZero() {
				shows = slices.Insert(shows[:min(len(shows), n-1)], i, show)
			}
		}
	})
	return shows
}

// MovedTo returns the show to which u's feed and calendar redirect, or "". page is set if u's page and followers have moved too.
func (s *Store) MovedTo(u rotunda.UserID) (show rotunda.UserID, page bool) {
	s.stream.View(func(st *State) {
		if m := st.Moves[u]; st.Forgotten[m.Show].IsZero() {
			show, page = m.Show, m.Page
		}
	})
	return show, page
}

// PagesMovedSince returns the users whose pages became those of shows after since, with the times.
func (s *Store) PagesMovedSince(since time.Time) map[rotunda.UserID]time.Time {
	moved := map[rotunda.UserID]time.Time{}
	s.stream.View(func(st *State) {
		for u, m := range st.Moves {
			if m.Page && m.Changed.After(since) {
				moved[u] = m.Changed
			}
		}
	})
	return moved
}

// require returns an error unless u has at least the given role in a show.
func (s *State) require(u, show rotunda.UserID, least TeamRole) error {
	switch {
	case s.actsFor(u, show, least):
		return nil
	case s.actsFor(u, show, TeamHost):
		return fmt.Errorf("%w: only its owners can do this", ErrNotOnTeam)
	}
	return fmt.Errorf("%w: you are not on its team", ErrNotOnTeam)
}

// Require is like ActsFor, but first reads the latest changes. While the log is unavailable, the last known team decides.
// The error wraps ErrNotOnTeam.
func (s *Store) Require(ctx context.Context, u, profile rotunda.UserID, least TeamRole) (err error) {
	if profile.IsShow() {
		s.SyncTeams(ctx)
	}
	s.stream.View(func(st *State) { err = st.require(u, profile, least) })
	return err
}

// SyncTeams reads the latest changes of the teams, unless the log is unavailable.
func (s *Store) SyncTeams(ctx context.Context) {
	if s.cfg.Available() {
		ctx, cancel := context.WithTimeout(ctx, s.timeout(lookupTimeout))
		defer cancel()
		_ = s.Sync(ctx)
	}
}

// CreateShow creates a show whose owner is by, who has the given name. Errors: ErrInvalid, ErrFull, ErrUnavailable, ErrUnknownOutcome.
func (s *Store) CreateShow(ctx context.Context, by rotunda.UserID, name string, p Profile) (rotunda.UserID, error) {
	if _, err := p.checked(); err != nil {
		return "", err
	}
	show := rotunda.NewShowID(factID(ctx, "show"))
	_, err := s.write(ctx, FactMember, func(st *State, now time.Time) (Fact, error) {
		if _, repeated := st.Teams[show]; repeated {
			return Fact{}, fmt.Errorf("%w: this idempotency key has already created a show", ErrInvalid)
		}
		if len(st.Teams) >= showsMax {
			return Fact{}, fmt.Errorf("shows: %w", ErrFull)
		}
		return st.decideMember(by, show, by, name, TeamOwner, now)
	})
	if err == nil {
		_, err = s.EditProfile(ctx, show, time.Time{}, func(stored *Profile) { *stored = p })
	}
	return show, err
}

// decideMember returns the fact that gives u a role in a show, or removes them if the role is empty.
func (s *State) decideMember(by, show, u rotunda.UserID, name string, role TeamRole, now time.Time) (Fact, error) {
	joins := role != "" && !s.actsFor(u, show, TeamHost)
	otherOwner := slices.ContainsFunc(s.active(show), func(o rotunda.UserID) bool { return o != u && s.actsFor(o, show, TeamOwner) })
	switch {
	case joins && len(s.Teams[show].Current()) >= TeamMax:
		return Fact{}, fmt.Errorf("%w: a team can have %d members", ErrFull, TeamMax)
	case joins && len(s.showsOf(u)) >= UserShowsMax:
		return Fact{}, fmt.Errorf("%w: a user can be on %d teams", ErrFull, UserShowsMax)
	case role != TeamOwner && !otherOwner:
		return Fact{}, ErrLastOwner
	}
	m := s.changedMember(show, u, role, now)
	if joins {
		m.Name = sanitize.Name(name)
	}
	return Fact{At: now, By: by, Show: show, User: u, Member: m}, nil
}

// writeTeam is write without a result. A refusal can depend on an outdated team, unless the caller has called Require or SyncTeams.
func (s *Store) writeTeam(ctx context.Context, kind FactType, decide func(*State, time.Time) (Fact, error)) error {
	_, err := s.write(ctx, kind, decide)
	return err
}

// SetRole changes the role of a member of a show, or removes them if the role is empty. by must be an owner, unless they remove themselves.
// Errors: ErrNotOnTeam, ErrUnknown, ErrLastOwner, ErrUnavailable, ErrUnknownOutcome.
func (s *Store) SetRole(ctx context.Context, by, show, u rotunda.UserID, role TeamRole) error {
	return s.writeTeam(ctx, FactMember, func(st *State, now time.Time) (Fact, error) {
		if err := st.require(by, show, TeamOwner); err != nil && (by != u || role != "") {
			return Fact{}, err
		}
		if st.Teams[show].Members[u].Role == "" {
			return Fact{}, fmt.Errorf("member: %w", ErrUnknown)
		}
		return st.decideMember(by, show, u, "", role, now)
	})
}

// Appoint makes any user an owner of a show, on the order of an operator. Errors: ErrInvalid, ErrUnknown, ErrFull, ErrUnavailable,
// ErrUnknownOutcome.
func (s *Store) Appoint(ctx context.Context, by, show, u rotunda.UserID, name string) error {
	if u.Valid() != nil || u.IsShow() {
		return fmt.Errorf("user: %w: it must be the ID of a person", ErrInvalid)
	}
	s.SyncTeams(ctx)
	return s.writeTeam(ctx, FactMember, func(st *State, now time.Time) (Fact, error) {
		if len(st.Teams[show].Current()) == 0 {
			return Fact{}, fmt.Errorf("show: %w", ErrUnknown)
		}
		if _, banned := st.Banned[u]; banned {
			return Fact{}, fmt.Errorf("user: %w: %s is banned", ErrInvalid, u)
		}
		return st.decideMember(by, show, u, name, TeamOwner, now)
	})
}

func invitationHash(key string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(key))) }

// Invite replaces a show's invitation link, and returns its key. Errors: ErrNotOnTeam, ErrUnavailable, ErrUnknownOutcome.
func (s *Store) Invite(ctx context.Context, by, show rotunda.UserID) (key string, expires time.Time, err error) {
	key, expires = rand.Text(), s.now().Add(invitationLife)
	// A repeated request has another key, so it must be written too.
	return key, expires, s.setInvitation(WithKey(ctx, key), by, show, Invitation{Hash: invitationHash(key), Expires: expires})
}

// RevokeInvitation ends a show's invitation link. Its errors are those of Invite.
func (s *Store) RevokeInvitation(ctx context.Context, by, show rotunda.UserID) error {
	return s.setInvitation(ctx, by, show, Invitation{})
}

func (s *Store) setInvitation(ctx context.Context, by, show rotunda.UserID, i Invitation) error {
	return s.writeTeam(ctx, FactInvitation, func(st *State, now time.Time) (Fact, error) {
		i.Changed = after(st.Teams[show].Invitation.Changed, now)
		return Fact{At: now, By: by, Show: show, Invitation: i}, st.require(by, show, TeamOwner)
	})
}

// Join makes u a host of the show whose invitation link has the key. A member keeps their role.
// Errors: ErrNotOnTeam, ErrFull, ErrUnavailable, ErrUnknownOutcome.
func (s *Store) Join(ctx context.Context, u rotunda.UserID, name string, show rotunda.UserID, key string) error {
	if show.IsShow() && s.Require(ctx, u, show, TeamHost) == nil {
		return nil
	}
	return s.writeTeam(ctx, FactMember, func(st *State, now time.Time) (Fact, error) {
		if i := st.Teams[show].Invitation; subtle.ConstantTimeCompare([]byte(i.Hash), []byte(invitationHash(key))) != 1 || now.After(i.Expires) {
			return Fact{}, fmt.Errorf("%w: the invitation is wrong or has ended; ask an owner for a new one", ErrNotOnTeam)
		}
		return st.decideMember(u, show, u, name, max(TeamHost, st.Teams[show].Members[u].Role), now)
	})
}

// Redirect makes u's feed and calendar redirect to those of a show that u owns.
// Errors: ErrNotOnTeam, ErrUnavailable, ErrUnknownOutcome.
func (s *Store) Redirect(ctx context.Context, u, show rotunda.UserID, page bool) error {
	return s.writeTeam(ctx, FactMove, func(st *State, now time.Time) (Fact, error) {
		was := st.Moves[u]
		move := Move{Show: show, Page: page || was.Page && was.Show == show, Changed: after(was.Changed, now)}
		return Fact{At: now, By: u, User: u, Move: move}, st.require(u, show, TeamOwner)
	})
}

// EndRedirect reverses Redirect. Errors: ErrUnavailable, ErrUnknownOutcome.
func (s *Store) EndRedirect(ctx context.Context, u rotunda.UserID) error {
	s.SyncTeams(ctx)
	if show, _ := s.MovedTo(u); show == "" {
		return nil
	}
	return s.writeTeam(ctx, FactMove, func(st *State, now time.Time) (Fact, error) {
		return Fact{At: now, By: u, User: u, Move: Move{Changed: after(st.Moves[u].Changed, now)}}, nil
	})
}
