package api

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strings"

	"rotunda"
	"rotunda/control"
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
		ID: "setAdmission", Method: http.MethodPatch, Path: "/v1/rooms/{room}/admission", Tag: "Rooms", Summary: "Change who can find and enter a room",
		About: "Omitted fields are unchanged. Listeners who lose access are disconnected. Requires the host or co-host role. Also " +
			"works after the room has ended.", OperatorMay: true,
	}, func(in *RoomAnd[admissionBody]) (string, room.Command) {
		return in.Room, in.Body.command(in.Body.Visibility)
	})
}

// visibilityFor returns the visibility of a new room: the requested value, or else the mesh's default.
func (a *API) visibilityFor(asked room.Visibility) (room.Visibility, error) {
	v := cmp.Or(asked, a.cfg.Visibility, room.Public)
	if v == room.Private {
		return v, a.require(rotunda.CapabilityPrivateRooms, errUpgrading)
	}
	return v, nil
}

type visitorKey struct{}

// VisitorOf returns the private-room credentials that [API.Admit] stored in a request's context. For a room that is not
// private, it returns the zero value.
func VisitorOf(ctx context.Context) room.Visitor {
	v, _ := ctx.Value(visitorKey{}).(room.Visitor)
	return v
}

// WithVisitor returns a context in which VisitorOf returns v. It is for routes that check access themselves.
func WithVisitor(ctx context.Context, v room.Visitor) context.Context {
	return context.WithValue(ctx, visitorKey{}, v)
}

// Admit is middleware that checks access to a private room. It reads the room ID from the path or the query parameter
// "room". A caller without access gets the same response whether or not the room exists. Requests for other rooms pass
// through, because the ID alone shows whether a room is private.
func (a *Router) Admit(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		id := rotunda.RoomID(r.PathValue("room"))
		if id == "" {
			id = rotunda.RoomID(r.URL.Query().Get("room"))
		}
		if !id.Private() || r.Method == http.MethodOptions {
			next.ServeHTTP(w, r)
			return
		}
		v, err := a.visit(r, id)
		if outside, ok := errors.AsType[*control.Outside](err); ok {
			err = a.outside(outside.Fence) // only a node in the room's regions can check admission
		}
		if err != nil {
			secure(w.Header())
			share(w.Header())
			WriteProblem(w, r, err)
			return
		}
		next.ServeHTTP(w, r.WithContext(WithVisitor(r.Context(), v)))
	})
}

// visit returns a request's credentials if the private room admits them. Players that cannot send headers put the token in the query.
func (a *Router) visit(r *http.Request, id rotunda.RoomID) (room.Visitor, error) {
	v := room.Visitor{Key: r.URL.Query().Get(KeyParameter)}
	if err := allow(a.limits.reads, a.cfg.Now(), a.ClientAddress(r)); err != nil {
		return v, err
	}
	useQueryToken(r)
	pattern := a.Pattern(r)
	if a.purposes[pattern] == ForCaptionURL {
		return room.Visitor{}, nil
	}
	var c token.Claims
	if r.Header.Get("Authorization") != "" {
		var err error
		if c, err = a.authenticateFor(a.purposes[pattern], r); err != nil {
			return v, err
		}
		v = visitorWith(c, id, v.Key) // download and withdrawal tokens name the room, so they are admitted on their own routes
	}
	if v == (room.Visitor{}) {
		return v, control.ErrUnknownRoom
	}
	s, err := a.cfg.Control.Get(r.Context(), id)
	switch {
	case errors.Is(err, control.ErrUnknownRoom):
		return v, control.ErrUnknownRoom
	case err != nil:
		return v, err
	case a.purposes[pattern] == ForWithdrawal && s.HasConsented(v.User): // a user can always withdraw consent
		return v, nil
	case !s.Admits(v):
		return v, control.ErrUnknownRoom
	case v.User != "" && !c.Manages(id) && a.Banned(s, v.User):
		removal, _ := s.Removed(v.User)
		return v, &room.BanError{Reason: removal.Reason}
	}
	a.auditAccess(r, c, s, v)
	return v, nil
}

// Banned reports whether a user is banned from a room, or from all rooms of its host.
func (a *Router) Banned(s *room.State, u rotunda.UserID) bool {
	return s.Banned(u) || a.cfg.Control.Barred(s.Host, u)
}

// visitorWith returns the credentials that a token grants in a room. A token for another room grants none.
func visitorWith(c token.Claims, id rotunda.RoomID, key string) room.Visitor {
	if c.For(id) != nil {
		return room.Visitor{Key: key}
	}
	return room.Visitor{User: c.User, SignedIn: !strings.HasPrefix(string(c.User), guestPrefix), Ticket: c.Room == id || c.Operator, Key: key}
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

// EndUnadmitted closes the event streams of clients that have lost access to a private room.
func (a *Router) EndUnadmitted(ctx context.Context) {
	rooms := map[rotunda.RoomID][]*seat{}
	a.seats.mu.Lock()
	for t := range a.seats.open {
		if t.stream.room.Private() {
			rooms[t.stream.room] = append(rooms[t.stream.room], t)
		}
	}
	a.seats.mu.Unlock()
	for id, seats := range rooms {
		s, err := a.cfg.Control.Get(ctx, id)
		if err != nil {
			continue // the next call tries again
		}
		for _, t := range seats {
			if !s.Admits(t.visitor) {
				a.seats.mu.Lock()
				t.ended = true
				t.end()
				a.seats.mu.Unlock()
			}
		}
	}
}
