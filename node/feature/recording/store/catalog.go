package store

import (
	"context"
	"slices"

	"rotunda"
)

// catalog looks up rooms in the control log and corrects the results with the state files on the disk.
type catalog struct {
	cfg  *Config
	disk *disk
}

// room returns the log's record of a room, with the withdrawals that only this node knows of added. Room.Others
// includes bucketHolder if the room may be stored in the bucket.
func (c *catalog) room(ctx context.Context, id rotunda.RoomID) (Room, error) {
	room, _, err := c.lookUp(ctx, id)
	return room, err
}

func (c *catalog) lookUp(ctx context.Context, id rotunda.RoomID) (room Room, outdated []rotunda.SSRC, err error) {
	if room, err = c.cfg.Room(ctx, id); err != nil {
		return room, nil, err
	}
	held, err := c.disk.readState(id)
	if err != nil {
		return room, nil, err
	}
	if c.cfg.usesBucket(room) {
		room.Others = append(slices.Clone(room.Others), bucketHolder)
	}
	room, outdated = held.correct(room)
	return room, outdated, nil
}
