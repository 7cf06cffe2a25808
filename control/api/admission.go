package api

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"rotunda"
	"rotunda/control"
	"rotunda/control/access"
	"rotunda/control/auth/token"
	"rotunda/control/room"
)

// KeyParameter is the query parameter that carries the key of a private room's invitation link.
const KeyParameter = "key"

type (
	// AdmissionFields holds the request fields that control who may enter a private room. The type is exported because
	// the OpenAPI schema omits unexported embedded types.
	AdmissionFields struct {
		SignedIn *bool             `json:"signedIn,omitempty" example:"false" doc:"Admit every user who is not a guest: those who signed in, and holders of your back end's tokens that name no room."`
		Members  *[]rotunda.UserID `json:"members,omitempty" nullable:"false" maxItems:"200" example:"[]" doc:"Admit these users. Replaces the list."`
		Key      *string           `json:"key,omitempty" maxLength:"64" pattern:"^[A-Za-z0-9_-]*$" example:"" doc:"Admit holders of the invitation link /r/{room}#key=KEY. Choose 20 to 64 random characters. A new key replaces the old one, and an empty key revokes the link."`
	}
	admissionBody struct {
		Visibility *room.Visibility `json:"visibility,omitempty" enum:"public,unlisted,private" example:"unlisted" doc:"A room can switch between public and unlisted. It can be made private only at creation, and then stays private."`
		AdmissionFields
	}
)

func (f *AdmissionFields) command(v *room.Visibility) room.SetAdmission {
	if f == nil {
		return room.SetAdmission{Visibility: v}
	}
	return room.SetAdmission{Visibility: v, SignedIn: f.SignedIn, Members: f.Members, Key: f.Key}
}

func (a *API) registerAdmission() {
	Command(a, Operation{
		ID: "setAdmission", Storage: Reserved, Method: http.MethodPatch, Path: "/v1/rooms/{room}/admission", Tag: "Rooms", Summary: "Change who can find and enter a room",
		About: "Omitted fields are unchanged. Listeners who lose access are disconnected. Requires the host or co-host role. Also " +
			"works after the room has ended.", OperatorMay: true,
	}, func(in *RoomAnd[admissionBody]) (string, room.Command) {
		return in.Room, in.Body.command(in.Body.Visibility)
	})
}

type visitorKey struct{}

// VisitorOf returns the private-room credentials that [API.Admit] stored in a request's context. For a room that is not
// private, it returns the zero value.
func VisitorOf(ctx context.Context) room.Visitor {
	v, _ := ctx.Value(visitorKey{}).(room.Visitor)
	return v
}

// Admit is middleware for every request that names a room, in its path or in the query parameter "room". It brings this
// node's state up to date as far as the request requires, and checks access to a private room. A caller without access
// gets the same response whether or not the room exists.
func (a *Router) Admit(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		id := rotunda.RoomID(r.PathValue("room"))
		if id == "" {
			id = rotunda.RoomID(r.URL.Query().Get("room"))
		}
		var err error
		switch {
		case id == "" || r.Method == http.MethodOptions:
		case id.Private():
			r, err = a.visit(r, id)
		default:
			err = a.awaitOwnWrites(r, id)
		}
		if err == nil {
			next.ServeHTTP(w, r)
			return
		}
		if outside, ok := errors.AsType[*control.Outside](err); ok {
			err = a.outside(outside.Fence) // only a node in the room's regions can check admission
		}
		if errors.Is(err, control.ErrUnavailable) {
			if edges := a.exits(id); len(edges) > 0 {
				redirectElsewhere(w, r, edges)
				return
			}
		}
		secure(w.Header())
		share(w.Header())
		WriteProblem(w, r, err)
	})
}

// visit checks a request's access to a private room, on a state that is at least as new as the request. It returns the
// request with its credentials in the context. Players that cannot send headers put the token in the query.
//
// If the log is unavailable, the last known state decides, but only for clients that are already in the room.
func (a *Router) visit(r *http.Request, id rotunda.RoomID) (*http.Request, error) {
	if err := allow(a.limits.reads, a.cfg.Now(), a.ClientAddress(r)); err != nil {
		return r, err
	}
	useQueryToken(r)
	op := a.operations[a.Pattern(r)]
	if op.Purpose == ForCaptionURL {
		return r, nil
	}
	if !HasToken(r) && r.URL.Query().Get(KeyParameter) == "" {
		return r, control.ErrUnknownRoom
	}
	if op.Consistency == Urgent {
		if h, s, err := a.checkVisitor(r, id, op.Purpose); err == nil && runsRoom(h, s) {
			return withVisitor(r, h.Visitor), nil
		}
	}
	ctx, stale := a.sync(r.Context(), id)
	if stale != nil && !errors.Is(stale, control.ErrUnavailable) && !errors.Is(stale, control.ErrUnknownRoom) {
		return r, stale
	}
	r = r.WithContext(ctx)
	h, s, err := a.checkVisitor(r, id, op.Purpose)
	if errors.Is(stale, control.ErrUnavailable) && (err != nil || !runsRoom(h, s) && !a.cfg.Access.Holds(id, h.Claims.User)) {
		return r, stale
	}
	if err != nil {
		return r, err
	}
	a.auditAccess(r, h.Claims, s, h.Visitor)
	return withVisitor(r, h.Visitor), nil
}

// runsRoom reports whether h is on stage, or is an operator or the room's back end.
func runsRoom(h access.Holder, s *room.State) bool {
	return h.Claims.Administers(s.ID) || s.Role(h.Visitor.User).OnStage()
}

func withVisitor(r *http.Request, v room.Visitor) *http.Request {
	return r.WithContext(context.WithValue(r.Context(), visitorKey{}, v))
}

// checkVisitor returns a request's credentials and this node's state of a private room, if that state admits them.
func (a *Router) checkVisitor(r *http.Request, id rotunda.RoomID, p Purpose) (h access.Holder, s *room.State, err error) {
	h.Visitor.Proof = room.KeyProof(r.URL.Query().Get(KeyParameter))
	if HasToken(r) {
		c, err := a.authenticateFor(p, r)
		if err != nil {
			return h, nil, err
		}
		if h.Visitor = visitorWith(c, id, h.Visitor.Proof); c.For(id) == nil {
			h.Claims = c
		}
	}
	s, err = a.cfg.Control.Get(r.Context(), id)
	switch {
	case errors.Is(err, control.ErrUnknownRoom):
		return h, nil, control.ErrUnknownRoom // without the ID, so that it reads like a refusal
	case err != nil:
		return h, nil, err
	case p == ForWithdrawal && s.HasConsented(h.Visitor.User): // a user can always withdraw consent
		return h, s, nil
	}
	return h, s, a.cfg.Access.Admits(s, h)
}

// visitorWith returns the credentials that a token and the proof of a link's key grant in a room. A token for another room
// grants none. A download token grants only what its holder had when it was issued.
func visitorWith(c token.Claims, id rotunda.RoomID, proof string) room.Visitor {
	if c.For(id) != nil {
		return room.Visitor{Proof: proof}
	}
	if c.Via != "" && c.Via != token.ViaUser {
		proof = c.Via
	}
	return room.Visitor{User: c.User, SignedIn: !isGuest(c.User), Ticket: c.Room == id && c.Via == "" || c.Operator, Proof: proof}
}

// withoutKey removes the invitation key from the query. Admit has already read it, and operations reject parameters
// that they do not declare.
func withoutKey(r *http.Request) *http.Request {
	if !strings.Contains(r.URL.RawQuery, KeyParameter+"=") {
		return r
	}
	query := r.URL.Query()
	query.Del(KeyParameter)
	r = r.Clone(r.Context())
	r.URL.RawQuery = query.Encode()
	return r
}
