package api

import (
	"context"
	"errors"
	"maps"
	"slices"

	"rotunda"
	"rotunda/control/room"
)

// RemoveBanned applies the bans that are not in a room's log to the rooms whose home is this node. It retires the links that banned
// users hold, and removes users who are banned from the mesh from stages and queues. It also removes what banned users have published.
// Every node calls it periodically, so it also covers rooms that are restricted to regions, rooms that start after the ban, and changes
// that failed before. Calls must not overlap.
func (a *API) RemoveBanned(ctx context.Context) {
	reasons, bans := map[rotunda.UserID]string{}, map[room.Bar]bool{}
	for u, b := range a.cfg.People.AllBans {
		reasons[u], bans[room.Bar{User: u}] = b.Reason, true
	}
	for b := range a.cfg.Control.Directory.AllBarred {
		bans[b] = true
	}
	rooms := a.cfg.Control.Directory.List(room.Live)
	if !maps.Equal(bans, a.sweptBans) { // other rooms are not loaded, so they are checked only after a new ban
		a.sweptBans, rooms = bans, a.cfg.Control.Directory.List("")
	}
	for _, e := range rooms.Entries() {
		private := e.Visibility == room.Private
		affected := e.State == room.Live || e.State == room.Scheduled && (private || e.Speakers > 1) || private && e.Series != ""
		if len(bans) == 0 || e.Home != a.cfg.Self.ID || !affected {
			continue
		}
		err := a.removeBannedFrom(ctx, e.ID, reasons)
		if err != nil && e.State != room.Live {
			a.sweptBans = nil
		}
		if err != nil && !errors.Is(err, room.ErrEnded) && ctx.Err() == nil && a.cfg.Control.Available() {
			a.cfg.Logger.Warn("failed to remove a banned user from a room; will retry", "room", e.ID, "error", err)
		}
	}
	if !a.cfg.Self.Edge && a.cfg.Control.Available() {
		if err := errors.Join(a.applyDepartures(ctx), a.cancelBannedRooms(ctx, reasons), a.removeBannedPins(ctx)); err != nil && ctx.Err() == nil {
			a.cfg.Logger.Warn("failed to remove a banned user's scheduled room or pin, or a former member's role; will retry", "error", err)
		}
	}
}

// cancelBannedRooms cancels the scheduled rooms whose host is in banned. It does not leave this to their homes, which may be gone.
func (a *API) cancelBannedRooms(ctx context.Context, banned map[rotunda.UserID]string) error {
	if len(banned) == 0 {
		return nil
	}
	var errs []error
	scheduled := a.cfg.Control.Directory.List(room.Scheduled)
	for _, e := range scheduled.Entries() {
		if e.Show != "" && !a.cfg.People.Banned(e.Show) { // another member takes over
			continue
		}
		if _, ok := banned[e.ShowOrHost()]; !ok && e.Show == "" {
			continue
		}
		s, err := a.cfg.Control.Sync(ctx, e.ID) // the directory may lag behind a change of the host
		if err == nil && s.Phase == room.Scheduled && s.Host == e.Host {
			_, err = a.cfg.Control.Do(ctx, e.ID, OperatorActor(), room.End{Reason: room.EndedHostRemoved})
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// removeBannedPins removes the pins of users with a ban of any kind from the rooms that this node has loaded. The directory does not say
// who has pins, so a scheduled room or a replay loses them when it is next opened.
func (a *API) removeBannedPins(ctx context.Context) error {
	var errs []error
	for s := range a.cfg.Control.Loaded {
		for _, p := range slices.Concat(s.Pins()) {
			if a.cfg.Access.Banned(s, p.User) {
				_, err := a.cfg.Control.Do(ctx, s.ID, OperatorActor(), room.Unpin{Pin: p.ID})
				errs = append(errs, err)
			}
		}
	}
	return errors.Join(errs...)
}

// removeBannedFrom removes the users in reasons, which maps each banned user to the reason, from one room, and retires its links if needed.
func (a *API) removeBannedFrom(ctx context.Context, id rotunda.RoomID, reasons map[rotunda.UserID]string) error {
	s, err := a.cfg.Control.Get(ctx, id)
	if err == nil {
		err = a.retireLinks(ctx, s)
	}
	if err != nil || s.Phase == room.Ended {
		return err
	}
	var removals []room.Remove
	add := func(u rotunda.UserID) {
		if _, banned := reasons[u]; banned && u != s.Host {
			removals = append(removals, room.Remove{User: u})
		}
	}
	for _, request := range s.Queue() { // first, so that no banned user gets a place that becomes free
		add(request.User)
	}
	for _, p := range s.Stage() {
		add(p.User)
	}
	if reason, banned := reasons[s.Host]; banned && s.Phase == room.Live { // last, so that the successor is not a banned user
		removals = append(removals, room.Remove{User: s.Host, Reason: reason})
	}
	for _, cmd := range removals {
		if _, err := a.cfg.Control.Do(ctx, id, OperatorActor(), cmd); err != nil {
			return err
		}
	}
	return nil
}
