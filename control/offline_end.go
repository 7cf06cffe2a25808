package control

import (
	"slices"
	"time"

	"rotunda"
	"rotunda/control/lobby"
	"rotunda/control/room"
)

// EndPending reports whether an offline decision has ended the room and is not in the log yet.
func (c *Control) EndPending(id rotunda.RoomID) bool {
	_, pending := c.offline.endedAt(id)
	return pending
}

// RoomsWithOverlay is like Rooms, but lists a room as ended if an offline decision has ended it.
func (c *Control) RoomsWithOverlay() []Summary {
	all := c.Directory.Rooms()
	for i, s := range all {
		if s.State == room.Ended {
			continue
		}
		if at, pending := c.offline.endedAt(s.ID); pending {
			all[i].State, all[i].EndedAt = room.Ended, &at
		}
	}
	return all
}

// LiveRooms returns the live rooms, apart from those that an offline decision has ended. The caller must not modify the entries.
func (c *Control) LiveRooms() []*lobby.Entry {
	live := c.Directory.List(room.Live)
	return slices.DeleteFunc(slices.Clone(live.Entries()), func(e *lobby.Entry) bool { return c.EndPending(e.ID) })
}

// endedAt returns the time of a pending offline decision that ends the room.
func (o *overlays) endedAt(id rotunda.RoomID) (at time.Time, pending bool) {
	events := eventsOf(o.of(id))
	i := slices.IndexFunc(events, room.Event.Is[room.EventEnded])
	if i < 0 {
		return time.Time{}, false
	}
	return events[i].At, true
}
