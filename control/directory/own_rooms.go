package directory

import (
	"context"
	"slices"

	"rotunda"
	"rotunda/control/lobby"
)

// AllRoomsWith is like RoomsWith, but adds all of the user's archived rooms, and sorts the rooms by ID. The error wraps Config.Unavailable.
func (d *Directory) AllRoomsWith(ctx context.Context, u rotunda.UserID) ([]*lobby.Entry, error) {
	rooms := slices.Clone(d.RoomsWith(u)) // before the archive, so that a room that moves meanwhile is found
	for _, prefix := range []string{lobby.UserPrefix(u), lobby.RestrictedPrefix} {
		err := d.EachArchived(ctx, prefix, func(e *lobby.Entry) {
			if prefix != lobby.RestrictedPrefix || slices.Contains([]rotunda.UserID{e.Host, e.Creator, e.Publisher, e.RecordingOwner, e.Show}, u) {
				rooms = append(rooms, e)
			}
		})
		if err != nil {
			return nil, err
		}
	}
	return distinct(rooms), nil
}
