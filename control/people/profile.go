package people

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda"
	"rotunda/control/budget"
	"rotunda/control/eventlog"
	"rotunda/control/logstate"
	"rotunda/internal/instant"
)

// A profile is a row of the table. While the mesh has a node that knows only the stream, edits are entries of the stream
// instead. A profile in the stream overrides its user's row until migrateProfiles has moved it there.

const (
	// writesKept is how many edits a row remembers, and writeIDLen is the length of their IDs.
	writesKept, writeIDLen = 4, 12
)

// EditProfile changes a user's profile. until is when it expires, or zero for never. It is ignored for a kept profile.
// Errors: ErrInvalid, ErrFull, ErrUnavailable, ErrUnknownOutcome.
func (s *Store) EditProfile(ctx context.Context, u rotunda.UserID, until time.Time, edit func(*Profile)) (Profile, error) {
	id := factID(ctx, FactProfile)
	var recoverable time.Time
	if isGuest(u) && !s.Deleted(u).IsZero() { // an operator's deletion removes Kept, but not the recovery key
		var err error
		if recoverable, err = s.RecoveryKeyCreated(ctx, u); err != nil {
			return Profile{}, err
		}
	}
	apply := func(p Profile) (Profile, error) {
		edit(&p)
		p.Until = until.UTC()
		if p.Kept = p.Kept || !recoverable.IsZero(); p.Kept {
			p.Until = time.Time{}
		}
		return p.checked()
	}
	var p Profile
	if err := logstate.RetryRows(ctx, s.timeout(2*writeMax), func(ctx context.Context) (err error) {
		p, err = s.editOnce(ctx, id, u, apply)
		return err
	}); err != nil {
		return Profile{}, err
	}
	return p, nil
}

var errProfileChanged = fmt.Errorf("the profile has changed meanwhile: %w", eventlog.ErrConflict)

func (s *Store) editOnce(ctx context.Context, id string, u rotunda.UserID, apply func(Profile) (Profile, error)) (p Profile, err error) {
	row, err := s.latestRow(ctx, u)
	if err != nil {
		return p, err
	}
	next, inStream := profileRow{user: u, version: unknownVersion}, false
	s.stream.View(func(st *State) {
		_, inStream = st.Profiles[u]
		p, _ = st.profile(u, row, s.cfg.Now())
		next.After = st.deletedAt(u)
	})
	switch {
	case slices.Contains(row.Writes, id[:writeIDLen]):
		return p, nil
	case inStream:
		return s.editInStream(ctx, id, row, apply)
	}
	if next.Profile, err = apply(p); err != nil {
		return p, err
	}
	next.Writes = append(slices.Clone(row.Writes[max(0, len(row.Writes)+1-writesKept):]), id[:writeIDLen])
	var update eventlog.Update
	if err := row.replace(&update, &next); err != nil {
		return p, err
	}
	ctx, cancel := context.WithTimeout(ctx, s.timeout(writeMax))
	defer cancel()
	switch err := s.table.Update(ctx, update); {
	case err == nil:
		budget.Stored(ctx, budget.RowBytes(update))
		s.cache.storeWritten(next)
		return next.Profile, nil
	case errors.Is(err, eventlog.ErrConflict):
		return p, errProfileChanged
	case errors.Is(err, eventlog.ErrUnknown):
		return p, err
	default:
		return p, fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
}

// latestRow reads a user's row, and brings the stream up to date at the same time. The error wraps ErrUnavailable.
func (s *Store) latestRow(ctx context.Context, u rotunda.UserID) (profileRow, error) {
	if !s.stream.Loaded() {
		return profileRow{}, ErrUnavailable
	}
	ctx, cancel := context.WithTimeout(ctx, s.timeout(writeMax))
	defer cancel()
	var syncing errgroup.Group
	syncing.Go(func() error { return s.stream.CatchUp(ctx) }) // Sync would pace successive edits
	rows, err := s.readRows(ctx, u)
	if err := errors.Join(err, syncing.Wait()); err != nil {
		return profileRow{}, fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	return rows[0], nil
}

// editInStream appends an edit of a profile that has not moved to its row yet.
func (s *Store) editInStream(ctx context.Context, id string, row profileRow, apply func(Profile) (Profile, error)) (Profile, error) {
	u := row.user
	f, err := s.append(ctx, id, FactProfile, func(st *State, now time.Time) (Fact, error) {
		if _, inStream := st.Profiles[u]; !inStream {
			return Fact{}, errProfileChanged
		}
		p, _ := st.profile(u, row, now)
		p, err := apply(p)
		return Fact{At: now, By: u, User: u, Profile: &p}, err
	})
	if err != nil {
		return Profile{}, err
	}
	if f.Profile == nil { // a repeated request
		p, _ := s.Profile(u)
		return p, nil
	}
	return *f.Profile, nil
}

// Delete deletes the user u on the order of by, and revokes their tokens. The revocation comes last, so that u can repeat a request that
// has failed. Errors: those of Forget and SignOut.
func (s *Store) Delete(ctx context.Context, by, u rotunda.UserID) error {
	if err := s.Forget(ctx, u, u); err != nil {
		return err
	}
	return s.SignOut(ctx, by, u)
}

// Forget deletes a user's profile. If by is another user, that is all it does. If by is u, it is the first step of Delete.
// Errors: ErrUnavailable, ErrUnknownOutcome.
func (s *Store) Forget(ctx context.Context, by, u rotunda.UserID) error {
	_, err := s.write(ctx, FactForgotten, func(st *State, now time.Time) (Fact, error) {
		if last := st.deletedAt(u); !now.After(last) { // otherwise a row that was written since would not be void
			now = last.Add(time.Millisecond)
		}
		for _, show := range st.showsOf(u) { // otherwise u would stay on a team that they joined at a node whose clock is ahead
			now = instant.Later(now, st.Teams[show].Members[u].Since)
		}
		return Fact{At: now, By: by, User: u}, nil
	})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), s.timeout(writeMax))
	defer cancel()
	rows, err := s.readRows(ctx, u)
	if err == nil {
		err = s.deleteDead(ctx, rows)
	}
	if err != nil { // the row is void, and sweepBucket deletes it later
		s.cfg.Logger.Warn("failed to delete the row of a deleted profile; will retry", "user", u, "error", err)
	}
	return nil
}

// Deleted returns when u's profile was last deleted, by u or by an operator. The time is zero if that is too long ago.
func (s *Store) Deleted(u rotunda.UserID) (at time.Time) {
	s.stream.View(func(st *State) { at = st.deletedAt(u) })
	return at
}

// Forgotten returns when u was last deleted, and when any user was. A time is zero if that is too long ago.
func (s *Store) Forgotten(u rotunda.UserID) (at, latest time.Time) {
	s.stream.View(func(st *State) { at, latest = st.Forgotten[u], st.LastForgotten })
	return at, latest
}
