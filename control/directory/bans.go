package directory

import (
	"maps"

	"rotunda"
	"rotunda/control/lobby"
	"rotunda/control/room"
	"rotunda/internal/wait"
)

// HostBans maps each host to the users whom they have banned from all of their rooms. A published value is immutable.
type HostBans map[rotunda.UserID]map[rotunda.UserID]bool

// Barred reports whether a host has banned a user from all of their rooms (room.Remove.Everywhere), according to the
// directory.
func (d *Directory) Barred(host, user rotunda.UserID) bool { return (*d.Bans())[host][user] }

// BarredBy returns the users whom a host has banned from all of their rooms.
func (d *Directory) BarredBy(host rotunda.UserID) map[rotunda.UserID]bool {
	return maps.Clone((*d.Bans())[host])
}

// AllBarred iterates over the bans of all hosts.
func (d *Directory) AllBarred(yield func(room.Bar) bool) {
	for host, users := range *d.Bans() {
		for u := range users {
			if !yield(room.Bar{Host: host, User: u}) {
				return
			}
		}
	}
}

// BarredChanged has a token after the results of Barred may have changed. It is for one consumer, and is never closed.
func (d *Directory) BarredChanged() <-chan struct{} { return d.bansChanged }

// Bans returns the bans of all hosts. The pointer changes whenever they do.
func (d *Directory) Bans() *HostBans { return d.bans.Load() }

// indexBans rebuilds the index of bans if a room's list has changed. The caller holds d.mu.
func (d *Directory) indexBans() {
	if !d.bansStale {
		return
	}
	bans := HostBans{}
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
