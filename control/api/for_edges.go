package api

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/access"
	"rotunda/control/auth/token"
	"rotunda/control/room"
)

// EdgeVisit holds the credentials of a client that has asked an edge for a confidential room.
type EdgeVisit struct {
	Room    rotunda.RoomID `json:"room"`
	Token   string         `json:"token,omitempty"`
	Key     string         `json:"key,omitempty"` // of an invitation link
	Address string         `json:"address"`       // the client's IP address and port
}

func requestWith(ctx context.Context, id rotunda.RoomID, raw string) *http.Request {
	r := &http.Request{Method: http.MethodGet, URL: &url.URL{Path: "/v1/rooms/" + string(id)}, Header: http.Header{}}
	if raw != "" {
		r.Header.Set("Authorization", "Bearer "+raw)
	}
	return r.WithContext(ctx)
}

// AdmitAtEdge checks a visit as if the client had come to this node, and returns who the client is.
func (a *Router) AdmitAtEdge(ctx context.Context, v EdgeVisit) (h access.Holder, s *room.State, err error) {
	r := requestWith(ctx, v.Room, v.Token)
	r.RemoteAddr, r.URL.RawQuery = v.Address, url.Values{KeyParameter: {v.Key}}.Encode()
	if v.Room.Private() {
		if r, err = a.visit(r, v.Room); err != nil {
			return h, nil, err
		}
		return a.checkVisitor(r, v.Room, 0)
	}
	if v.Token != "" {
		if h.Claims, err = a.Authenticate(r); err == nil {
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
	if u := h.Claims.User; u != "" && (a.cfg.People.Refused(h.Claims) != nil || !h.Claims.Administers(s.ID) && a.cfg.Access.Banned(s, u)) {
		return false
	}
	return a.cfg.Access.Admits(s, h) == nil
}

// ExecuteAtEdge executes a command that a user has given at an edge, with the rights of the user's token.
func (a *Router) ExecuteAtEdge(ctx context.Context, id rotunda.RoomID, raw string, cmd room.Command) (*room.State, error) {
	c, err := a.Authenticate(requestWith(ctx, id, raw))
	if err != nil {
		return nil, fmt.Errorf("%w: %v", room.ErrForbidden, err)
	}
	if room.Restricts(cmd) {
		for _, op := range a.operations {
			if op.Consistency == Urgent && op.ID == operationOf(cmd) {
				return a.execute(context.WithValue(ctx, claimsKey{}, c), op, id, cmd)
			}
		}
	}
	actor, _, err := a.RoomActor(ctx, c, id)
	if err != nil {
		return nil, err
	}
	if _, publishes := cmd.(room.Publish); publishes {
		if err := a.ChargeMicrophone(ctx, c); err != nil {
			return nil, fmt.Errorf("%w: %v", room.ErrFull, err)
		}
	}
	return a.cfg.Control.Do(ctx, id, actor, cmd)
}

func operationOf(cmd room.Command) string {
	if _, all := cmd.(room.MuteAll); all {
		return "muteAll"
	}
	return cmd.Name()
}

// presenceProofMax is how long after a user has presented a token an edge may use it to report their presence.
const presenceProofMax = 7 * 24 * time.Hour

// ProvesPresence reports whether raw is a token of a user for a room that was valid at the given time. A session outlives its
// token, so the token may have expired since.
func (a *Router) ProvesPresence(id rotunda.RoomID, u rotunda.UserID, raw string, at time.Time) bool {
	c, err := a.keys.Load().keyring.CheckInRoom(at, raw)
	return err == nil && a.cfg.Now().Sub(at).Abs() < presenceProofMax && c.User == u && c.For(id) == nil && a.cfg.People.Refused(c) == nil
}

// Credentials returns the valid token of a request, which may be in its query, and the token's claims.
func (a *Router) Credentials(r *http.Request) (raw string, c token.Claims) {
	r = r.Clone(r.Context())
	useQueryToken(r)
	if !HasToken(r) {
		return "", c
	}
	raw, _ = bearerToken(r)
	c, _ = a.Authenticate(r)
	return raw, c
}

// WorksWithoutCore reports whether an edge that has no core node can answer a request of the API from its own state.
func (a *Router) WorksWithoutCore(r *http.Request) bool {
	op := a.operations[a.Pattern(r)]
	return op.Consistency == Urgent || op.Method == http.MethodGet && (op.Path == "/v1/rooms/{room}" || op.Path == "/v1/rooms/{room}/participants")
}

// RefuseWithoutCore answers a request that needs a core node while none is reachable.
func (a *Router) RefuseWithoutCore(w http.ResponseWriter, r *http.Request) {
	secure(w.Header())
	share(w.Header())
	WriteProblem(w, r, fmt.Errorf("%w: this edge cannot reach a core node", control.ErrUnavailable))
}

// SendTo sends the client of a request about a room to another node.
func (a *Router) SendTo(w http.ResponseWriter, r *http.Request, to rotunda.Member) {
	self, _ := a.view()
	if edges := inTurn(self, []rotunda.Member{to}, 0); len(edges) > 0 {
		redirectElsewhere(w, r, edges)
	} else {
		a.RefuseWithoutCore(w, r)
	}
}

// RedirectDownload redirects a request for a recording's audio to a core node. It moves the token to the query, because clients
// drop the header Authorization when they follow a redirect to another host.
func (a *Router) RedirectDownload(w http.ResponseWriter, r *http.Request, to rotunda.Member) {
	target := *r.URL
	if raw, err := bearerToken(r); err == nil && HasToken(r) {
		query := target.Query()
		query.Set("token", raw)
		target.RawQuery = query.Encode()
	}
	secure(w.Header())
	share(w.Header())
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("Location", redirectBase(to.Addresses.HTTP, r)+target.RequestURI())
	w.WriteHeader(http.StatusTemporaryRedirect)
}
