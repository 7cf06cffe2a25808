package people

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"rotunda"
	"rotunda/control/avatar"
	"rotunda/control/eventlog"
	"rotunda/control/logstate"
)

// Shown reports whether a profile has the avatar, and one of the nodes that received its upload. The error wraps ErrUnavailable.
func (s *Store) Shown(ctx context.Context, h avatar.Hash) (origin rotunda.NodeID, ok bool, err error) {
	s.stream.View(func(st *State) {
		p, shown := st.pictures[h]
		origin, ok = p.origin, shown
	})
	if ok {
		return origin, true, nil
	}
	if u, ok := s.cache.owner(h); ok && !s.cache.outdated(u) {
		if p, _ := s.Profile(u); p.Avatar == h {
			return p.Origin, true, nil
		}
	}
	if !s.cfg.Available() {
		return "", false, ErrUnavailable
	}
	ctx, cancel := context.WithTimeout(ctx, s.timeout(lookupTimeout))
	defer cancel()
	rows, err := s.table.Scan(ctx, pictureKey(h, ""), "", 1)
	if err != nil {
		return "", false, fmt.Errorf("look up an avatar: %w: %w", ErrUnavailable, err)
	}
	if len(rows) == 0 {
		return "", false, nil
	}
	return rotunda.NodeID(rows[0].Value), true, nil
}

// Avatars returns the avatars that profiles show, sorted by hash. The error wraps ErrUnavailable.
func (s *Store) Avatars(ctx context.Context) ([]avatar.Shown, error) {
	origins := map[avatar.Hash]rotunda.NodeID{}
	s.stream.View(func(st *State) {
		for h, p := range st.pictures {
			origins[h] = p.origin
		}
	})
	for after, more := "", true; more; {
		read, cancel := context.WithTimeout(ctx, s.timeout(writeMax))
		rows, err := s.table.Scan(read, picturePrefix, after, eventlog.ScanMax)
		cancel()
		if err != nil {
			return nil, fmt.Errorf("list the avatars: %w: %w", ErrUnavailable, err)
		}
		for _, row := range rows {
			hash, _, _ := strings.Cut(strings.TrimPrefix(row.Key, picturePrefix), "/")
			origins[avatar.Hash(hash)], after = rotunda.NodeID(row.Value), row.Key
		}
		more = len(rows) == eventlog.ScanMax
	}
	all := make([]avatar.Shown, 0, len(origins))
	for _, h := range slices.Sorted(maps.Keys(origins)) {
		all = append(all, avatar.Shown{Hash: h, Origin: origins[h]})
	}
	return all, nil
}

// MoveAvatar makes a node the origin of an avatar in all profiles that show it.
func (s *Store) MoveAvatar(ctx context.Context, h avatar.Hash, to rotunda.NodeID) error {
	return eventlog.ScanAll(ctx, s.table, pictureKey(h, ""), rowsPerUpdate, func(owners []eventlog.Row) error {
		users := make([]rotunda.UserID, len(owners))
		for i, row := range owners {
			users[i] = userOfKey(row.Key)
		}
		return logstate.RetryRows(ctx, s.timeout(2*writeMax), func(ctx context.Context) error {
			rows, err := s.readRows(ctx, users...)
			var update eventlog.Update
			for _, row := range rows {
				if next := row; row.Avatar == h {
					next.Origin = to
					err = errors.Join(err, row.replace(&update, &next))
				}
			}
			if err != nil {
				return err
			}
			return s.table.Update(ctx, update)
		})
	})
}
