package edge

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"rotunda"
	"rotunda/cascade/peerauth"
	"rotunda/control/access"
	"rotunda/control/api"
	"rotunda/control/eventlog"
	"rotunda/control/room"
)

const (
	ticketContext = "rotunda edge ticket 1"
	// ticketLife is how long an edge can receive a room after its clients' credentials have expired.
	ticketLife = time.Hour
	// endedGrace is how long after the end of a confidential room its edges may still read it.
	endedGrace = time.Minute
)

// errNoTicket is an outage for the edge, which tries again: a user who is admitted may be about to arrive.
var errNoTicket = fmt.Errorf("%w: no admitted user of the room is connected to this edge", eventlog.ErrUnavailable)

// ticket records that a client who is admitted to a confidential room has come to an edge. A core node signs it, and every core
// node accepts it for ticketLife, as long as the room would admit that client.
type ticket struct {
	Edge   rotunda.NodeID `json:"edge"`
	Room   rotunda.RoomID `json:"room"`
	Holder access.Holder  `json:"holder"`
	Issued time.Time      `json:"issued"`
}

// admit checks a client's credentials, and returns a ticket for the edge.
func (g *Gateway) admit(ctx context.Context, edge peerauth.Peer, v api.EdgeVisit) (a admission, err error) {
	h, s, err := g.cfg.API.AdmitAtEdge(ctx, v)
	if err != nil {
		return a, err
	}
	anonymous := h.Claims.User == "" && !v.Room.Private()
	if anonymous || g.cfg.API.TargetsIn(v.Room) == api.CoreNodes || !s.Fence.Holds(edge.Region) {
		return a, nil
	}
	if s.Phase == room.Ended || !g.cfg.API.StillAdmits(s, h) {
		return a, errors.New("the room admits no new session") // the edge passes the request on, and the client gets the reason
	}
	message, err := json.Marshal(ticket{edge.ID, v.Room, h, g.cfg.Mesh.Now()})
	if err == nil {
		a.Ticket, err = peerauth.Seal(g.cfg.Identity().Certificate, ticketContext, message)
	}
	a.Key = g.cfg.Control.RoomKey(v.Room)
	return a, err
}

// validHolder returns the client of the first ticket that lets an edge read a room now.
func (g *Gateway) validHolder(ctx context.Context, edge peerauth.Peer, id rotunda.RoomID, tickets [][]byte) (access.Holder, error) {
	for _, sealed := range tickets[:min(len(tickets), ticketsMax)] {
		var t ticket
		signer, message, err := peerauth.Open(g.cfg.Identity().Roots, time.Now(), ticketContext, sealed)
		if err != nil || signer.Edge || g.cfg.Mesh.Revoked(signer.ID) || json.Unmarshal(message, &t) != nil || t.Edge != edge.ID || t.Room != id {
			continue
		}
		if g.cfg.Mesh.Now().Sub(t.Issued) < ticketLife && g.cfg.API.TargetsIn(id) == api.AllNodes && g.admits(ctx, id, t.Holder) {
			return t.Holder, nil
		}
	}
	return access.Holder{}, errNoTicket
}

// admits reports whether a room still admits the client of a ticket.
func (g *Gateway) admits(ctx context.Context, id rotunda.RoomID, h access.Holder) bool {
	s, err := g.cfg.Control.Get(ctx, id)
	return err == nil && (s.Phase != room.Ended || g.cfg.Mesh.Now().Sub(s.EndedAt) < endedGrace) && g.cfg.API.StillAdmits(s, h)
}
