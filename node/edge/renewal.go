package edge

import (
	"context"
	"time"

	"rotunda"
	"rotunda/internal/wait"
)

// renewAfter is the age at which an edge replaces a ticket.
const renewAfter = ticketLife / 6

// renewTickets presents the credentials of connected clients again before their tickets expire, until ctx ends.
func (u *Uplink) renewTickets(ctx context.Context) {
	for wait.Sleep(ctx, visitKeep) {
		for _, due := range u.visits.due() {
			attempt, cancel := context.WithTimeout(ctx, callTimeout)
			a, err := call[admission](attempt, u, "admit", due.EdgeVisit)
			if cancel(); err == nil && a.Ticket != nil {
				u.visits.add(due.user, due.EdgeVisit, a)
			}
		}
	}
}

// due returns some visits of connected clients for each confidential room in which none has a recent ticket. The choice is random,
// because some of their tokens may have expired.
func (v *visits) due() (due []visit) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for id, r := range v.rooms {
		if id.Confidential() {
			due = append(due, r.due(func(u rotunda.UserID) bool { return v.connected(id, u) })...)
		}
	}
	return due
}

func (r *roomVisits) due(connected func(rotunda.UserID) bool) (due []visit) {
	for u, one := range r.users {
		switch {
		case !connected(u):
		case time.Since(one.at) < renewAfter:
			return nil
		case len(due) < ticketsMax:
			due = append(due, one)
		}
	}
	return due
}

// replaceToken records that a core node has renewed a client's token.
func (v *visits) replaceToken(u rotunda.UserID, old, fresh string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, r := range v.rooms {
		if one := r.users[u]; one.Token == old {
			one.Token = fresh
			r.users[u] = one
		}
	}
}
