package directory

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/expiry"
	"rotunda/control/lobby"
	"rotunda/control/room"
)

// The directory, which every node keeps in memory, has only the newest ended rooms. The others move to the archive, a
// table that nodes read on demand. A room is written to the archive before it leaves the directory, so it is always in at
// least one of them. Any new event lists it in the directory again, and that entry overrides its rows.
//
// Every row holds the room's summary, sealed as in the directory. The key room/ID/ finds a room, and package lobby
// defines the keys of the lists.

// ArchiveStream names the archive's table. The stream itself has no entries.
const ArchiveStream rotunda.RoomID = "_archive"

// ArchivedPrefix is the key prefix under which every archived room has one row.
const ArchivedPrefix = "room/"

func archivedKey(id rotunda.RoomID) string { return ArchivedPrefix + string(id) + "/" }

// archivedRoom returns the room to which a row of the archive belongs.
func archivedRoom(key string) rotunda.RoomID {
	key = strings.TrimSuffix(key, "/")
	return rotunda.RoomID(key[strings.LastIndexByte(key, '/')+1:])
}

// listingOver reports whether an ended room is too old to be listed.
func (d *Directory) listingOver(s *room.Summary, now time.Time) bool {
	return UnlistedAt(s, expiry.Horizon{Time: now, Retention: d.cfg.Retention})
}

// UnlistedAt is like listingOver, by the time and the settings of h.
func UnlistedAt(s *room.Summary, h expiry.Horizon) bool {
	return h.Time.Sub(*s.EndedAt) >= lobby.EndedFor && (!s.Replay && !s.Recorded || s.RecordingExpired(h.Time, h.Replays))
}

// Unlist removes a room whose last event is seq from both the archive and the directory.
func (d *Directory) Unlist(ctx context.Context, id rotunda.RoomID, seq uint64) error {
	if err := d.ReplaceArchived(ctx, id, nil, func(old *lobby.Entry) bool { return old.Seq <= seq }); err != nil {
		return err
	}
	return d.Retire(ctx, id, seq)
}

// Retire removes a room from the directory. It fails with eventlog.ErrConflict unless its last event is seq.
func (d *Directory) Retire(ctx context.Context, id rotunda.RoomID, seq uint64) error {
	head, err := d.cfg.Log.Head(ctx, id)
	if err != nil {
		return err
	}
	if head.Seq != seq {
		return fmt.Errorf("room %s has changed: %w", id, eventlog.ErrConflict)
	}
	if err := d.cfg.Log.Retire(ctx, id, head); err != nil {
		return err
	}
	d.noteRetired(id, seq) // the watch can miss a short-lived head
	return nil
}

// ReplaceArchived replaces a room's rows with those of next, or deletes them if next is nil. It leaves existing rows alone
// unless obsolete returns true for them.
func (d *Directory) ReplaceArchived(ctx context.Context, id rotunda.RoomID, next *lobby.Entry, obsolete func(*lobby.Entry) bool) error {
	table := d.cfg.Log.Table(ArchiveStream)
	rows, err := table.Get(ctx, archivedKey(id))
	if err != nil || rows[0].Version == 0 && next == nil {
		return err
	}
	update, keys := eventlog.Update{If: rows}, []string(nil)
	if next != nil {
		value, err := d.cfg.Encode(next.Summary)
		if err != nil {
			return err
		}
		keys = append(next.ArchiveKeys(), archivedKey(id))
		for _, key := range keys {
			update.Put = append(update.Put, eventlog.Row{Key: key, Value: value})
		}
		if next.Recorded && !id.Fenced() {
			keys = append(keys, recordedKey(id))
			update.Put = append(update.Put, eventlog.Row{Key: recordedKey(id)})
		}
	}
	if rows[0].Version != 0 {
		old, err := d.readArchived(id, rows[0].Value)
		if err != nil || !obsolete(old) {
			return err
		}
		oldKeys := append(old.ArchiveKeys(), archivedKey(id), recordedKey(id))
		update.Delete = slices.DeleteFunc(oldKeys, func(key string) bool { return slices.Contains(keys, key) })
	}
	return table.Update(ctx, update)
}

// readArchived decodes a row of the archive. The error is *residency.Outside for a room of other regions.
func (d *Directory) readArchived(id rotunda.RoomID, value []byte) (*lobby.Entry, error) {
	s, err := d.cfg.Decode(id, value)
	if err == nil && (s.ID != id || s.EndedAt == nil) {
		err = fmt.Errorf("room %s: invalid row in the archive: %w", id, eventlog.ErrBroken)
	}
	if err != nil {
		return nil, err
	}
	return lobby.NewEntry(s, nil), nil
}
