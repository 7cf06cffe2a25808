package control

import (
	"context"
	"errors"
	"maps"

	"rotunda"
	"rotunda/control/lobby"
	"rotunda/control/room"
	"rotunda/internal/wait"
)

// hostBans maps each host to the users whom they have banned from all of their rooms. A published value is immutable.
type hostBans map[rotunda.UserID]map[rotunda.UserID]bool

// Barred reports whether a host has banned a user from all of their rooms (room.Remove.Everywhere), according to the
// directory.
func (c *Control) Barred(host, user rotunda.UserID) bool { return c.directory.hostBans()[host][user] }

// BarredBy returns the users whom a host has banned from all of their rooms.
func (c *Control) BarredBy(host rotunda.UserID) map[rotunda.UserID]bool {
	return maps.Clone(c.directory.hostBans()[host])
}

// AllBarred iterates over the bans of all hosts.
func (c *Control) AllBarred(yield func(room.Bar) bool) {
	for host, users := range c.directory.hostBans() {
		for u := range users {
			if !yield(room.Bar{Host: host, User: u}) {
				return
			}
		}
	}
}

// BarredChanged has a token after the results of Barred may have changed. It is for one consumer, and is never closed.
func (c *Control) BarredChanged() <-chan struct{} { return c.directory.bansChanged }

// SyncBarred returns when Barred reflects a room's events up to seq. It reads the log only if the directory lags behind them.
// The error wraps ErrUnavailable.
func (c *Control) SyncBarred(ctx context.Context, id rotunda.RoomID, seq uint64) error {
	if listed, ok := c.Room(id); ok && listed.Seq >= seq {
		return nil
	}
	s, err := c.Sync(ctx, id)
	if err == nil {
		c.directory.note(c, s.Summary())
	}
	if errors.Is(err, ErrUnavailable) {
		return err
	}
	return nil // the bans of a room that is gone, or is restricted to other regions, do not apply here
}

func (d *directory) hostBans() hostBans {
	if bans := d.bans.Load(); bans != nil {
		return *bans
	}
	return nil
}

// indexBans rebuilds the index of bans if a room's list has changed. The caller holds d.mu.
func (d *directory) indexBans() {
	if !d.bansStale {
		return
	}
	bans := hostBans{}
	for _, e := range d.rooms {
		for _, b := range e.Barred {
			if bans[b.Host] == nil {
				bans[b.Host] = map[rotunda.UserID]bool{}
			}
			bans[b.Host][b.User] = true
		}
	}
	d.bansStale = false
	d.bans.Store(&bans)
	wait.Notify(d.bansChanged)
}

func bansOf(e *lobby.Entry) []room.Bar {
	if e == nil {
		return nil
	}
	return e.Barred
}
