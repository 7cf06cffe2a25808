package people

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"time"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/control/eventlog"
)

// A sign-out is both an entry of the stream, which reaches every node at once, and a row. The stream keeps only the recent
// ones. A token that was issued after the last sign-out that left the stream is therefore checked from memory. Only an older
// token needs its user's row.

const (
	signOutPrefix = "signout/"
	// The stream keeps the newest signOutsKept sign-outs, and all that are younger than signOutAgeMin. That exceeds the life
	// of an access token, and the interval of backups and of the cleanup of push subscriptions.
	signOutsKept  = 10_000
	signOutAgeMin = 48 * time.Hour
	// signOutsCached is the number of rows that a node remembers, and signOutTTL is how long it trusts one.
	signOutsCached = 1 << 16
	signOutTTL     = 10 * time.Minute
)

// cachedSignOut is the result of reading a user's row.
type cachedSignOut struct {
	at     time.Time // zero if there is no row
	moved  uint64    // State.SignOutsMoved before the read
	readAt time.Time
}

func signOutBucket(bucket byte) string { return fmt.Sprintf("%s%02x/", signOutPrefix, bucket) }

func signOutRow(u rotunda.UserID, at time.Time) eventlog.Row {
	return eventlog.Row{Key: signOutBucket(sha256.Sum256([]byte(u))[0]) + string(u), Value: []byte(at.UTC().Format(time.RFC3339Nano))}
}

// Check is like Refused, but also knows the sign-outs that have left the stream, so it may read the log. Use it to admit a
// token, and Refused to end what was admitted. The error wraps ErrUnavailable if it needs a row and cannot read it.
func (s *Store) Check(ctx context.Context, c token.Claims) (err error) {
	if !s.stream.Loaded() {
		return ErrUnavailable
	}
	var moved uint64
	s.stream.View(func(st *State) {
		if err = s.refused(st, c); !c.Issued.After(st.LastMovedSignOut) {
			moved = st.SignOutsMoved
		}
	})
	if err != nil || moved == 0 {
		return err
	}
	at, err := s.signedOutAt(ctx, c.User, moved)
	if err == nil && !at.IsZero() && !c.Issued.After(at) {
		return ErrRevoked
	}
	return err
}

func (s *Store) signedOutAt(ctx context.Context, u rotunda.UserID, moved uint64) (time.Time, error) {
	cached, _ := s.signOuts.Get(u)
	if cached.moved == moved && s.cfg.Now().Sub(cached.readAt) < signOutTTL {
		return cached.at, nil
	}
	at, err := s.readTime(ctx, signOutRow(u, time.Time{}).Key)
	if err == nil {
		s.signOuts.Add(u, cachedSignOut{at, moved, s.cfg.Now()})
	} else if cached.moved == moved {
		return cached.at, nil
	}
	return at, err
}

// readTime reads a row whose value is a time. The time is zero if there is no row.
func (s *Store) readTime(ctx context.Context, key string) (at time.Time, err error) {
	if !s.cfg.Available() {
		return at, ErrUnavailable
	}
	ctx, cancel := context.WithTimeout(ctx, s.timeout(lookupTimeout))
	defer cancel()
	rows, err := s.table.Get(ctx, key)
	if err == nil && rows[0].Version != 0 {
		err = at.UnmarshalText(rows[0].Value)
	}
	if err != nil {
		return at, fmt.Errorf("read the row %s: %w: %w", key, ErrUnavailable, err)
	}
	return at, nil
}

// SignOut revokes every token of u that was issued until now. Errors: ErrFull, ErrUnavailable, ErrUnknownOutcome.
func (s *Store) SignOut(ctx context.Context, by, u rotunda.UserID) error {
	f, err := s.write(ctx, FactSignedOut, func(st *State, now time.Time) (Fact, error) {
		if _, known := st.SignedOut[u]; !known && !st.canSignOut(u, by != u) {
			return Fact{}, fmt.Errorf("sign-outs in two days: %w", ErrFull)
		}
		return Fact{At: now, By: by, User: u}, nil
	})
	if err == nil && !f.At.IsZero() && s.cfg.Available() && !s.lacks(f.ID) {
		// The row is written early, so that backups have it by the time the entry leaves the stream.
		ctx, cancel := context.WithTimeout(ctx, s.timeout(writeMax))
		defer cancel()
		_ = s.table.Update(ctx, eventlog.Update{Put: []eventlog.Row{signOutRow(u, f.At)}}) // moveSignOuts writes it again
	}
	return err
}

// canSignOut reports whether the stream has space for another sign-out. Guests, accounts and operators have separate shares.
func (s *State) canSignOut(u rotunda.UserID, byOperator bool) bool {
	if byOperator || len(s.SignedOut) < signOutsMax {
		return len(s.SignedOut) < 3*signOutsMax
	}
	alike := 0
	for other := range s.SignedOut {
		if isGuest(other) == isGuest(u) {
			alike++
		}
	}
	return alike < signOutsMax
}

// applyMovedSignOuts removes the sign-outs of users from the state.
func (s *State) applyMovedSignOuts(users []rotunda.UserID) {
	for _, u := range users {
		if at := s.SignedOut[u]; at.After(s.LastMovedSignOut) {
			s.LastMovedSignOut = at
		}
		s.SignOutsMoved++
		delete(s.SignedOut, u)
	}
}

// moveSignOuts removes the older sign-outs from the stream.
func (s *Store) moveSignOuts(ctx context.Context) error {
	var all map[rotunda.UserID]time.Time
	s.stream.View(func(st *State) { all = maps.Clone(st.SignedOut) })
	users := slices.SortedFunc(maps.Keys(all), func(a, b rotunda.UserID) int { return all[a].Compare(all[b]) })
	users = slices.DeleteFunc(users[:max(0, len(users)-signOutsKept)], func(u rotunda.UserID) bool {
		return s.cfg.Now().Sub(all[u]) < signOutAgeMin
	})
	for batch := range slices.Chunk(users, movedMax) {
		if err := s.moveSignOutBatch(ctx, batch, all); err != nil {
			return err
		}
	}
	return nil
}

func (s *Store) moveSignOutBatch(ctx context.Context, users []rotunda.UserID, at map[rotunda.UserID]time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	for batch := range slices.Chunk(users, eventlog.RowsMax) {
		var update eventlog.Update
		for _, u := range batch {
			update.Put = append(update.Put, signOutRow(u, at[u]))
		}
		if err := s.table.Update(ctx, update); err != nil {
			return err
		}
	}
	_, err := s.append(ctx, factID(ctx, FactMoved), FactMoved, func(st *State, now time.Time) (Fact, error) {
		return Fact{At: now, SignOuts: slices.DeleteFunc(slices.Clone(users), func(u rotunda.UserID) bool { return !st.SignedOut[u].Equal(at[u]) })}, nil
	})
	return err
}

// sweepSignOuts deletes the expired sign-outs of guests in one bucket.
func (s *Store) sweepSignOuts(ctx context.Context, bucket byte) error {
	horizon := s.horizon()
	return s.deleteRows(ctx, signOutBucket(bucket), func(row eventlog.Row) bool {
		var at time.Time
		return at.UnmarshalText(row.Value) == nil && signOutExpired(userOfKey(row.Key), at, horizon)
	})
}

// deleteRows deletes the obsolete rows that have a prefix.
func (s *Store) deleteRows(ctx context.Context, prefix string, obsolete func(eventlog.Row) bool) error {
	return eventlog.ScanAll(ctx, s.table, prefix, eventlog.RowsMax, func(rows []eventlog.Row) error {
		var update eventlog.Update
		for _, row := range rows {
			if obsolete(row) {
				update.If, update.Delete = append(update.If, row), append(update.Delete, row.Key)
			}
		}
		if len(update.Delete) == 0 {
			return nil
		}
		return s.table.Update(ctx, update)
	})
}

// signOutExpired reports whether every token that a sign-out revokes has expired. That is known only for guests.
func signOutExpired(u rotunda.UserID, at, now time.Time) bool {
	return isGuest(u) && at.Add(GuestTokenLifeMax+token.Leeway).Before(now)
}
