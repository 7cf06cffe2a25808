package store

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"

	"rotunda"
)

// Derivation describes a file that is made from the result of Store.File. It is evicted like the recording's file and deleted with it.
type Derivation struct {
	Name string // identifies all other inputs of Write
	Slow bool   // the file takes minutes to build, and uses a separate queue
	// Write may outlive the request, and must not call the Store. ctx ends when the Store stops. If Write fails, nothing is cached.
	Write func(ctx context.Context, dst io.Writer, src *os.File) error
}

func (d Derivation) stem(base *os.File) string { return base.Name() + "+" + Digest(d.Name) }

// Derived opens a derived file, and builds it if it is not cached. Its errors are those of Download and d.Write.
func (s *Store) Derived(ctx context.Context, id rotunda.RoomID, language string, d Derivation) (CachedFile, error) {
	opened, err := s.builder.derived(ctx, id, language, d)
	return s.builder.download(id, opened, err)
}

// Prepare queues the build of a file that is derived from the floor, unless it is cached. It waits only for the floor's file.
func (s *Store) Prepare(ctx context.Context, id rotunda.RoomID, d Derivation) error {
	f, _, err := s.builder.startDerived(ctx, id, "", d)
	if f != nil {
		return f.Close()
	}
	return err
}

// derived opens a derived file, and builds it if it is not cached.
func (b *builder) derived(ctx context.Context, id rotunda.RoomID, language string, d Derivation) (*os.File, error) {
	for {
		f, j, err := b.startDerived(ctx, id, language, d)
		if j == nil {
			return f, err
		}
		if f, err := j.open(ctx); !errors.Is(err, errChanged) {
			return f, err
		}
	}
}

// startDerived opens a derived file if it is cached. Otherwise it returns the job that builds the file.
func (b *builder) startDerived(ctx context.Context, id rotunda.RoomID, language string, d Derivation) (*os.File, *job, error) {
	room, err := b.playable(ctx, id)
	if err != nil {
		return nil, nil, err
	}
	base, err := b.file(ctx, id, language) // the job keeps it open, because it may be evicted before the job starts
	if err != nil {
		return nil, nil, err
	}
	stem := d.stem(base)
	if f, err := b.disk.openCached(stem, false); !errors.Is(err, fs.ErrNotExist) {
		base.Close()
		return f, nil, err
	}
	queue := b.queueOf(language)
	if d.Slow {
		queue = &b.encodings
	}
	j, added, err := queue.submit(room.Owner, stem, func() (string, error) {
		defer base.Close()
		ctx, cancel := b.detach(ctx)
		defer cancel()
		if err := b.stillWanted(ctx, id, stem); err != nil {
			return "", err
		}
		return b.cache(id, func(w io.Writer) error { return d.Write(ctx, w, base) }, func(hash string) (string, error) { return stem + "=" + hash, nil })
	})
	if !added {
		base.Close()
	}
	return nil, j, err
}

// detach returns a context that ends with the Store instead of the request, so that a file is cached for the next request.
func (b *builder) detach(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	go func() {
		select {
		case <-b.stopped:
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}

// HasDerived reports whether the cache has a derived file.
func (s *Store) HasDerived(ctx context.Context, id rotunda.RoomID, language string, d Derivation) bool {
	base, err := s.File(ctx, id, language)
	if err != nil {
		return false
	}
	defer base.Close()
	f, err := s.disk.openCached(d.stem(base), false)
	return err == nil && f.Close() == nil
}
