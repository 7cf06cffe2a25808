package directory

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/lobby"
	"rotunda/control/room"
)

// recordedPrefix starts the keys of the index of archived recordings. It omits the rooms that are restricted to regions. Its rows are
// empty, because releases up to 0.9.0 leave them behind when they erase a room.
const recordedPrefix = "recorded/"

func recordedKey(id rotunda.RoomID) string { return recordedPrefix + string(id) + "/" }

// Recordings returns the ended rooms that have a recording, in no particular order and possibly twice. After an error, the list is incomplete.
func (d *Directory) Recordings(ctx context.Context) (ids []rotunda.RoomID, err error) {
	add := func(e *lobby.Entry) {
		if e.Recorded || e.Replay { // the summaries of early releases lack Recorded
			ids = append(ids, e.ID)
		}
	}
	listed := d.List(room.Ended)
	for _, e := range listed.Entries() {
		add(e)
	}
	err = d.eachRow(ctx, recordedPrefix, func(row eventlog.Row) { ids = append(ids, archivedRoom(row.Key)) })
	if err == nil {
		err = d.EachArchived(ctx, lobby.RestrictedPrefix, add)
	}
	return ids, err
}

// ScanRecordings reads the whole archive, and returns the rooms with a recording that this node can read. It also repairs the index of
// recordings, which releases up to 0.9.0 do not maintain.
func (d *Directory) ScanRecordings(ctx context.Context) (all []room.Summary, err error) {
	obsolete := map[string]eventlog.Row{}
	err = d.eachRow(ctx, recordedPrefix, func(row eventlog.Row) { obsolete[row.Key] = row })
	if err != nil {
		return nil, err
	}
	var missing []eventlog.Row
	err = d.eachRow(ctx, ArchivedPrefix, func(row eventlog.Row) {
		id := archivedRoom(row.Key)
		if !id.Fenced() && !bytes.Contains(row.Value, []byte(`"recorded":true`)) { // saves decoding the row
			return
		}
		found := d.decodeArchived([]eventlog.Row{row})
		if len(found) == 0 || !found[0].Recorded {
			return
		}
		all = append(all, found[0].Summary)
		key := recordedKey(id)
		if !id.Fenced() && obsolete[key].Version == 0 {
			missing = append(missing, eventlog.Row{Key: key})
		}
		delete(obsolete, key)
	})
	if err != nil {
		return nil, err
	}
	for batch := range slices.Chunk(missing, eventlog.RowsMax) {
		d.repairIndex(ctx, eventlog.Update{Put: batch})
	}
	for key, row := range obsolete {
		d.repairIndex(ctx, eventlog.Update{If: []eventlog.Row{row}, Delete: []string{key}}) // the room may have been archived again
	}
	return all, nil
}

// repairIndex applies an update. After a failure, the next scan tries again.
func (d *Directory) repairIndex(ctx context.Context, u eventlog.Update) {
	ctx, cancel := context.WithTimeout(ctx, d.cfg.Timeout())
	defer cancel()
	err := d.cfg.Log.Table(ArchiveStream).Update(ctx, u)
	if err != nil && !errors.Is(err, eventlog.ErrConflict) {
		d.cfg.Logger.Warn("cannot repair the index of archived recordings", "error", err)
	}
}
