package people

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
)

// The stream forgets the deletion of a profile after forgottenLife, but a published replay can hold its host's name for longer. The row
// deleted/<bucket>/<user> therefore keeps the time of the deletion for as long as the user has rooms.

const (
	deletedPrefix = "deleted/"
	// deletedRowAge is the age from which a deletion is copied to its row.
	deletedRowAge = forgottenLife - 14*24*time.Hour
)

func deletedBucket(bucket byte) string { return fmt.Sprintf("%s%02x/", deletedPrefix, bucket) }

func deletedRowKey(u rotunda.UserID) string {
	return deletedBucket(sha256.Sum256([]byte(u))[0]) + string(u)
}

// CurrentName returns the name in a user's profile. If there is none, it returns known, which is the name that the user had at the
// given time, or "" if their profile has been deleted since. The error wraps ErrUnavailable, and the name is then based on cached data.
func (s *Store) CurrentName(ctx context.Context, u rotunda.UserID, known string, at time.Time) (string, error) {
	err := s.Load(ctx, u)
	if p, _ := s.Profile(u); p.Name != "" {
		return p.Name, err
	}
	deleted := s.Deleted(u)
	if deleted.IsZero() && err == nil && known != "" && s.cfg.Now().Sub(at) > deletedRowAge {
		deleted, err = s.readTime(ctx, deletedRowKey(u))
	}
	if !deleted.IsZero() && !deleted.Before(at) {
		return "", err
	}
	return known, err
}

// sweepDeletions copies the old deletions of one bucket from the stream to rows, and deletes the rows of users who have no rooms.
func (s *Store) sweepDeletions(ctx context.Context, bucket byte) error {
	if s.cfg.HasRooms == nil {
		return nil
	}
	old := map[rotunda.UserID]time.Time{}
	s.stream.View(func(st *State) {
		for _, deletions := range []map[rotunda.UserID]time.Time{st.Forgotten, st.Cleared} {
			for u, at := range deletions {
				if s.cfg.Now().Sub(at) > deletedRowAge && sha256.Sum256([]byte(u))[0] == bucket {
					old[u] = st.deletedAt(u)
				}
			}
		}
	})
	maps.DeleteFunc(old, func(u rotunda.UserID, _ time.Time) bool { return !s.cfg.HasRooms(ctx, u) })
	for u, at := range old {
		row := eventlog.Row{Key: deletedRowKey(u), Value: []byte(at.UTC().Format(time.RFC3339Nano))}
		if err := s.table.Update(ctx, eventlog.Update{Put: []eventlog.Row{row}}); err != nil {
			return err
		}
	}
	return s.deleteRows(ctx, deletedBucket(bucket), func(row eventlog.Row) bool { return !s.cfg.HasRooms(ctx, userOfKey(row.Key)) })
}
