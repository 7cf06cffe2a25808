package routes

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/api/ranking"
	"rotunda/control/room"
)

// roomTokenLife is the longest that an edge can use a token which a client has presented. Clients replace the token after two
// thirds of its life, so it outlasts an outage of the core nodes of ten minutes.
const roomTokenLife = 30 * time.Minute

type (
	roomTokenCall struct {
		Body struct {
			Room rotunda.RoomID `json:"room,omitempty" maxLength:"64" example:"k3v9q7m2x4ab" doc:"The room. Without it, the response has no token."`
			Node string         `json:"node,omitempty" maxLength:"512" example:"https://sin-1.example.org" doc:"The base URL of the node that the client is about to use."`

			Scope string `json:"scope,omitempty" enum:"room,media" example:"media" doc:"With media, the token allows only media, feeds and urgent moderation."`
		}
	}
	roomTokenBody struct {
		Cores     []string `json:"cores" nullable:"false" example:"[\"https://eu-west-1.example.org\"]" doc:"The base URLs of some core nodes, nearest to the given node first. The given node is the first if it is a core node."`
		Token     string   `json:"token,omitempty" example:"eyJhbGciOiJFZERTQSIs…" doc:"The room token. Omitted if this node has no signing key."`
		ExpiresIn int      `json:"expiresIn,omitempty" example:"1800" doc:"The seconds until the room token expires."`
		Renewed   string   `json:"renewed,omitempty" example:"eyJhbGciOiJFZERTQSIs…" doc:"A replacement for the caller's own token, if that expires soon."`
	}
)

func (a *routes) registerRoomTokens() {
	api.Register(a, api.Operation{
		ID: "createRoomToken", Crowd: true, Method: http.MethodPost, Path: "/v1/room-tokens", Tag: "Mesh", Summary: "Get a token to present to edges",
		About: "Returns a token that has no effect outside one room, lasts at most 30 minutes, and cannot be renewed. Send this " +
			"request to a core node. The room does not have to exist.",
		NeedsToken: true, Storage: api.Unbudgeted, Errors: []int{http.StatusForbidden},
		Edge: api.Proxy, Tokens: api.UserTokens, Audit: api.NotAudited,
	}, a.createRoomToken)
}

func (a *routes) createRoomToken(ctx context.Context, in *roomTokenCall) (out *api.BodyOf[roomTokenBody], err error) {
	out = &api.BodyOf[roomTokenBody]{Body: roomTokenBody{Cores: a.coresNear(in.Body.Node)}}
	k, err := a.KeysFor(api.ClaimsOf(ctx))
	if err != nil {
		return nil, err
	}
	signer, id := k.Signer, in.Body.Room
	if id == "" || signer == nil {
		return out, nil
	}
	if err := id.Valid(); err != nil {
		return nil, fmt.Errorf("room: %w: %v", room.ErrInvalid, err)
	}
	c, now := api.ClaimsOf(ctx), a.cfg.Now()
	if c.Expires.Sub(now) < roomTokenLife { // an edge's event feed cannot renew it
		if out.Body.Renewed, c, err = a.RenewToken(ctx, c, id); err != nil {
			return nil, err
		}
	}
	life := min(roomTokenLife, c.Expires.Sub(now))
	c.Expires, out.Body.ExpiresIn = now.Add(life), max(1, int(life/time.Second))
	c.MediaOnly = api.Tokens(in.Body.Scope) == api.MediaTokens
	out.Body.Token, err = signer.MintForRoom(c, id)
	return out, err
}

// coresNear returns the URLs of some core nodes, ranked from the node with the given URL, or else from this one.
func (a *routes) coresNear(base string) []string {
	from, members := a.View()
	cores := slices.DeleteFunc(slices.Clone(members), func(m rotunda.Member) bool { return m.Edge })
	urls := []string{}
	isGiven := func(m rotunda.Member) bool { return sameOrigin(m.Addresses.HTTP, base) }
	if i := slices.IndexFunc(cores, isGiven); i >= 0 {
		from, urls = cores[i], append(urls, cores[i].Addresses.HTTP)
	} else if i := slices.IndexFunc(members, isGiven); i >= 0 {
		from = members[i]
	}
	return append(urls, ranking.URLs(ranking.Entries(ranking.Rank(from, slices.DeleteFunc(cores, isGiven))))...)
}

// sameOrigin reports whether two URLs have the same scheme, host and port.
func sameOrigin(a, b string) bool {
	origin := func(raw string) string {
		u, err := url.Parse(strings.ToLower(raw))
		if err != nil || u.Host == "" {
			return ""
		}
		return u.Scheme + "://" + strings.TrimSuffix(u.Host, map[string]string{"http": ":80", "https": ":443"}[u.Scheme])
	}
	return origin(a) != "" && origin(a) == origin(b)
}
