package lobby

import (
	"cmp"
	"slices"

	"rotunda"
	"rotunda/control/room"
)

// Host holds the public rooms of one user.
type Host struct {
	Name     string // in the user's newest public room or replay; may be empty
	Language string // of that room

	Live     []*Entry // newest first
	Upcoming []*Entry // soonest first
	Replays  []*Entry // newest first
	Ended    []*Entry // newest first; includes cancelled rooms
}

// Host returns a user's public rooms as of the time of q, which must have no caller. The result ok is false if there are
// none. Rooms that are restricted to regions are omitted, because calendars and link previews are stored elsewhere.
func (s *Index) Host(q Query, user rotunda.UserID) (h Host, ok bool) {
	for _, e := range s.entries {
		hosts, published := e.ShowOrHost() == user, q.hasReplay(e) && cmp.Or(e.Publisher, e.Host) == user
		credited, creditedName := e.Credited()
		if !hosts && !published && credited != user || e.ID.Fenced() || e.ID.Private() || e.Visibility != "" || e.erased() {
			continue
		}
		ok = ok || e.Recorded && !e.Locked && !e.endedBefore(q.listedSince) // a replay that is shared by link still leads to the page
		// The lobby omits cancelled rooms, but calendars must learn of the cancellation.
		if cancelled := e.State == room.Ended && e.StartedAt == nil && !e.Locked; !cancelled && !q.visible(e) {
			continue
		}
		ok = true
		if published {
			h.Replays = append(h.Replays, e)
		}
		if !hosts {
			if h.Name == "" && credited == user {
				h.Name, h.Language = creditedName, e.Language
			}
			continue
		}
		if h.Name == "" {
			h.Name, h.Language = cmp.Or(e.ShowName, e.HostName), e.Language
		}
		switch e.State {
		case room.Live:
			h.Live = append(h.Live, e)
		case room.Scheduled:
			h.Upcoming = append(h.Upcoming, e)
		case room.Ended:
			h.Ended = append(h.Ended, e)
		}
	}
	slices.SortFunc(h.Upcoming, func(a, b *Entry) int { return a.sortKey(room.Scheduled).compare(b.sortKey(room.Scheduled)) })
	return h, ok
}
