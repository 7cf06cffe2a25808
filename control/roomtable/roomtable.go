// Package roomtable stores JSON values in a room's table in the control log's store. Values are sealed like the room's
// events, so only nodes in the room's regions can read them.
package roomtable

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/eventlog"
)

const (
	// BatchRows is the number of rows in one read or update. A row has at most 100 kB, and etcd accepts 1.5 MB.
	BatchRows = 12
	// timeout is the timeout for one read or update.
	timeout = 3 * time.Second
)

// Table is the table of one room. Errors of the store wrap control.ErrUnavailable and the store's own error.
type Table struct {
	Room  rotunda.RoomID
	Rooms *control.Control // must have loaded the room
	Rows  eventlog.Table
	// PageRows is the number of rows that Scan reads at a time. The default is BatchRows.
	PageRows int
}

func (t Table) storeError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("table of room %s: %w: %w", t.Room, control.ErrUnavailable, err)
}

// Encode returns a row with the sealed JSON encoding of v.
func (t Table) Encode(key string, v any) (eventlog.Row, error) {
	value, err := json.Marshal(v)
	if err == nil {
		value, err = t.Rooms.SealRow(t.Room, value)
	}
	return eventlog.Row{Key: key, Value: value}, err
}

// Decode is the reverse of Encode.
func (t Table) Decode(row eventlog.Row, v any) error {
	value, err := t.Rooms.OpenRow(t.Room, row.Value)
	if err == nil {
		err = json.Unmarshal(value, v)
	}
	if err != nil {
		return fmt.Errorf("room %s: row %s: %w", t.Room, row.Key, err)
	}
	return nil
}

// Get returns a row. Its version is 0 if it does not exist.
func (t Table) Get(ctx context.Context, key string) (eventlog.Row, error) {
	rows, err := t.GetAll(ctx, key)
	if err != nil {
		return eventlog.Row{}, err
	}
	return rows[0], nil
}

// GetAll is like Get, for up to eventlog.RowsMax keys.
func (t Table) GetAll(ctx context.Context, keys ...string) ([]eventlog.Row, error) {
	ctx, cancel := context.WithTimeout(ctx, t.Rooms.Timeout(timeout))
	defer cancel()
	rows, err := t.Rows.Get(ctx, keys...)
	return rows, t.storeError(err)
}

// Update applies u. The error wraps eventlog.ErrConflict if a row in u.If has changed.
func (t Table) Update(ctx context.Context, u eventlog.Update) error {
	ctx, cancel := context.WithTimeout(ctx, t.Rooms.Timeout(timeout))
	defer cancel()
	return t.storeError(t.Rows.Update(ctx, u))
}

// Scan calls visit with each row whose key has the prefix, in the order of their keys.
func (t Table) Scan(ctx context.Context, prefix string, visit func(eventlog.Row) error) error {
	limit := cmp.Or(t.PageRows, BatchRows)
	for after := ""; ; {
		read, cancel := context.WithTimeout(ctx, t.Rooms.Timeout(timeout))
		rows, err := t.Rows.Scan(read, prefix, after, limit)
		cancel()
		if err != nil {
			return t.storeError(err)
		}
		for _, row := range rows {
			if err := visit(row); err != nil {
				return err
			}
			after = row.Key
		}
		if len(rows) < limit {
			return nil
		}
	}
}

// DeleteAll deletes the rows whose keys have the prefix.
func (t Table) DeleteAll(ctx context.Context, prefix string) error {
	var all []string
	if err := t.Scan(ctx, prefix, func(row eventlog.Row) error { all = append(all, row.Key); return nil }); err != nil {
		return err
	}
	for keys := range slices.Chunk(all, eventlog.RowsMax) {
		if err := t.Update(ctx, eventlog.Update{Delete: keys}); err != nil {
			return err
		}
	}
	return nil
}
