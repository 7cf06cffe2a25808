package eventlog

import (
	"context"
	"errors"
	"fmt"
	"time"

	"rotunda"
	"rotunda/internal/wait"
)

const (
	// answerMax is how long Commit waits for the answer to one append before it gives the same again.
	answerMax = 600 * time.Millisecond
	// againWait is between two of them.
	againWait = 100 * time.Millisecond
)

// Commit appends b and does not return before it is known whether b is in the log, or ctx ends (ErrUnknown). After any other error
// nothing of b is or will be in the log; after ErrConflict the chain has moved past the place where it belonged.
func Commit(ctx context.Context, log Log, chain rotunda.RoomID, b Batch) error {
	for unknown := false; ; {
		actx, cancel := context.WithTimeout(ctx, Timeout(log, answerMax))
		_, err := log.Append(actx, chain, b)
		cancel()
		switch {
		case err == nil:
			return nil
		case errors.Is(err, ErrUnknown):
			unknown = true
		case !unknown:
			return err
		case errors.Is(err, ErrConflict): // with itself, or with somebody else
			entries, _, failed := log.Read(ctx, chain, b.After, 1)
			if failed == nil && len(entries) == 1 && entries[0].ID == b.Records[0].ID {
				return nil
			}
			if failed == nil {
				return err
			}
		}
		if !wait.Sleep(ctx, againWait) {
			return fmt.Errorf("room %s: %w", chain, ErrUnknown)
		}
	}
}
