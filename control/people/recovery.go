package people

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/control/budget"
	"rotunda/control/eventlog"
	"rotunda/control/logstate"
)

// recoveryRow is the value of the row recovery/<bucket>/<user>. Nodes do not cache it, and edges cannot read it.
type recoveryRow struct {
	Hash       []byte    `json:"hash"` // SHA-256 of the recovery key
	Created    time.Time `json:"created"`
	GuestSince time.Time `json:"guestSince"`
	After      time.Time `json:"after,omitzero"` // like profileRow.After, but only for the user's own deletions
	// LockedBy is the jti of the token with which the user began to sign out of all devices, at LockedAt.
	LockedBy string    `json:"lockedBy,omitempty"`
	LockedAt time.Time `json:"lockedAt,omitzero"`
}

// recoveryLockMax ends the lock of a recovery row whose sign-out has failed.
const recoveryLockMax = time.Minute

func recoveryBucket(bucket byte) string { return fmt.Sprintf("recovery/%02x/", bucket) }

func recoveryRowKey(u rotunda.UserID) string {
	return recoveryBucket(sha256.Sum256([]byte(u))[0]) + string(u)
}

// SetRecoveryKey replaces the recovery key of the guest c, and stops their profile from expiring. It returns the key's creation
// time. Errors: ErrRevoked, ErrBanned, ErrUnavailable, ErrUnknownOutcome.
func (s *Store) SetRecoveryKey(ctx context.Context, c token.Claims, key string) (time.Time, error) {
	// The profile is written first, so that a failure leaves the previous key valid.
	if _, err := s.EditProfile(ctx, c.User, time.Time{}, func(p *Profile) { p.Kept = true }); err != nil {
		return time.Time{}, err
	}
	r := s.newRecoveryRow(c, key)
	return r.Created, s.writeRecovery(ctx, c, func(recoveryRow) recoveryRow { return r })
}

// SignOutGuest revokes all tokens of the guest c. If they have a recovery key, it replaces that with key, and reports true. The row stays
// locked between the two writes, so that another device cannot replace the key with its own. Errors: those of SetRecoveryKey and SignOut.
func (s *Store) SignOutGuest(ctx context.Context, c token.Claims, key string) (replaced bool, err error) {
	err = s.writeRecovery(ctx, c, func(old recoveryRow) (r recoveryRow) {
		if replaced = old.Hash != nil; replaced {
			r = s.newRecoveryRow(c, key)
		}
		r.LockedBy, r.LockedAt = c.ID, s.now()
		r.After, _ = s.Forgotten(c.User)
		return r
	})
	if err != nil {
		return false, err
	}
	return replaced, s.SignOut(ctx, c.User, c.User)
}

func (s *Store) newRecoveryRow(c token.Claims, key string) recoveryRow {
	hash := sha256.Sum256([]byte(key))
	r := recoveryRow{Hash: hash[:], Created: s.now(), GuestSince: c.GuestCreated()}
	r.After, _ = s.Forgotten(c.User)
	return r
}

// writeRecovery replaces the row of the guest c, unless c is revoked or another device is signing it out.
func (s *Store) writeRecovery(ctx context.Context, c token.Claims, next func(old recoveryRow) recoveryRow) error {
	return logstate.RetryRows(ctx, s.timeout(2*writeMax), func(ctx context.Context) error {
		rows, err := s.table.Get(ctx, recoveryRowKey(c.User))
		if err != nil {
			return fmt.Errorf("%w: %w", ErrUnavailable, err)
		}
		if err := s.Sync(ctx); err != nil {
			return err
		}
		old := s.decodeRecovery(rows[0])
		locked := s.locked(c.User, old) // before the check, which then sees the sign-out that has ended the lock
		if err := s.Check(ctx, c); err != nil {
			return err
		}
		if locked && old.LockedBy != c.ID {
			return ErrRevoked
		}
		value, err := json.Marshal(next(old))
		if err != nil {
			return fmt.Errorf("encode a recovery row: %w", err)
		}
		// The condition keeps a delayed write from replacing a newer key.
		update := eventlog.Update{If: rows, Put: []eventlog.Row{{Key: rows[0].Key, Value: value}}}
		if err = s.table.Update(ctx, update); err == nil {
			budget.Stored(ctx, budget.RowBytes(update))
		}
		return err
	})
}

// locked reports whether the sign-out that wrote r is still in progress.
func (s *Store) locked(u rotunda.UserID, r recoveryRow) bool {
	return s.now().Sub(r.LockedAt) < recoveryLockMax && !errors.Is(s.Refused(token.Claims{User: u, Issued: r.LockedAt}), ErrRevoked)
}

// RecoveryKeyCreated returns when u's recovery key was created, or zero if u has none. The error wraps ErrUnavailable.
func (s *Store) RecoveryKeyCreated(ctx context.Context, u rotunda.UserID) (time.Time, error) {
	r, err := s.readRecovery(ctx, u)
	return r.Created, err
}

// Recover returns the guest that a recovery key belongs to. Errors: ErrRevoked for any key that is not current, ErrBanned,
// ErrUnavailable.
func (s *Store) Recover(ctx context.Context, key string) (token.Claims, error) {
	owner, err := token.ParseRecoveryKey(key)
	if err != nil {
		return token.Claims{}, ErrRevoked
	}
	r, err := s.readRecovery(ctx, owner.User)
	switch hash := sha256.Sum256([]byte(key)); {
	case err != nil:
		return token.Claims{}, err
	case subtle.ConstantTimeCompare(hash[:], r.Hash) != 1:
		return token.Claims{}, ErrRevoked
	}
	if err := s.CheckBan(owner.User); err != nil {
		return token.Claims{}, err
	}
	return token.Claims{User: owner.User, Name: owner.Name, GuestSince: r.GuestSince}, nil
}

// readRecovery reads a user's row, after the latest bans and deletions.
func (s *Store) readRecovery(ctx context.Context, u rotunda.UserID) (recoveryRow, error) {
	if !s.stream.Loaded() || !s.cfg.Available() {
		return recoveryRow{}, ErrUnavailable
	}
	ctx, cancel := context.WithTimeout(ctx, s.timeout(2*writeMax))
	defer cancel()
	if err := s.Sync(ctx); err != nil {
		return recoveryRow{}, err
	}
	rows, err := s.table.Get(ctx, recoveryRowKey(u))
	if err != nil {
		return recoveryRow{}, fmt.Errorf("read a recovery row: %w: %w", ErrUnavailable, err)
	}
	return s.decodeRecovery(rows[0]), nil
}

// decodeRecovery returns the zero value if the row is missing or damaged, or if its user has deleted their profile since.
func (s *Store) decodeRecovery(row eventlog.Row) (r recoveryRow) {
	if deleted, _ := s.Forgotten(userOfKey(row.Key)); json.Unmarshal(row.Value, &r) != nil || deleted.After(r.After) {
		return recoveryRow{}
	}
	return r
}

// sweepRecoveries deletes the void recovery rows of one bucket.
func (s *Store) sweepRecoveries(ctx context.Context, bucket byte) error {
	return s.deleteRows(ctx, recoveryBucket(bucket), func(row eventlog.Row) bool {
		r := s.decodeRecovery(row)
		return r.Hash == nil && !s.locked(userOfKey(row.Key), r)
	})
}
