package directory

import (
	"context"
	"errors"
	"maps"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/lobby"
	"rotunda/control/residency"
)

// Outside returns the regions of a room in the directory that this node cannot read, and nil for any other room.
func (d *Directory) Outside(id rotunda.RoomID) rotunda.Fence {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.outside[id]
}

// HasRoomsElsewhere reports whether the log has rooms that this node cannot read because they are restricted to other regions.
func (d *Directory) HasRoomsElsewhere() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.outside) > 0
}

// RestrictedElsewhere returns the listed and archived rooms that this node cannot read, with the regions that they are restricted to.
func (d *Directory) RestrictedElsewhere(ctx context.Context) (map[rotunda.RoomID]rotunda.Fence, error) {
	d.mu.Lock()
	all := maps.Clone(d.outside)
	d.mu.Unlock()
	err := eventlog.ScanAll(ctx, d.cfg.Log.Table(ArchiveStream), lobby.RestrictedPrefix, eventlog.ScanMax, func(rows []eventlog.Row) error {
		for _, row := range rows {
			id := archivedRoom(row.Key)
			_, err := d.readArchived(id, row.Value)
			outside, ok := errors.AsType[*residency.Outside](err)
			if ok {
				all[id] = outside.Fence
			}
		}
		return nil
	})
	return all, err
}
