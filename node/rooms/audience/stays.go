package audience

import (
	"slices"
	"sync"
	"time"

	"rotunda"
	"rotunda/control/live"
	"rotunda/control/room"
)

// returnMax is how long a user may be disconnected and still count as continuously present.
const returnMax = 30 * time.Second

// stay is a user's uninterrupted presence on this node.
type stay struct {
	since  time.Time // by the mesh's time, like the room's log
	inside bool      // whether the user counts as in the room; false outside a locked room or before the start
	// greeted is set if the user was in the room when it was last refreshed.
	greeted bool
}

// began returns the start of the stay. It truncates to milliseconds, as the log does, so that a user who joined in the
// millisecond in which the room was locked counts as inside.
func (s stay) began() time.Time { return s.since.Truncate(time.Millisecond) }

// Attend registers a client that follows the room's events, until leave is called.
func (a *Room) Attend(who live.Attendee) (leave func()) {
	f, removeBot := &who, a.AddIfBot(who.Bot, who.User, who.Name)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.followers[f] = struct{}{}
	a.dirty.Store(true)
	a.beginStay(who.User)
	return sync.OnceFunc(func() {
		removeBot()
		a.mu.Lock()
		defer a.mu.Unlock()
		delete(a.followers, f)
		a.dirty.Store(true)
	})
}

// beginStay records when u joined. It runs immediately, not at the next presence report, so that u counts as inside if
// the room is locked in between. The caller holds a.mu.
func (a *Room) beginStay(u rotunda.UserID) {
	if _, known := a.stays[u]; !known && u != "" {
		a.stays[u] = stay{since: a.cfg.Mesh.Now()}
		a.dirty.Store(true)
	}
}

// Arrive records that u was admitted and has a media session on this node.
func (a *Room) Arrive(u rotunda.UserID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.beginStay(u)
}

// Since returns when u's current stay began, or zero if u is not here.
func (a *Room) Since(u rotunda.UserID) time.Time {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.stays[u].began()
}

// BackdateStay moves the start of u's stay back to since. It is used for a user who was already in the room through
// another node, so that this node admits them even though the room is now locked.
func (a *Room) BackdateStay(u rotunda.UserID, since time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if s, known := a.stays[u]; !known || s.since.After(since) {
		s.since = since
		a.stays[u] = s
	}
}

// PresentUsers returns the users who follow the room's events on this node, plus the given users with media sessions.
func (a *Room) PresentUsers(sessions []rotunda.UserID) map[rotunda.UserID]bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.presentUsers(sessions)
}

// presentUsers is like PresentUsers. The caller holds a.mu.
func (a *Room) presentUsers(sessions []rotunda.UserID) map[rotunda.UserID]bool {
	here := map[rotunda.UserID]bool{}
	for _, u := range sessions {
		here[u] = true
	}
	for f := range a.followers {
		here[f.User] = true
	}
	delete(here, "") // anonymous listeners
	return here
}

// inside returns a map from each user on this node to whether that user counts as in the room. If the room is not live,
// no user does. If it is locked or raided, only users who are listening or would be admitted do; following the room's events is
// not enough. The caller holds a.mu.
func (a *Room) inside(state *room.State, s Sessions) map[rotunda.UserID]bool {
	players := make([]rotunda.UserID, 0, len(s.Players)+len(s.Readers))
	for _, p := range s.Players {
		players = append(players, p.Holder.User)
	}
	for _, r := range s.Readers {
		players = append(players, r.User)
	}
	here := a.presentUsers(slices.Concat(players, s.Speakers, s.Suspended))
	switch {
	case state.Phase != room.Live:
		for u := range here {
			here[u] = false
		}
	case state.Locked() || state.Raided():
		guests := make(map[rotunda.UserID]time.Time, len(a.followers))
		for f := range a.followers {
			guests[f.User] = f.GuestSince
		}
		listening := map[rotunda.UserID]bool{}
		for _, u := range players {
			listening[u] = true
		}
		for u := range here {
			since := a.stays[u].began()
			here[u] = listening[u] || state.Admitted(u, since) == nil && state.CheckRaid(u, guests[u], since) == nil
		}
	}
	return here
}

// updateStays records the users on this node and whether each counts as in the room. The caller holds a.mu.
func (a *Room) updateStays(now time.Time, here map[rotunda.UserID]bool, refreshed time.Time) {
	if !refreshed.Equal(a.refreshed) {
		a.refreshed = refreshed
		for u, s := range a.stays {
			s.greeted = s.inside
			a.stays[u] = s
		}
	}
	for u, inside := range here {
		delete(a.left, u)
		s, known := a.stays[u]
		if known && (s.inside || !inside) {
			continue
		}
		if !known {
			s.since = a.cfg.Mesh.Correct(now)
		}
		s.inside = inside
		a.stays[u] = s
	}
	for u := range a.stays {
		if _, stays := here[u]; stays {
			continue
		}
		if _, known := a.left[u]; !known {
			a.left[u] = now
		} else if now.Sub(a.left[u]) > returnMax {
			delete(a.stays, u)
			delete(a.left, u)
		}
	}
}
