package people

import (
	"context"
	"fmt"

	"rotunda"
	"rotunda/control/eventlog"
)

// EachName calls visit with the name in every stored profile, including hidden ones. It reads all profiles from the log. The
// error wraps ErrUnavailable.
func (s *Store) EachName(ctx context.Context, visit func(u rotunda.UserID, name string)) error {
	if !s.cfg.Available() {
		return ErrUnavailable
	}
	err := eventlog.ScanAll(ctx, s.table, profilePrefix, eventlog.ScanMax, func(page []eventlog.Row) error {
		for _, stored := range page {
			row, p, ok := decodeRow(stored), Profile{}, false
			if s.stream.View(func(st *State) { p, ok = st.profile(row.user, row, s.cfg.Now()) }); ok {
				visit(row.user, p.Name)
			}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("read profiles: %w: %w", ErrUnavailable, err)
	}
	return nil
}
