package rooms

import (
	"cmp"
	"maps"
	"slices"

	"rotunda"
	"rotunda/control/room"
)

// Attendees returns the users who receive or send audio on this node, with their names, for each live room that keeps
// attendance. Anonymous listeners have the empty user ID.
func (rs *Rooms) Attendees() map[rotunda.RoomID]map[rotunda.UserID]string {
	rs.mu.Lock()
	servers := slices.Collect(maps.Values(rs.served))
	rs.mu.Unlock()
	all := map[rotunda.RoomID]map[rotunda.UserID]string{}
	for _, r := range servers {
		if users := r.attendees(); len(users) > 0 {
			all[r.id] = users
		}
	}
	return all
}

func (r *server) attendees() map[rotunda.UserID]string {
	r.mu.Lock()
	s, players := r.state, r.receivers.players.load()
	if s == nil || s.Phase != room.Live || !s.KeepsAttendance() {
		r.mu.Unlock()
		return nil
	}
	users := map[rotunda.UserID]string{}
	for u := range r.mics {
		p, _ := s.Participant(u)
		users[u] = p.Name
	}
	for one := range r.readers {
		profile, _ := r.cfg.Profile(one.user)
		users[one.user] = cmp.Or(profile.Name, one.name, users[one.user])
	}
	r.mu.Unlock()
	for _, p := range *players {
		if u := cmp.Or(p.user, p.bearer.user); p.connected() && !s.Banned(u) {
			profile, _ := r.cfg.Profile(u)
			users[u] = cmp.Or(profile.Name, p.name, p.bearer.name, users[u])
		}
	}
	return users
}
