package people

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"rotunda"
	"rotunda/control/eventlog"
)

// exportParallel is how many avatars a backup fetches at a time.
const exportParallel = 16

// ShownAvatar is an avatar that a profile shows, with a node that stores it.
type ShownAvatar struct {
	Hash   Hash
	Origin rotunda.NodeID
}

// Avatars returns the avatars that profiles show, sorted by hash. The error wraps ErrUnavailable.
func (s *Store) Avatars(ctx context.Context) ([]ShownAvatar, error) {
	origins := map[Hash]rotunda.NodeID{}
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
			origins[Hash(hash)], after = rotunda.NodeID(row.Value), row.Key
		}
		more = len(rows) == eventlog.ScanMax
	}
	all := make([]ShownAvatar, 0, len(origins))
	for _, h := range slices.Sorted(maps.Keys(origins)) {
		all = append(all, ShownAvatar{h, origins[h]})
	}
	return all, nil
}

// MoveAvatar makes a node the origin of an avatar in all profiles that show it.
func (s *Store) MoveAvatar(ctx context.Context, h Hash, to rotunda.NodeID) error {
	return eventlog.ScanAll(ctx, s.table, pictureKey(h, ""), rowsPerUpdate, func(owners []eventlog.Row) error {
		users := make([]rotunda.UserID, len(owners))
		for i, row := range owners {
			users[i] = userOfKey(row.Key)
		}
		return s.retryRows(ctx, func(ctx context.Context) error {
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

// Export calls visit with the file of each avatar, in order. It fetches those that this node lacks, without storing them,
// and returns the number that no node provides.
func (g *Gallery) Export(ctx context.Context, avatars []ShownAvatar, visit func(Hash, []byte) error) (missing int, err error) {
	for batch := range slices.Chunk(avatars, exportParallel) {
		files := make([][]byte, len(batch))
		var fetches errgroup.Group
		for i, a := range batch {
			fetches.Go(func() error {
				files[i] = g.find(ctx, a)
				return ctx.Err()
			})
		}
		if err := fetches.Wait(); err != nil {
			return missing, err
		}
		for i, file := range files {
			if file == nil {
				missing++
			} else if err := visit(batch[i].Hash, file); err != nil {
				return missing, err
			}
		}
	}
	return missing, nil
}

// find returns an avatar from this node or a peer, or nil.
func (g *Gallery) find(ctx context.Context, a ShownAvatar) []byte {
	if picture, err := g.Here(a.Hash); err == nil {
		return picture
	}
	for _, m := range g.peers(a.Origin) {
		if picture, err := g.ask(ctx, m, a.Hash); err == nil {
			return picture
		}
	}
	return nil
}

// Import stores an avatar from a backup, unless no profile shows it or its origin still provides it. Before that, it calls
// adopt to make this node the origin, so that peers ask this node and the file is not evicted.
func (g *Gallery) Import(ctx context.Context, picture []byte, adopt func(context.Context, Hash, rotunda.NodeID) error) error {
	h := HashOf(picture)
	origin, shown, err := g.cfg.Shown(ctx, h)
	if err != nil || !shown {
		return err
	}
	if origin != g.cfg.Self {
		if peers := g.peers(origin); len(peers) > 0 && peers[0].ID == origin {
			if _, err := g.ask(ctx, peers[0], h); err == nil {
				return nil
			}
		}
		if err := adopt(ctx, h, g.cfg.Self); err != nil {
			return err
		}
	}
	return g.keep(ctx, h, picture, false)
}
