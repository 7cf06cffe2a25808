package recording

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"

	"rotunda"
	"rotunda/node/audio/mp4"
)

// derivation describes a file that is made from the result of Store.File. It is evicted like the recording's file and deleted with it.
type derivation struct {
	name  string // identifies all other inputs of write
	queue *buildQueue
	// write may outlive the request, and must not call the Store. If it fails, nothing is cached.
	write func(dst io.Writer, src *os.File) error
}

func (d derivation) stem(base *os.File) string { return base.Name() + "+" + digest(d.name) }

// MP4 returns the floor as an MP4 file for players that do not support Ogg.
func (s *Store) MP4(ctx context.Context, id rotunda.RoomID) (*os.File, error) {
	return s.builder.derived(ctx, id, "", derivation{"m4a", &s.builder.replays, func(dst io.Writer, src *os.File) error { return mp4.Write(dst, src) }})
}

// derived opens a derived file, and builds it if it is not cached.
func (b *builder) derived(ctx context.Context, id rotunda.RoomID, language string, d derivation) (*os.File, error) {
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
func (b *builder) startDerived(ctx context.Context, id rotunda.RoomID, language string, d derivation) (*os.File, *job, error) {
	room, err := b.playable(ctx, id)
	if err != nil {
		return nil, nil, err
	}
	base, err := b.file(ctx, id, language) // the job keeps it open, because it may be evicted before the job starts
	if err != nil {
		return nil, nil, err
	}
	stem := d.stem(base)
	if f, err := openCached(stem); !errors.Is(err, fs.ErrNotExist) {
		base.Close()
		return f, nil, err
	}
	j, added, err := d.queue.submit(room.Owner, stem, func() (string, error) {
		defer base.Close()
		if err := b.stillWanted(context.WithoutCancel(ctx), id, stem); err != nil {
			return "", err
		}
		return b.cache(id, func(w io.Writer) error { return d.write(w, base) }, func(hash string) (string, error) { return stem + "=" + hash, nil })
	})
	if !added {
		base.Close()
	}
	return nil, j, err
}

// hasDerived reports whether the cache has a derived file.
func (b *builder) hasDerived(ctx context.Context, id rotunda.RoomID, language string, d derivation) bool {
	base, err := b.file(ctx, id, language)
	if err != nil {
		return false
	}
	defer base.Close()
	f, err := openCached(d.stem(base))
	return err == nil && f.Close() == nil
}
