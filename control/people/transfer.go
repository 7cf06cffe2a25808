package people

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"time"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/control/budget"
	"rotunda/control/eventlog"
	"rotunda/control/logstate"
)

// transferRow is the value of the row transfer/<bucket>/<user>. It describes the guest's latest transfer token.
type transferRow struct {
	ID      string    `json:"jti"`
	Expires time.Time `json:"expires"`
}

func transferBucket(bucket byte) string { return fmt.Sprintf("transfer/%02x/", bucket) }

func transferRowKey(u rotunda.UserID) string {
	return transferBucket(sha256.Sum256([]byte(u))[0]) + string(u)
}

// decodeTransfer returns the zero value if the row is missing or damaged.
func decodeTransfer(row eventlog.Row) (r transferRow) {
	if json.Unmarshal(row.Value, &r) != nil {
		return transferRow{}
	}
	return r
}

// SetTransfer records a new transfer token, so that Redeem refuses the guest's earlier ones. Errors: ErrUnavailable, ErrUnknownOutcome.
func (s *Store) SetTransfer(ctx context.Context, c token.Claims) error {
	value, err := json.Marshal(transferRow{c.ID, c.Expires})
	if err != nil {
		return fmt.Errorf("encode a transfer row: %w", err)
	}
	return logstate.RetryRows(ctx, s.timeout(2*writeMax), func(ctx context.Context) error {
		rows, err := s.table.Get(ctx, transferRowKey(c.User))
		if err != nil {
			return fmt.Errorf("%w: %w", ErrUnavailable, err)
		}
		// The condition keeps a delayed write from replacing a newer token.
		update := eventlog.Update{If: rows, Put: []eventlog.Row{{Key: rows[0].Key, Value: value}}}
		if err = s.table.Update(ctx, update); err == nil {
			budget.Stored(ctx, budget.RowBytes(update))
		}
		return err
	})
}

// Redeem revokes a transfer token, and fails if it is already revoked or replaced. Unlike Revoke it always needs the log, so only
// one of several concurrent calls succeeds. Errors: ErrRevoked, ErrBanned, ErrFull, ErrUnavailable, ErrUnknownOutcome.
func (s *Store) Redeem(ctx context.Context, c token.Claims) error {
	limited, cancel := context.WithTimeout(ctx, s.timeout(writeMax))
	defer cancel()
	rows, err := s.table.Get(limited, transferRowKey(c.User))
	if err != nil {
		return fmt.Errorf("read a transfer row: %w: %w", ErrUnavailable, err)
	}
	if decodeTransfer(rows[0]).ID != c.ID {
		return ErrRevoked
	}
	_, err = s.append(ctx, rand.Text(), FactRevoked, func(st *State, now time.Time) (Fact, error) {
		if err := s.refused(st, c); err != nil {
			return Fact{}, err
		}
		if len(st.Revoked) >= revokedMax/2 { // leave room for the operator's revocations
			return Fact{}, fmt.Errorf("revoked tokens: %w", ErrFull)
		}
		return Fact{At: now, By: c.User, Token: c.ID, Until: c.Expires.UTC()}, nil
	})
	return err
}

// sweepTransfers deletes the rows of one bucket whose tokens have expired.
func (s *Store) sweepTransfers(ctx context.Context, bucket byte) error {
	return s.deleteRows(ctx, transferBucket(bucket), func(row eventlog.Row) bool {
		return decodeTransfer(row).Expires.Add(token.Leeway).Before(s.cfg.Now())
	})
}
