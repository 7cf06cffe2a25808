package logstate

import (
	"context"
	"errors"
	"fmt"
	"time"

	"rotunda/control/eventlog"
)

// rowAttemptsMax limits the attempts of a write that conflicts with others.
const rowAttemptsMax = 8

// RetryRows calls attempt until it neither conflicts with another write nor has an unknown outcome. attempt must recognize its
// own earlier write. RetryRows converts the errors of the log to ErrUnavailable or ErrUnknownOutcome.
func RetryRows(ctx context.Context, timeout time.Duration, attempt func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	failure := ErrUnavailable
	for range rowAttemptsMax {
		switch err := attempt(ctx); {
		case errors.Is(err, ErrUnavailable), errors.Is(err, eventlog.ErrUnavailable):
			return fmt.Errorf("%w: %v", failure, err)
		case errors.Is(err, eventlog.ErrUnknown):
			failure = ErrUnknownOutcome
		case !errors.Is(err, eventlog.ErrConflict):
			return err
		}
	}
	return fmt.Errorf("too many conflicting writes: %w", failure)
}
