package people

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"rotunda"
	"rotunda/control/auth/token"
)

// Revoke takes one token back, by its jti. until is when the token ends by itself, zero where that is not known. Errors:
// ErrInvalid, ErrFull, ErrUnavailable, ErrUnknownOutcome.
func (s *Store) Revoke(ctx context.Context, by rotunda.UserID, jti string, until time.Time) error {
	if err := rotunda.UserID(jti).Valid(); err != nil { // a jti has the alphabet of a user id
		return fmt.Errorf("jti: %w", ErrInvalid)
	}
	_, err := s.write(ctx, FactRevoked, func(st *State, now time.Time) (Fact, error) {
		if len(st.Revoked) >= revokedMax {
			return Fact{}, fmt.Errorf("revoked tokens: %w", ErrFull)
		}
		return Fact{At: now, By: by, Token: jti, Until: until.UTC()}, nil
	})
	return err
}

// Banned reports whether u is banned from the mesh.
func (s *Store) Banned(u rotunda.UserID) bool { return s.CheckBan(u) != nil }

// CheckBan returns a *BanError if u is banned from the mesh, and nil otherwise.
func (s *Store) CheckBan(u rotunda.UserID) error {
	if err := s.Refused(token.Claims{User: u}); errors.Is(err, ErrBanned) {
		return err
	}
	return nil
}

// Contact returns Config.Contact.
func (s *Store) Contact() string { return s.cfg.Contact }

// Ban keeps u out of the mesh, whatever token they have. Errors: ErrInvalid, ErrFull, ErrUnavailable, ErrUnknownOutcome.
func (s *Store) Ban(ctx context.Context, by, u rotunda.UserID, reason string) error {
	if err := clean("reason", &reason, ReasonMax); err != nil {
		return err
	}
	_, err := s.write(ctx, FactBanned, func(st *State, now time.Time) (Fact, error) {
		if _, known := st.Banned[u]; !known && len(st.Banned) >= bannedMax {
			return Fact{}, fmt.Errorf("bans: %w", ErrFull)
		}
		return Fact{At: now, By: by, User: u, Reason: reason}, nil
	})
	return err
}

// Unban lets u in again. Errors: ErrUnknown, ErrUnavailable, ErrUnknownOutcome.
func (s *Store) Unban(ctx context.Context, by, u rotunda.UserID) error {
	_, err := s.write(ctx, FactUnbanned, func(st *State, now time.Time) (Fact, error) {
		if _, ok := st.Banned[u]; !ok {
			return Fact{}, fmt.Errorf("ban: %w", ErrUnknown)
		}
		return Fact{At: now, By: by, User: u}, nil
	})
	return err
}

// BannedUser is one of Bans.
type BannedUser struct {
	User rotunda.UserID
	Ban
}

// Bans returns the first n bans of the users whose IDs sort after the given one.
func (s *Store) Bans(after rotunda.UserID, n int) (first []BannedUser) {
	keep := func() {
		slices.SortFunc(first, func(a, b BannedUser) int { return cmp.Compare(a.User, b.User) })
		first = first[:min(len(first), n)]
	}
	var last rotunda.UserID // once n bans are known, no later one is needed
	for u, b := range s.AllBans {
		if u <= after || last != "" && u > last {
			continue
		}
		if first = append(first, BannedUser{u, b}); len(first)/2 >= n {
			keep()
			last = first[n-1].User
		}
	}
	keep()
	return first
}

// AllBans yields the bans in no particular order. The loop must neither block nor call the Store.
func (s *Store) AllBans(yield func(rotunda.UserID, Ban) bool) {
	s.stream.View(func(st *State) {
		for u, b := range s.over.Banned {
			if !yield(u, b) {
				return
			}
		}
		for u, b := range st.Banned {
			if _, overridden := s.over.Banned[u]; !overridden && !yield(u, b) {
				return
			}
		}
	})
}
