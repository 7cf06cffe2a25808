package api

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/access"
	"rotunda/control/api/ranking"
	"rotunda/control/room"
)

// EdgeVisit holds the credentials of a client that has asked an edge for a confidential room.
type EdgeVisit struct {
	Room    rotunda.RoomID `json:"room"`
	Token   string         `json:"token,omitempty"`
	Key     string         `json:"key,omitempty"` // of an invitation link
	Address string         `json:"address"`       // the client's IP address and port
}

// Edge connects the pipeline of an edge to its core node.
type Edge interface {
	// Core returns the edge's core node, and whether it has one now.
	Core() (rotunda.Member, bool)
	// Proxy serves a request through the core node.
	Proxy(http.ResponseWriter, *http.Request)
	// Enter obtains a room for a request that the edge serves itself. If it returns false, it has answered the request.
	Enter(http.ResponseWriter, *http.Request, Arrival) bool
}

// Arrival describes a request for a room at an edge.
type Arrival struct {
	Room        rotunda.RoomID
	Token, Key  string
	User        rotunda.UserID // empty unless the token is valid
	Media, Feed bool           // the request is for the room's audio, or for its event feed
}

// SetEdge makes this node place requests as an edge. Call it before the router serves.
func (a *Router) SetEdge(e Edge) { a.edge = e }

var errNoCore = fmt.Errorf("%w: this edge cannot reach a core node", control.ErrUnavailable)

// atEdge is the policy for the tokens that an edge presents for its clients.
var atEdge = &Operation{Tokens: MediaTokens, Audit: AuditListening}

type edgeRegionKey struct{}

// ViaEdge returns the context of a request that an edge in the given region has passed on.
func ViaEdge(ctx context.Context, region rotunda.Region) context.Context {
	return context.WithValue(ctx, edgeRegionKey{}, region)
}

// passesWrongEdge reports whether the response would pass through an edge that may not serve the request's room.
func (x *exchange) passesWrongEdge() bool {
	region, proxied := x.r.Context().Value(edgeRegionKey{}).(rotunda.Region)
	if !proxied || x.route.Kind == Web || x.r.Method == http.MethodOptions {
		return false
	}
	id := cmp.Or(x.room, rotunda.RoomID(x.r.URL.Query().Get("room")))
	if x.TargetsIn(id) == CoreNodes {
		return true
	}
	if !id.Fenced() || x.cfg.Control.Enter(x.r.Context(), id) != nil {
		return false
	}
	regions, _ := x.cfg.Control.Fence(id)
	return !regions.Holds(region)
}

// AdmitAtEdge checks a visit as if the client had come to this node, and returns who the client is.
func (a *Router) AdmitAtEdge(ctx context.Context, v EdgeVisit) (h access.Holder, s *room.State, err error) {
	address, _ := hopAddress(v.Address) // invalid addresses share one limit
	if err := a.Allow(a.limits.reads, addressName(address)); err != nil {
		return h, nil, err
	}
	if v.Room.Private() {
		var in admission
		if ctx, in, err = a.admit(ctx, atEdge, v.Room, credentials{token: v.Token, presented: v.Token != "", key: v.Key}); err == nil {
			h = in.Holder
			a.auditAccess(ctx, atEdge.AuditAction(), in) // an edge cannot write the audit log
		}
	} else if v.Token != "" {
		if h.Claims, err = a.authenticate(ctx, atEdge, v.Room, v.Token); err == nil {
			err = h.Claims.For(v.Room)
		}
	}
	if err == nil {
		s, err = a.cfg.Control.Get(ctx, v.Room)
	}
	return h, s, err
}

// StillAdmits reports whether a client whom AdmitAtEdge has admitted may still receive a room.
func (a *Router) StillAdmits(s *room.State, h access.Holder) bool {
	if u := h.Claims.User; u != "" && (a.cfg.Access.Refused(h.Claims) != nil || !h.Claims.Administers(s.ID) && a.cfg.Access.Banned(s, u)) {
		return false
	}
	return a.cfg.Access.Admits(s, h) == nil
}

// ExecuteAtEdge executes a command that a user has given at an edge, with the rights of the user's token.
func (a *Router) ExecuteAtEdge(ctx context.Context, id rotunda.RoomID, raw string, cmd room.Command) (*room.State, error) {
	c, err := a.authenticate(ctx, atEdge, id, raw)
	if err != nil {
		return nil, fmt.Errorf("%w: %v", room.ErrForbidden, err)
	}
	if ctx, err = a.Meter(ctx, storageOf(cmd), c, id); err != nil {
		return nil, fmt.Errorf("%w: %v", room.ErrFull, err)
	}
	if operation := room.RestrictionOperation(cmd); operation != "" {
		for _, op := range a.table {
			if op.Consistency == Urgent && op.ID == operation {
				return a.execute(context.WithValue(ctx, claimsKey{}, c), &op.Operation, id, cmd)
			}
		}
	}
	actor, _, err := a.RoomActor(ctx, c, id)
	if err != nil {
		return nil, err
	}
	return a.cfg.Control.Do(ctx, id, actor, cmd)
}

// presenceProofMax is how long after a token has expired an edge may use it to report its user's presence.
const presenceProofMax = time.Hour

// ProvesPresence reports whether raw is a token of a user for a room that was valid at the given time. A session outlives its
// token, so the token may have expired since.
func (a *Router) ProvesPresence(id rotunda.RoomID, u rotunda.UserID, raw string, at time.Time) bool {
	c, err := a.keys.Load().Keyring.CheckInRoom(at, raw)
	return err == nil && a.cfg.Now().Sub(c.Expires) < presenceProofMax && c.User == u && c.For(id) == nil && a.cfg.People.Refused(c) == nil
}

// RefuseWithoutCore answers a request that needs a core node while none is reachable.
func (a *Router) RefuseWithoutCore(w http.ResponseWriter, r *http.Request) {
	setAPIHeaders(w.Header())
	WriteProblem(w, r, errNoCore)
}

// SendTo sends the client of a request about a room to another node.
func (a *Router) SendTo(w http.ResponseWriter, r *http.Request, to rotunda.Member) {
	self, _ := a.View()
	if edges := ranking.InTurn(self, []rotunda.Member{to}, 0); len(edges) > 0 {
		redirectElsewhere(w, r, edges, exchangeOf(r.Context()).route.Kind.isMedia())
	} else {
		a.RefuseWithoutCore(w, r)
	}
}
