package eventlog

import (
	"context"
	"slices"
	"strings"
	"time"

	"rotunda"
)

// RoomsOnly returns log without the streams that are not rooms.
func RoomsOnly(log Log) Log { return roomsOnly{log} }

type roomsOnly struct{ Log }

func (l roomsOnly) Timeout(near time.Duration) time.Duration { return Timeout(l.Log, near) }

// isRoom reports whether a chain is a room's: the names of the others start with '_'.
func isRoom(id rotunda.RoomID) bool { return !strings.HasPrefix(string(id), "_") }

func (l roomsOnly) Append(ctx context.Context, id rotunda.RoomID, b Batch) (Position, error) {
	if !isRoom(id) {
		return Position{}, ErrConflict // as if the name were taken
	}
	return l.Log.Append(ctx, id, b)
}

func (l roomsOnly) Read(ctx context.Context, id rotunda.RoomID, after Position, limit int) ([]Entry, Position, error) {
	if !isRoom(id) {
		return nil, Position{}, nil // as if there were none
	}
	return l.Log.Read(ctx, id, after, limit)
}

func (l roomsOnly) Rooms(ctx context.Context, after rotunda.RoomID) ([]rotunda.RoomID, error) {
	ids, err := l.Log.Rooms(ctx, after)
	for err == nil && len(ids) > 0 && !slices.ContainsFunc(ids, isRoom) { // none of a page does not mean none after it
		ids, err = l.Log.Rooms(ctx, ids[len(ids)-1])
	}
	return slices.DeleteFunc(ids, func(id rotunda.RoomID) bool { return !isRoom(id) }), err
}

func (l roomsOnly) Watch(ctx context.Context, fn func(reset bool, heads []Head) error) error {
	return l.Log.Watch(ctx, func(reset bool, heads []Head) error {
		rooms := make([]Head, 0, len(heads))
		for _, h := range heads {
			if isRoom(h.Room) {
				rooms = append(rooms, h)
			}
		}
		if len(rooms) == 0 && !reset {
			return nil
		}
		return fn(reset, rooms)
	})
}

func (l roomsOnly) Order(ctx context.Context, after uint64, fn func(upTo uint64, heads []Head) error) error {
	return l.Log.Order(ctx, after, func(upTo uint64, heads []Head) error {
		return fn(upTo, slices.DeleteFunc(heads, func(h Head) bool { return !isRoom(h.Room) }))
	})
}
