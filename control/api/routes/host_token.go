package routes

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/room"
)

// hostTokenGrace is how long a host token stays valid after its room's scheduled start.
const hostTokenGrace = 30 * 24 * time.Hour

type hostTokenBody struct {
	Token   string    `json:"token" example:"eyJhbGciOiJFZERTQSIs…" doc:"The bearer token. Anyone who holds it can act as the host."`
	Expires time.Time `json:"expires" example:"2026-11-24T00:00:00Z" doc:"When the token expires."`
}

func (a *routes) registerHostToken() {
	api.Register(a, api.Operation{
		ID: "createHostToken", Method: http.MethodPost, Path: "/v1/rooms/{room}/host-token", Tag: "People", Summary: "Get a token to return to a scheduled room",
		About: "For a guest whose browser stores nothing. Returns a token for this room that is valid until 30 days after the " +
			"scheduled start, and for at most 180 days. Requires a guest who is the host of the scheduled room.",
		NeedsToken: true, Storage: api.Unbudgeted, Errors: []int{http.StatusForbidden, http.StatusServiceUnavailable},
		Edge: api.Proxy, Tokens: api.UserTokens, Audit: api.NotAudited,
	}, a.createHostToken)
}

func (a *routes) createHostToken(ctx context.Context, in *api.RoomCall) (*api.BodyOf[hostTokenBody], error) {
	k, err := a.guestKeys(ctx)
	if err != nil {
		return nil, err
	}
	who := api.ClaimsOf(ctx)
	_, s, err := a.RoomActor(ctx, who, rotunda.RoomID(in.Room))
	if err != nil {
		return nil, err
	}
	if !api.IsGuest(who.User) || who.User != s.Host || who.Role != rotunda.NoRole || s.Phase != room.Scheduled {
		return nil, fmt.Errorf("%w: only a guest who hosts this scheduled room can get a host token", room.ErrForbidden)
	}
	c, err := a.newClaims(who.User, who.Name)
	if err != nil {
		return nil, err
	}
	life := min(max(0, s.Details.StartsAt.Sub(c.Issued))+hostTokenGrace, browserLife)
	c.Room, c.Expires = s.ID, c.Issued.Add(life).UTC().Truncate(time.Second)
	raw, err := k.Keyring.Mint(a.cfg.Now(), k.Signer, c)
	return &api.BodyOf[hostTokenBody]{Body: hostTokenBody{raw, c.Expires}}, err
}
