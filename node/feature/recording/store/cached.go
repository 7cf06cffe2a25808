package store

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"rotunda"
)

// CachedFile is an open file of a recording. The caller closes File.
type CachedFile struct {
	File *os.File
	// ETag identifies the content and is the same on every node. It has no quotes.
	ETag string
	// Complete is false if segments may be missing because a node or the object store was unreachable.
	Complete bool
}

// cachedFile describes a file that the store has opened.
func cachedFile(f *os.File, err error) (CachedFile, error) {
	if errors.Is(err, fs.ErrNotExist) { // deleted while it was being opened
		err = ErrNone
	}
	if err != nil {
		return CachedFile{}, err
	}
	etag, complete := Describe(f)
	return CachedFile{File: f, ETag: etag, Complete: complete}, nil
}

// Download is like File, for a file that a user keeps. It fails if the file lacks segments that could not be read just now,
// because podcast apps do not download an episode twice.
func (s *Store) Download(ctx context.Context, id rotunda.RoomID, language string) (CachedFile, error) {
	opened, err := s.File(ctx, id, language)
	return s.builder.download(id, opened, err)
}

// download applies the rule of Store.Download to a file that was just opened.
func (b *builder) download(id rotunda.RoomID, opened *os.File, err error) (CachedFile, error) {
	f, err := cachedFile(opened, err)
	if err == nil && !f.Complete && b.withholds(id) {
		f.File.Close()
		return CachedFile{}, fmt.Errorf("some segments cannot be read: %w", ErrUnavailable)
	}
	return f, err
}

// Index returns the index of the result of File, and whether that file is complete. Its errors are those of File.
func (s *Store) Index(ctx context.Context, id rotunda.RoomID, language string) (index Index, complete bool, err error) {
	f, err := cachedFile(s.File(ctx, id, language))
	if err != nil {
		return index, false, err
	}
	defer f.File.Close()
	index, _, err = IndexOf(f.File)
	return index, f.Complete, err
}

// Playable returns the log's record of a room, or ErrNone if none of its audio may be played.
func (s *Store) Playable(ctx context.Context, id rotunda.RoomID) (Room, error) {
	return s.builder.playable(ctx, id)
}

// Unchanged reports whether File would still build the file of r, which is a result of Playable.
func (s *Store) Unchanged(ctx context.Context, id rotunda.RoomID, r Room) bool {
	return s.builder.stillWanted(ctx, id, s.disk.cacheStem(id, r)) == nil
}

// Cached opens the floor's file for r, which is a result of Playable. Unlike File, it fails if the file is not cached.
func (s *Store) Cached(id rotunda.RoomID, r Room) (*os.File, error) {
	stem := s.disk.cacheStem(id, r)
	f, err := openCached(stem)
	if errors.Is(err, fs.ErrNotExist) {
		return openCached(stem + partSuffix)
	}
	return f, err
}
