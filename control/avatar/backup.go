package avatar

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"rotunda"
)

// exportParallel is how many avatars a backup fetches at a time.
const exportParallel = 16

// Shown is an avatar that a profile shows, with a node that stores it.
type Shown struct {
	Hash   Hash
	Origin rotunda.NodeID
}

// Export calls visit with the file of each avatar, in order. It fetches those that this node lacks, without storing them,
// and returns the number that no node provides.
func (g *Store) Export(ctx context.Context, avatars []Shown, visit func(Hash, []byte) error) (missing int, err error) {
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
func (g *Store) find(ctx context.Context, a Shown) []byte {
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
func (g *Store) Import(ctx context.Context, picture []byte, adopt func(context.Context, Hash, rotunda.NodeID) error) error {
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
