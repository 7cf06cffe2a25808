package directory

import (
	"context"
	"errors"
	"maps"

	"rotunda"
	"rotunda/control/eventlog"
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
	err := eventlog.ScanAll(ctx, d.cfg.Log.Table(ArchiveStream), ArchivedPrefix, eventlog.ScanMax, func(rows []eventlog.Row) error {
		for _, row := range rows {
			if id := rotunda.RoomID(row.Key[len(ArchivedPrefix) : len(row.Key)-1]); id.Fenced() {
				_, err := d.readArchived(id, row.Value)
				if outside, ok := errors.AsType[*residency.Outside](err); ok {
					all[id] = outside.Fence
				}
			}
		}
		return nil
	})
	return all, err
}
