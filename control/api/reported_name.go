package api

import (
	"context"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/live"
	"rotunda/control/room"
)

// rosterLookupTimeout limits the search for a reported listener's name.
const rosterLookupTimeout = time.Second

// nameInRoom returns the name under which a user takes part in a room, or "" if it is unknown.
func (a *Router) nameInRoom(ctx context.Context, s *room.State, u rotunda.UserID) string {
	if name := s.NameOf(u); name != "" || u == "" { // the user may have changed their profile since
		return name
	}
	if p, _ := a.profileOf(ctx, u); p.Name != "" || a.cfg.Presence == nil || s.Phase != room.Live {
		return p.Name
	}
	ctx, cancel := context.WithTimeout(ctx, rosterLookupTimeout)
	defer cancel()
	listeners, _ := a.cfg.Presence.Roster(ctx, s.ID, live.RosterQuery{After: previousID(u), Limit: 1}) // after an error, the report has no name
	if len(listeners.People) == 0 || listeners.People[0].User != u {
		return ""
	}
	return listeners.People[0].Name
}

// previousID returns the valid user ID that sorts immediately before u, or "" if there is none.
func previousID(u rotunda.UserID) rotunda.UserID {
	const alphabet, longest = "-.0123456789:ABCDEFGHIJKLMNOPQRSTUVWXYZ_abcdefghijklmnopqrstuvwxyz", 64
	prefix, i := u[:len(u)-1], strings.IndexByte(alphabet, u[len(u)-1])
	if i <= 0 {
		return prefix
	}
	return prefix + rotunda.UserID(alphabet[i-1:i]+strings.Repeat("z", max(0, longest-len(u))))
}
