package routes

import (
	"cmp"
	"context"
	"slices"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/lobby"
	"rotunda/control/room"
)

// Current holds the rooms to which the permanent link of a host, a show or a series leads. Each may be empty.
type Current struct {
	Live, Replay, Next rotunda.RoomID
	NextAt             time.Time // the start of Next
}

// Room returns the live room, or else the latest replay, or else the next room.
func (c Current) Room() rotunda.RoomID { return cmp.Or(c.Live, c.Replay, c.Next) }

// Current returns the current public rooms of a host or a show.
func (h Host) Current() (c Current) {
	if len(h.Rooms.Live) > 0 {
		c.Live = h.Rooms.Live[0].ID
	}
	if len(h.Rooms.Replays) > 0 {
		c.Replay = h.Rooms.Replays[0].ID
	}
	if next := h.Rooms.Upcoming; len(next) > 0 && next[0].StartsAt != nil {
		c.Next, c.NextAt = next[0].ID, *next[0].StartsAt
	}
	return c
}

// CurrentOfSeries returns the current rooms of a room's series that a caller with access to that room may see. The result is zero
// if the room is in no series. Its errors are those of Control.Get.
func CurrentOfSeries(ctx context.Context, r *api.Router, id rotunda.RoomID) (c Current, err error) {
	a := newRoutes(r)
	from, err := a.cfg.Control.Get(ctx, id)
	if err != nil || from.Series.ID() == "" {
		return c, err
	}
	open := from
	if from.Phase == room.Ended {
		if open, err = a.cfg.Control.CurrentOccurrence(ctx, from); err != nil {
			return c, err
		}
	}
	switch {
	case open == nil || open != from && !a.revealsOccurrence(ctx, from, open):
		open = from
	case open.Phase == room.Live:
		return Current{Live: open.ID}, nil
	default:
		c.Next, c.NextAt = open.ID, open.Details.StartsAt
	}
	c.Replay, err = a.latestReplay(ctx, from, open.Owner())
	return c, err
}

// latestReplay returns the newest replay in the series of from that is published, or that from's link leads to.
func (a *routes) latestReplay(ctx context.Context, from *room.State, owner rotunda.UserID) (rotunda.RoomID, error) {
	series, directory := from.Series.ID(), a.cfg.Control.Directory
	owned, _ := directory.RoomsOf(ctx, owner, hostRoomsMax) // during an outage, it has the newer rooms
	var latest *lobby.Entry
	for _, e := range slices.Concat(directory.Occurrences(series), owned.Entries()) {
		playable := (e.Recorded || e.Replay) && !e.RecordingPrivate && !e.RecordingExpired(a.cfg.Now(), a.Offers().RecordingKeep())
		published := e.Replay && e.Visibility == ""
		linked := e.ID == from.ID || from.Visibility() != room.Public && e.CreatedAt.After(from.CreatedAt)
		if e.Series == series && playable && (published || linked) && (latest == nil || e.CreatedAt.After(latest.CreatedAt)) {
			latest = e
		}
	}
	if latest == nil {
		return "", nil
	}
	if latest.ID.Private() && latest.ID != from.ID {
		if s, err := a.cfg.Control.Get(ctx, latest.ID); err != nil || !a.revealsOccurrence(ctx, from, s) {
			return "", err
		}
	}
	return latest.ID, nil
}
