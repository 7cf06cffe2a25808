package control

import (
	"context"
	"errors"
	"maps"

	"rotunda"
	"rotunda/control/eventlog"
)

// RestrictedElsewhere returns the listed and archived rooms that this node cannot read, with the regions that they are restricted to.
func (c *Control) RestrictedElsewhere(ctx context.Context) (map[rotunda.RoomID]rotunda.Fence, error) {
	c.locks.mu.Lock()
	all := maps.Clone(c.locks.away)
	c.locks.mu.Unlock()
	err := eventlog.ScanAll(ctx, c.cfg.Log.Table(ArchiveStream), archivedPrefix, eventlog.ScanMax, func(rows []eventlog.Row) error {
		for _, row := range rows {
			if id := rotunda.RoomID(row.Key[len(archivedPrefix) : len(row.Key)-1]); id.Fenced() {
				_, err := c.readArchived(id, row.Value)
				if outside, ok := errors.AsType[*Outside](err); ok {
					all[id] = outside.Fence
				}
			}
		}
		return nil
	})
	return all, err
}
