package rooms

import (
	"sync"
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

// connected reports whether a player can receive audio. An HTTP stream always can.
func (p *player) connected() bool {
	s, ok := p.session.(interface{ Connected() <-chan struct{} })
	if !ok {
		return true
	}
	select {
	case <-s.Connected():
		return true
	default:
		return false
	}
}

// unconnected tracks the users who keep opening media sessions that do not connect. The zero value is empty.
type unconnected struct {
	mu    sync.Mutex // guards users; no other lock is taken while it is held
	users map[rotunda.UserID]attempts
}

// attempts is the period during which none of a user's sessions connected.
type attempts struct{ first, last time.Time }

// update records which of a room's players are connected. It returns the users of the connected players, and whether
// any player is still connecting. It ignores bots.
func (u *unconnected) update(now time.Time, players []*player) (connected []rotunda.UserID, waiting bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for user, a := range u.users {
		if now.Sub(a.last) > retryGapMax {
			delete(u.users, user)
		}
	}
	for _, p := range players {
		if p.bot {
			continue
		}
		if p.connected() {
			connected = append(connected, p.user)
			continue
		}
		waiting = true
		if p.user == "" {
			continue
		}
		if u.users == nil {
			u.users = map[rotunda.UserID]attempts{}
		}
		a, known := u.users[p.user]
		if a.last = now; !known {
			a.first = now
		}
		u.users[p.user] = a
	}
	for _, user := range connected {
		delete(u.users, user)
	}
	return connected, waiting
}

// failing reports whether a user has tried to connect for longer than unconnectedMax.
func (u *unconnected) failing(user rotunda.UserID) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	a := u.users[user]
	return a.last.Sub(a.first) > unconnectedMax
}
