package edge

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/netip"

	"rotunda"
	"rotunda/control"
	"rotunda/control/api"
	"rotunda/control/eventlog"
)

// front connects the request pipeline of an edge to its uplink. It implements api.Edge.
type front struct {
	router *api.Router
	cfg    api.Config
	uplink *Uplink
}

// Attach makes a router place its requests as an edge. Call it before the router serves.
func (u *Uplink) Attach(router *api.Router) { router.SetEdge(&front{router, router.Config(), u}) }

// Core implements api.Edge. It may wait briefly while the edge changes its core node.
func (f *front) Core() (rotunda.Member, bool) {
	if c := f.uplink.acquire(context.Background()); c != nil {
		return *cmp.Or(c.latest.Load(), &c.core), true
	}
	return rotunda.Member{}, false
}

func (f *front) clientAddress(r *http.Request) string {
	return netip.AddrPortFrom(f.cfg.Address(r), 0).String()
}

// Enter implements api.Edge.
func (f *front) Enter(w http.ResponseWriter, r *http.Request, v api.Arrival) bool {
	core, reachable := f.Core()
	if v.Room.Confidential() && reachable && !f.obtainTicket(w, r, core, v) {
		return false
	}
	if !v.Media && !v.Feed || v.User == "" {
		return true
	}
	switch s, err := f.cfg.Control.Get(r.Context(), v.Room); {
	case err != nil: // the handler reports it
	case s.KeepsAttendance() && v.Media && reachable: // attendance is written by the listener's node
		f.router.SendTo(w, r, core)
		return false
	case !v.Room.Confidential():
		f.uplink.visits.add(v.User, api.EdgeVisit{Room: v.Room, Token: v.Token}, admission{})
	}
	return true
}

// obtainTicket obtains a ticket for a confidential room. If it returns false, it has answered the request.
func (f *front) obtainTicket(w http.ResponseWriter, r *http.Request, core rotunda.Member, v api.Arrival) bool {
	ctx, cancel := context.WithTimeout(r.Context(), callTimeout)
	defer cancel()
	visit := api.EdgeVisit{Room: v.Room, Token: v.Token, Key: v.Key, Address: f.clientAddress(r)}
	switch a, err := call[admission](ctx, f.uplink, "admit", visit); {
	case errors.Is(err, eventlog.ErrUnavailable) || errors.Is(err, control.ErrUnavailable):
		return true // as at a core node, the last known state admits those who are in the room
	case err != nil:
		f.Proxy(w, r) // the core node gives the reason
	case a.Ticket == nil:
		f.router.SendTo(w, r, core)
	default:
		f.uplink.visits.add(v.User, visit, a)
		return true
	}
	return false
}
