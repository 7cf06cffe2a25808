package api

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"rotunda"
	"rotunda/control/access"
	"rotunda/control/auth/token"
	"rotunda/control/avatar"
	"rotunda/control/people"
	"rotunda/control/room"
)

// authenticate returns the claims of a token, if it may call op for the given room. Errors wrap ErrNoToken, errOperator,
// token.ErrInvalid, token.ErrExpired, token.ErrWrongRoom, room.ErrForbidden, people.ErrRevoked, people.ErrBanned, or
// people.ErrUnavailable while this node has not yet read whom to refuse.
func (a *Router) authenticate(ctx context.Context, op *Operation, id rotunda.RoomID, raw string) (c token.Claims, err error) {
	switch {
	case raw == "":
		err = ErrNoToken
	case op.Purpose == ForWithdrawal:
		c, err = a.checkWithdrawal(ctx, id, raw)
	case op.Purpose == ForDownload:
		if c, err = a.checkDownload(ctx, raw); errors.Is(err, token.ErrInvalid) {
			c, err = a.checkBearer(ctx, raw)
		}
	default:
		c, err = a.checkBearer(ctx, raw)
	}
	if err == nil {
		err = op.Tokens.allow(c, id)
	}
	if err != nil {
		return token.Claims{}, err
	}
	if id != "" && a.cfg.People.EverOnTeam(c.User) {
		if s, err := a.cfg.Control.Get(ctx, id); err == nil { // a later step reports the error
			c = a.cfg.Access.WithTeam(c, s)
		}
	}
	return c, nil
}

// checkBearer returns the claims of an ordinary token or a room token, with the name of the user's profile if that is cached.
func (a *Router) checkBearer(ctx context.Context, raw string) (token.Claims, error) {
	if strings.HasPrefix(raw, WithdrawalPrefix) {
		return token.Claims{}, errWithdrawalOnly
	}
	c, err := a.keys.Load().Keyring.CheckInRoom(a.cfg.Now(), raw)
	if err != nil {
		return token.Claims{}, err
	}
	if IsWithdrawalToken(c) {
		return token.Claims{}, errWithdrawalOnly
	}
	if err := a.cfg.People.Check(ctx, c); err != nil {
		return token.Claims{}, err
	}
	if a.cfg.Self.Edge {
		c.Raw = raw
	}
	if c.Room != "" && c.Role.OnStage() { // a media session alone can put this user on stage
		return a.withProfileName(ctx, c), nil
	}
	p, _ := a.cfg.People.Profile(c.User)
	c.Name = cmp.Or(p.Name, c.Name)
	return c, nil
}

// ProfileOf returns a user's profile, and waits for it if it is not cached. If it cannot be read, the user has none.
func (a *Router) ProfileOf(ctx context.Context, u rotunda.UserID) (people.Profile, bool) {
	_ = a.cfg.People.Load(ctx, u) // requests must work while the log is unavailable
	return a.cfg.People.Profile(u)
}

// withProfileName replaces the name in c with that of the user's profile, if it has one.
func (a *Router) withProfileName(ctx context.Context, c token.Claims) token.Claims {
	p, _ := a.ProfileOf(ctx, c.User)
	c.Name = cmp.Or(p.Name, c.Name)
	return c
}

// AvatarOf returns the value of room.Actor.Avatar for a user.
func (a *Router) AvatarOf(ctx context.Context, u rotunda.UserID) *string {
	if a.cfg.People.Load(ctx, u) != nil {
		return nil
	}
	p, _ := a.cfg.People.Profile(u)
	return new(avatar.Path(p.Avatar))
}

// describeActor adds the picture and the network that the room keeps of a user whom cmd may put in the queue or on stage.
func (a *Router) describeActor(ctx context.Context, s *room.State, actor *room.Actor, cmd room.Command) {
	switch cmd.(type) {
	case room.Request, room.Accept:
	default:
		_, starts := cmd.(room.Start)
		_, sets := cmd.(room.SetRole)
		if !actor.Grant && (actor.Show == "" || !starts && !sets) || s.Role(actor.User).OnStage() || room.Restricts(cmd) {
			return
		}
	}
	actor.Avatar, actor.Network = a.AvatarOf(ctx, actor.User), a.networkOf(ctx, s)
}

// credentials holds the unverified credentials of a request.
type credentials struct {
	token string // the bearer token (RFC 6750); empty if there is none, or more than one
	// presented is set if there is a token for a mesh, valid or not. A route that needs no token ignores any other, which is
	// usually that of a proxy.
	presented bool
	key       string // of an invitation link
}

// credentialsOf returns the credentials of a request. If inQuery is set, it also reads the query, for players that cannot send headers.
func (a *Router) credentialsOf(r *http.Request, inQuery bool) (c credentials) {
	values := r.Header.Values("Authorization")
	c.presented = slices.ContainsFunc(values, a.isOwnCredential)
	if len(values) > 1 { // a proxy may have added its own
		values = slices.DeleteFunc(slices.Clone(values), func(v string) bool { return !a.isOwnCredential(v) })
	}
	if len(values) == 1 {
		if scheme, raw, _ := strings.Cut(values[0], " "); strings.EqualFold(scheme, "Bearer") {
			c.token = raw
		}
	}
	if inQuery && r.URL.RawQuery != "" {
		query := r.URL.Query()
		if c.key = query.Get(KeyParameter); !c.presented && query.Get("token") != "" {
			c.token, c.presented = query.Get("token"), true
		}
	}
	return c
}

// isPlaceholder reports whether raw is a placeholder for a missing token, such as "undefined".
func isPlaceholder(raw string) bool {
	placeholders := []string{"undefined", "null", "none", "nil", "<nil>", "false", "[object Object]", "[object Promise]"}
	return slices.ContainsFunc(placeholders, func(p string) bool { return strings.EqualFold(p, raw) })
}

func (a *Router) isOwnCredential(value string) bool {
	scheme, raw, _ := strings.Cut(value, " ")
	return strings.EqualFold(scheme, "Bearer") &&
		(a.keys.Load().Keyring.Knows(raw) || strings.HasPrefix(raw, WithdrawalPrefix) || isPlaceholder(raw) || !token.Foreign(strings.TrimSpace(raw)))
}

// Purpose names the special-purpose token that a route accepts besides ordinary ones.
type Purpose int

// The purposes.
const (
	ForWithdrawal Purpose = iota + 1
	ForDownload
	ForCaptionURL // the route takes the key of the caption URL instead of a token, and checks it itself
)

// tokenRefused logs what is wrong with a token, for whoever makes them: a browser shows it to nobody.
func (a *Router) tokenRefused(r *http.Request, err error) {
	if !errors.Is(err, token.ErrInvalid) {
		return
	}
	if address, untold, told := a.RefusalTold(r); told {
		a.cfg.Logger.Debug("token refused", "why", err, "address", address, "request", RequestID(r.Context()), "untold", untold)
	}
}

// RoomActor is the person of a token in a room, which it returns as this node knows it. Errors: token.ErrWrongRoom, those of
// Control.Get.
func (a *Router) RoomActor(ctx context.Context, c token.Claims, id rotunda.RoomID) (room.Actor, *room.State, error) {
	who, err := access.Actor(c, id)
	if err != nil {
		return who, nil, err
	}
	s, err := a.cfg.Control.Get(ctx, id)
	if err != nil {
		return who, nil, err
	}
	c = a.cfg.Access.WithTeam(c, s) // id may be another room than the request's
	who.Show, who.Role = c.Show, c.Role
	who.Barred = a.cfg.Access.RoomBan(s, c) != nil && !s.Banned(c.User) // the room checks its own bans against its latest state
	return who, s, nil
}

// OperatorActor is the actor of an operator: the mesh itself. Only the few
// commands that they have use it (Operation.OperatorMay), and all of them restrict or end.
func OperatorActor() room.Actor { return room.Actor{System: true} }

// allow returns an error unless a route that accepts t accepts the token c, in a request about the given room.
func (t Tokens) allow(c token.Claims, id rotunda.RoomID) error {
	switch {
	case c.Only != "" && c.Only != id:
		return token.ErrWrongRoom
	case t == OperatorTokens && !c.Operator:
		return errOperator
	case c.Only == "", t == MediaTokens, t == RoomTokens && !c.MediaOnly:
		return nil
	}
	return errNeedsUserToken
}

// IgnoredToken describes the token of a request without claims, on a route with IgnoresBadToken. presented reports whether there was one,
// placeholder whether it was a word such as "undefined", and err is why the request has no claims.
func IgnoredToken(ctx context.Context) (presented, placeholder bool, err error) {
	x := exchangeOf(ctx)
	return x.credentials.presented, isPlaceholder(x.credentials.token), cmp.Or(x.tokenErr, ErrNoToken)
}
