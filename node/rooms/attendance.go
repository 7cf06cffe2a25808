package rooms

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/control/room"
)

// attendee identifies the user of an HTTP stream for attendance. For every other purpose, such a stream is anonymous.
type attendee struct {
	user rotunda.UserID
	name string
}

type attendeeKey struct{}

// WithAttendee returns a context in which [Rooms.Listen] counts the stream towards the attendance of the holder of c.
func WithAttendee(ctx context.Context, c token.Claims) context.Context {
	return context.WithValue(ctx, attendeeKey{}, attendee{c.User, c.Name})
}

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
	s, players := r.state, r.audience.players.Load()
	if s == nil || s.Phase != room.Live || !s.KeepsAttendance() {
		r.mu.Unlock()
		return nil
	}
	users := map[rotunda.UserID]string{}
	for u := range r.mics {
		p, _ := s.Participant(u)
		users[u] = p.Name
	}
	r.mu.Unlock()
	for _, p := range *players {
		if u := cmp.Or(p.user, p.attendee.user); p.connected() && !s.Banned(u) {
			users[u] = cmp.Or(p.name, p.attendee.name, users[u])
		}
	}
	return users
}
