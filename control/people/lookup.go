package people

import (
	"context"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda"
	"rotunda/control/avatar"
	"rotunda/control/eventlog"
	"rotunda/internal/wait"
)

const (
	// lookupTimeout is how long a request waits for a profile.
	lookupTimeout = time.Second
	// loadEvery is the least interval between background reads, so that a crowd shares them.
	loadEvery = 100 * time.Millisecond
	// loadsMax limits the concurrent background reads.
	loadsMax = 8
)

// Profile returns a user's profile, and whether they have one. It does not block. If the profile is not cached, Profile
// starts to read it and meanwhile returns a hidden one, so that nobody is listed against their wish. Call Load first to wait.
func (s *Store) Profile(u rotunda.UserID) (p Profile, ok bool) {
	if u == "" {
		return Profile{}, false
	}
	s.stream.View(func(st *State) {
		row, known := s.cache.get(u)
		p, ok = st.profile(u, row, s.cfg.Now())
		if _, inStream := st.Profiles[u]; !known && !inStream {
			p.Hidden = true
		}
	})
	return p, ok
}

// Load caches the profiles of the users. After an error, which wraps ErrUnavailable, at least one of them is unknown.
func (s *Store) Load(ctx context.Context, users ...rotunda.UserID) error {
	users = slices.DeleteFunc(slices.Clone(users), func(u rotunda.UserID) bool { return u.Valid() != nil || !s.cache.outdated(u) })
	if len(users) == 0 {
		return nil
	}
	err := ErrUnavailable
	if s.cfg.Available() {
		err = s.load(ctx, lookupTimeout, users)
	}
	if slices.ContainsFunc(users, func(u rotunda.UserID) bool { _, known := s.cache.get(u); return !known }) {
		return err
	}
	return nil // an outdated profile is better than none
}

func (s *Store) load(ctx context.Context, timeout time.Duration, users []rotunda.UserID) error {
	reads, ctx := errgroup.WithContext(ctx)
	reads.SetLimit(loadsMax)
	for batch := range slices.Chunk(users, eventlog.RowsMax) {
		reads.Go(func() error {
			ctx, cancel := context.WithTimeout(ctx, s.timeout(timeout))
			defer cancel()
			_, err := s.readRows(ctx, batch...)
			return err
		})
	}
	return reads.Wait()
}

// NoteNew records that a user ID was just created, which saves a read of its profile.
func (s *Store) NoteNew(u rotunda.UserID) {
	s.cache.store(s.cache.beginRead([]rotunda.UserID{u}), profileRow{user: u})
}

// loadWanted reads the profiles that Profile did not have, until ctx ends.
func (s *Store) loadWanted(ctx context.Context) error {
	for wait.Receive(ctx, s.cache.wake) {
		_ = s.load(ctx, writeMax, s.cache.takeWanted()) // the next use of a profile requests it again
		wait.Sleep(ctx, loadEvery)
	}
	return nil
}

// watchRows invalidates the cached rows that change, until ctx ends.
func (s *Store) watchRows(ctx context.Context) error {
	for ctx.Err() == nil {
		_ = s.table.Watch(ctx, userPrefix, func(changes []eventlog.RowChange) { s.rowsChanged(ctx, changes) }) // it fails only if the log is closed
		wait.Sleep(ctx, time.Second)
	}
	return nil
}

func (s *Store) rowsChanged(ctx context.Context, changes []eventlog.RowChange) {
	if changes == nil {
		s.cache.reset()
	}
	s.Reports.RowsChanged(ctx, changes)
	for _, c := range changes {
		switch picture, isPicture := strings.CutPrefix(c.Key, picturePrefix); {
		case strings.HasPrefix(c.Key, profilePrefix):
			s.cache.invalidate(userOfKey(c.Key))
		case isPicture && c.Deleted && s.cfg.PictureRemoved != nil:
			hash, _, _ := strings.Cut(picture, "/")
			s.cfg.PictureRemoved(avatar.Hash(hash))
		}
	}
}
