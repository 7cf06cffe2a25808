package people

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/avatar"
	"rotunda/control/eventlog"
)

// The table of the user stream has these rows:
//
//	user/profile/<bucket>/<user>  a profileRow as JSON; the bucket is the first byte of the user ID's SHA-256, in hex
//	user/picture/<hash>/<user>    the ID of the node that received the avatar; written together with the profile
//
// The buckets keep each scan short.
const (
	userPrefix    = "user/"
	profilePrefix = userPrefix + "profile/"
	picturePrefix = userPrefix + "picture/"
	buckets       = 256
)

func bucketPrefix(bucket byte) string { return fmt.Sprintf("%s%02x/", profilePrefix, bucket) }

func profileKey(u rotunda.UserID) string {
	return bucketPrefix(sha256.Sum256([]byte(u))[0]) + string(u)
}

func pictureKey(h avatar.Hash, u rotunda.UserID) string {
	return picturePrefix + string(h) + "/" + string(u)
}

// userOfKey returns the user of a profile's or a picture's key.
func userOfKey(key string) rotunda.UserID {
	return rotunda.UserID(key[strings.LastIndexByte(key, '/')+1:])
}

// profileRow is a user's row. It describes a missing row if version is 0.
type profileRow struct {
	Profile
	// After is when the user's previous profile was deleted. A later deletion makes the row void, so that it stays deleted
	// if a backup brings it back.
	After time.Time `json:"after,omitzero"`
	// Writes identifies the latest edits, so that a repeated request is applied once.
	Writes []string `json:"writes,omitempty"`

	user    rotunda.UserID
	version int64
}

// unknownVersion is the version of a row that exists and has not been read.
const unknownVersion = -1

// decodeRow decodes a row. A damaged value counts as an empty, hidden profile, which its owner can overwrite.
func decodeRow(row eventlog.Row) profileRow {
	var r profileRow
	if row.Version != 0 && json.Unmarshal(row.Value, &r) != nil {
		r = profileRow{Hidden: true}
	}
	r.user, r.version = userOfKey(row.Key), row.Version
	return r
}

// live reports whether the row exists and is neither void nor expired.
func (r profileRow) live(st *State, now time.Time) bool {
	return r.version != 0 && !r.expired(now) && !st.deletedAt(r.user).After(r.After)
}

// replace adds to u the writes that replace the row with next, or delete it if next is nil.
func (r profileRow) replace(u *eventlog.Update, next *profileRow) error {
	key := profileKey(r.user)
	u.If = append(u.If, eventlog.Row{Key: key, Version: r.version})
	if r.Avatar != "" && (next == nil || next.Avatar != r.Avatar) {
		u.Delete = append(u.Delete, pictureKey(r.Avatar, r.user))
	}
	if next == nil {
		u.Delete = append(u.Delete, key)
		return nil
	}
	value, err := json.Marshal(next)
	if err != nil {
		return fmt.Errorf("encode a profile: %w", err)
	}
	u.Put = append(u.Put, eventlog.Row{Key: key, Value: value})
	if next.Avatar != "" {
		u.Put = append(u.Put, eventlog.Row{Key: pictureKey(next.Avatar, r.user), Value: []byte(next.Origin)})
	}
	return nil
}

// rowsPerUpdate is how many profiles fit into one update, since each may write three rows.
const rowsPerUpdate = eventlog.RowsMax / 3

// readRows reads the rows of up to eventlog.RowsMax users and caches them. The error wraps ErrUnavailable.
func (s *Store) readRows(ctx context.Context, users ...rotunda.UserID) ([]profileRow, error) {
	keys := make([]string, len(users))
	for i, u := range users {
		keys[i] = profileKey(u)
	}
	began := s.cache.beginRead(users)
	found, err := s.table.Get(ctx, keys...)
	if err != nil {
		return nil, fmt.Errorf("read profiles: %w: %w", ErrUnavailable, err)
	}
	rows := make([]profileRow, len(found))
	for i, row := range found {
		rows[i] = decodeRow(row)
	}
	s.cache.store(began, rows...)
	return rows, nil
}

// deleteDead deletes those of the rows that are void or expired. The error wraps eventlog.ErrConflict if one of them has
// changed since it was read.
func (s *Store) deleteDead(ctx context.Context, rows []profileRow) error {
	var u eventlog.Update
	horizon := s.horizon()
	for i, r := range rows {
		live := false
		s.stream.View(func(st *State) { live = r.live(st, horizon) })
		if r.version != 0 && !live {
			if err := r.replace(&u, nil); err != nil {
				return err
			}
		}
		if len(u.If) == rowsPerUpdate || i == len(rows)-1 && len(u.If) > 0 {
			if err := s.table.Update(ctx, u); err != nil {
				return err
			}
			u = eventlog.Update{}
		}
	}
	return nil
}
