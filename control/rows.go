package control

import (
	"context"

	"rotunda"
	"rotunda/control/residency"
	"rotunda/control/room"
)

// SealRow prepares a value for a row of a room's table. It encrypts the value if the room is restricted to regions. This
// node must have loaded the room.
func (c *Control) SealRow(id rotunda.RoomID, value []byte) ([]byte, error) {
	return c.seal(id, residency.Row, 0, value)
}

// OpenRow is the reverse of SealRow.
func (c *Control) OpenRow(id rotunda.RoomID, sealed []byte) ([]byte, error) {
	return c.unseal(id, residency.Row, 0, sealed)
}

// pruneRows calls Config.PruneRows, if it is set.
func (m *maintenance) pruneRows(ctx context.Context, s *room.State) error {
	if m.cfg.PruneRows == nil {
		return nil
	}
	return m.cfg.PruneRows(ctx, s)
}
