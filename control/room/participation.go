package room

import (
	"cmp"
	"fmt"
	"time"
)

// Participation says which identities may write questions, vote and ask to speak.
type Participation string

// The values of Policy.Participation. The empty value means ParticipationEveryone.
const (
	ParticipationEveryone    Participation = "everyone"
	ParticipationEstablished Participation = "established" // accounts, and guests who are no longer new
	ParticipationAccounts    Participation = "accounts"
)

// newGuestMinutesDefault applies if Policy.NewGuestMinutes is not set.
const newGuestMinutesDefault = 10

var (
	// ErrAccountRequired is the ErrForbidden of a guest in a room that admits only accounts to take part.
	ErrAccountRequired = fmt.Errorf("only signed-in users may take part: %w", ErrForbidden)
	// ErrNewGuest is the ErrForbidden of a guest whose identity is too new to take part.
	ErrNewGuest = fmt.Errorf("new guests may not take part%.0w", ErrForbidden)
)

// newGuestWait returns how much longer a counts as a new guest. The result is not positive for any other user.
func (s *State) newGuestWait(now time.Time, a Actor) time.Duration {
	if a.GuestSince.IsZero() {
		return 0
	}
	minutes := cmp.Or(s.Details.Policy.NewGuestMinutes, newGuestMinutesDefault)
	return a.GuestSince.Add(time.Duration(minutes) * time.Minute).Sub(now)
}

// IsNewGuest reports whether a is a guest whose identity was created only recently.
func (s *State) IsNewGuest(now time.Time, a Actor) bool { return s.newGuestWait(now, a) > 0 }

// CheckParticipation returns an error if Policy.Participation excludes a. It never excludes a user on stage.
func (s *State) CheckParticipation(now time.Time, a Actor) error {
	policy, wait := s.Details.Policy.Participation, s.newGuestWait(now, a)
	switch {
	case a.GuestSince.IsZero() || s.Role(a.User).OnStage():
		return nil
	case policy == ParticipationAccounts:
		return ErrAccountRequired
	case s.raidExcludes(a.GuestSince):
		return fmt.Errorf("%w during a raid", ErrNewGuest)
	case policy == ParticipationEstablished && wait > 0:
		return fmt.Errorf("%w for another %d min", ErrNewGuest, (wait+time.Minute-1)/time.Minute)
	}
	return nil
}
