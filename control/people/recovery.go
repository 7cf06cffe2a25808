package people

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/json"
	"fmt"
	"time"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/control/budget"
	"rotunda/control/eventlog"
)

// recoveryRow is the value of the row recovery/<bucket>/<user>. Nodes do not cache it, and edges cannot read it.
type recoveryRow struct {
	Hash       []byte    `json:"hash"` // SHA-256 of the recovery key
	Created    time.Time `json:"created"`
	GuestSince time.Time `json:"guestSince"`
	After      time.Time `json:"after,omitzero"` // like profileRow.After, but only for the user's own deletions
}

func recoveryBucket(bucket byte) string { return fmt.Sprintf("recovery/%02x/", bucket) }

func recoveryRowKey(u rotunda.UserID) string {
	return recoveryBucket(sha256.Sum256([]byte(u))[0]) + string(u)
}

// SetRecoveryKey replaces the recovery key of the guest c, and stops their profile from expiring. It returns the key's creation
// time. Errors: ErrUnavailable, ErrUnknownOutcome.
func (s *Store) SetRecoveryKey(ctx context.Context, c token.Claims, key string) (time.Time, error) {
	// The profile is written first, so that a failure leaves the previous key valid.
	if _, err := s.EditProfile(ctx, c.User, time.Time{}, func(p *Profile) { p.Kept = true }); err != nil {
		return time.Time{}, err
	}
	hash := sha256.Sum256([]byte(key))
	r := recoveryRow{Hash: hash[:], Created: s.now(), GuestSince: c.GuestCreated()}
	r.After, _ = s.Forgotten(c.User)
	value, err := json.Marshal(r)
	if err != nil {
		return time.Time{}, fmt.Errorf("encode a recovery row: %w", err)
	}
	return r.Created, s.retryRows(ctx, func(ctx context.Context) error {
		old, err := s.table.Get(ctx, recoveryRowKey(c.User))
		if err != nil {
			return fmt.Errorf("%w: %w", ErrUnavailable, err)
		}
		// The condition keeps a delayed write from replacing a newer key.
		update := eventlog.Update{If: old, Put: []eventlog.Row{{Key: old[0].Key, Value: value}}}
		if err = s.table.Update(ctx, update); err == nil {
			budget.Stored(ctx, budget.RowBytes(update))
		}
		return err
	})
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
	case s.Banned(owner.User):
		return token.Claims{}, ErrBanned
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
	return s.deleteRows(ctx, recoveryBucket(bucket), func(row eventlog.Row) bool { return s.decodeRecovery(row).Hash == nil })
}
