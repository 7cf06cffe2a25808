package edge

import (
	"maps"
	"slices"
	"sync"
	"time"

	"rotunda"
	"rotunda/control/api"
)

// visitKeep is how long a visit is remembered while its user has no session.
const visitKeep = time.Minute

// visit is a client's latest request for a room at this edge.
type visit struct {
	api.EdgeVisit
	user   rotunda.UserID
	ticket []byte // nil unless the room is confidential
	at     time.Time
}

type roomVisits struct {
	key   []byte                   // of a room that is restricted to regions
	users map[rotunda.UserID]visit // a client that has only an invitation link has no user ID
}

// visits holds the credentials with which an edge proves who is connected to it. They stay in memory.
type visits struct {
	mu        sync.Mutex // guards the rest
	rooms     map[rotunda.RoomID]*roomVisits
	connected func(rotunda.RoomID, rotunda.UserID) bool
	prunedAt  time.Time
}

func (v *visits) setConnected(connected func(rotunda.RoomID, rotunda.UserID) bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.connected = connected
}

func (v *visits) add(u rotunda.UserID, credentials api.EdgeVisit, a admission) {
	id := credentials.Room
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.rooms == nil {
		v.rooms = map[rotunda.RoomID]*roomVisits{}
	}
	if v.rooms[id] == nil {
		v.rooms[id] = &roomVisits{key: a.Key, users: map[rotunda.UserID]visit{}}
	}
	v.rooms[id].users[u] = visit{credentials, u, a.Ticket, time.Now()}
}

func (v *visits) token(id rotunda.RoomID, u rotunda.UserID) (string, time.Time) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if r := v.rooms[id]; r != nil {
		return r.users[u].Token, r.users[u].at
	}
	return "", time.Time{}
}

// RoomKey returns the key of a room that is restricted to regions, if this edge serves it.
func (u *Uplink) RoomKey(id rotunda.RoomID) []byte {
	u.visits.mu.Lock()
	defer u.visits.mu.Unlock()
	if r := u.visits.rooms[id]; r != nil {
		return r.key
	}
	return nil
}

// tickets returns the tickets that are most likely to be valid: the newest, and those of users who have a session.
func (v *visits) tickets(id rotunda.RoomID) (tickets [][]byte) {
	v.mu.Lock()
	defer v.mu.Unlock()
	r := v.rooms[id]
	if r == nil || !id.Confidential() {
		return nil
	}
	users := slices.SortedFunc(maps.Keys(r.users), func(a, b rotunda.UserID) int { return r.users[b].at.Compare(r.users[a].at) })
	for i, u := range users {
		if len(tickets) < ticketsMax && (i == 0 || v.connected != nil && v.connected(id, u)) {
			tickets = append(tickets, r.users[u].ticket)
		}
	}
	return tickets
}

// prune forgets the visits of users who have left.
func (v *visits) prune() {
	v.mu.Lock()
	defer v.mu.Unlock()
	if time.Since(v.prunedAt) < visitKeep {
		return
	}
	v.prunedAt = time.Now()
	for id, r := range v.rooms {
		maps.DeleteFunc(r.users, func(u rotunda.UserID, one visit) bool { return time.Since(one.at) > visitKeep && !v.connected(id, u) })
		if len(r.users) == 0 {
			delete(v.rooms, id)
		}
	}
}
