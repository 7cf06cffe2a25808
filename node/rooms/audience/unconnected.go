package audience

import (
	"time"

	"rotunda"
)

const (
	// unconnectedMax is how long a user stays in the list of listeners while all their media sessions fail to connect.
	// The web client falls back to the HTTP stream sooner than this and then retries WebRTC only occasionally, so a
	// user who listens that way stays in the list.
	unconnectedMax = time.Minute
	// retryGapMax is the longest pause between two sessions that still counts as one series of attempts. The web client
	// waits at most 15 s between retries.
	retryGapMax = 20 * time.Second
)

// unconnected tracks the users who keep opening media sessions that do not connect. The zero value is empty.
type unconnected struct {
	users map[rotunda.UserID]attempts
}

// attempts is the period during which none of a user's sessions connected.
type attempts struct{ first, last time.Time }

// update records which of a room's players are connected. It returns the users of the connected players, and whether
// any player is still connecting. It ignores bots.
func (u *unconnected) update(now time.Time, players []Player) (connected []rotunda.UserID, waiting bool) {
	for user, a := range u.users {
		if now.Sub(a.last) > retryGapMax {
			delete(u.users, user)
		}
	}
	for _, p := range players {
		if p.Bot {
			continue
		}
		if p.Connected {
			connected = append(connected, p.User)
			continue
		}
		waiting = true
		if p.User == "" {
			continue
		}
		if u.users == nil {
			u.users = map[rotunda.UserID]attempts{}
		}
		a, known := u.users[p.User]
		if a.last = now; !known {
			a.first = now
		}
		u.users[p.User] = a
	}
	for _, user := range connected {
		delete(u.users, user)
	}
	return connected, waiting
}

// failing reports whether a user has tried to connect for longer than unconnectedMax.
func (u *unconnected) failing(user rotunda.UserID) bool {
	a := u.users[user]
	return a.last.Sub(a.first) > unconnectedMax
}
