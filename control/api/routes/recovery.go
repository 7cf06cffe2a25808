package routes

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"rotunda/control/api"
	"rotunda/control/auth/token"
	"rotunda/control/people"
	"rotunda/control/room"
	"rotunda/internal/wait"
)

type (
	recoveryStatusBody struct {
		Created time.Time `json:"created,omitzero" required:"false" example:"2026-11-24T00:00:00Z" doc:"When the key was created. Omitted if there is none."`
	}
	recoveryBody struct {
		Key     string    `json:"key" example:"recovery.eyJzdWIi…" doc:"The recovery key. Anyone who redeems it becomes this guest."`
		Created time.Time `json:"created" example:"2026-11-24T00:00:00Z" doc:"When the key was created."`
	}
	signedOutBody struct {
		Key string `json:"key,omitempty" example:"recovery.eyJzdWIi…" doc:"The new recovery key. Omitted if the guest had none."`
	}
	recoverBody struct {
		Key string `json:"key" minLength:"1" maxLength:"4096" example:"recovery.eyJzdWIi…" doc:"The recovery key."`
	}
	recoverCall struct {
		ContentType string `header:"Content-Type" hidden:"true"`
		Cookies     string `header:"Cookie" hidden:"true"`
		Body        recoverBody
	}
)

func (a *routes) registerRecovery() {
	const tag, path = "People", "/v1/guests/recovery"
	api.Register(a, api.Operation{
		ID: "getGuestRecovery", Method: http.MethodGet, Path: path, Tag: tag, Summary: "Check whether you have a recovery key",
		About:      "The key itself cannot be read, because the mesh stores only its hash.",
		NeedsToken: true, Errors: []int{http.StatusForbidden, http.StatusServiceUnavailable},
		Edge: api.Proxy, Tokens: api.UserTokens, Audit: api.NotAudited,
	}, func(ctx context.Context, _ *struct{}) (*api.BodyOf[recoveryStatusBody], error) {
		created, err := a.cfg.People.RecoveryKeyCreated(ctx, api.ClaimsOf(ctx).User)
		return &api.BodyOf[recoveryStatusBody]{Body: recoveryStatusBody{created}}, err
	})
	api.Register(a, api.Operation{
		ID: "createGuestRecovery", Method: http.MethodPost, Path: path, Tag: tag, Summary: "Create or replace your recovery key",
		About: "Returns a key that works until the guest replaces it or deletes their profile. The request needs both the guest's bearer " +
			"token and the browser's cookies.", Status: http.StatusCreated, NeedsToken: true, Errors: api.WriteErrors,
		Edge: api.Redirect, Tokens: api.UserTokens, Audit: api.NotAudited,
	}, a.createRecovery)
	api.Register(a, api.Operation{
		ID: "redeemGuestRecovery", Method: http.MethodPost, Path: path + "/redeem", Tag: tag, Summary: "Sign in with a recovery key",
		About:      "Signs this browser in as the key's guest. The key remains valid. Ask the user for confirmation first, and never send a key to an edge.",
		PerAddress: true, Rate: a.limits.SignIns, Errors: api.WriteErrors,
		Edge: api.Redirect, Tokens: api.NoTokens, Audit: api.NotAudited,
	}, a.redeemRecovery)
	api.Register(a, api.Operation{
		ID: "signOutGuestEverywhere", Storage: api.Personal, Method: http.MethodPost, Path: "/v1/guests/sign-out", Tag: tag,
		Summary: "Sign a guest out everywhere, and replace their recovery key",
		About: "Revokes all of the guest's tokens and replaces their recovery key in one step, so that no other device can keep access. The " +
			"request needs both the guest's bearer token and the browser's cookies.", NeedsToken: true, Errors: api.WriteErrors,
		Edge: api.Redirect, Tokens: api.UserTokens, Audit: api.NotAudited,
	}, a.signOutEverywhere)
}

// newRecoveryKey generates a key for the caller, who must be the browser's guest.
func (a *routes) newRecoveryKey(ctx context.Context, cookies string) (string, error) {
	if _, err := a.checkOwnBrowser(ctx, cookies); err != nil {
		return "", err
	}
	secret, err := a.newSecret()
	who := api.ClaimsOf(ctx)
	return token.RecoveryKey(token.RecoveryOwner{User: who.User, Name: who.Name}, secret), err
}

func (a *routes) signOutEverywhere(ctx context.Context, in *cookieCall) (*api.BodyOf[signedOutBody], error) {
	key, err := a.newRecoveryKey(ctx, in.Cookies)
	if err != nil {
		return nil, err
	}
	replaced, err := a.cfg.People.SignOutGuest(ctx, api.ClaimsOf(ctx), key)
	if !replaced {
		key = ""
	}
	return &api.BodyOf[signedOutBody]{Body: signedOutBody{key}}, err
}

func (a *routes) createRecovery(ctx context.Context, in *cookieCall) (*api.BodyOf[recoveryBody], error) {
	key, err := a.newRecoveryKey(ctx, in.Cookies)
	if err != nil {
		return nil, err
	}
	created, err := a.cfg.People.SetRecoveryKey(ctx, api.ClaimsOf(ctx), key)
	if err != nil {
		return nil, err
	}
	return &api.BodyOf[recoveryBody]{Body: recoveryBody{key, created}}, nil
}

func (a *routes) redeemRecovery(ctx context.Context, in *recoverCall) (*guestAnswer, error) {
	k, err := a.checkMayRedeem(ctx, in.ContentType, in.Cookies)
	if err != nil {
		return nil, err
	}
	c, err := a.recoverGuest(ctx, in.Body.Key)
	if err != nil {
		return nil, err
	}
	// A token's issue time has whole seconds, so a sign-out also revokes the tokens from the rest of its second.
	now := a.cfg.Now()
	if second := now.Truncate(time.Second); errors.Is(a.cfg.People.Refused(token.Claims{User: c.User, Issued: second}), people.ErrRevoked) {
		wait.Sleep(ctx, second.Add(time.Second).Sub(now))
	}
	out, err := a.resumeGuest(ctx, k, a.browserOf(ctx, in.Cookies), c)
	if err == nil { // a sign-out that has replaced the key meanwhile may be older than the new tokens
		_, err = a.recoverGuest(ctx, in.Body.Key)
	}
	return out, err
}

func (a *routes) recoverGuest(ctx context.Context, key string) (token.Claims, error) {
	c, err := a.cfg.People.Recover(ctx, key)
	if errors.Is(err, people.ErrRevoked) {
		err = fmt.Errorf("%w: the recovery key is invalid or has been replaced", room.ErrForbidden)
	}
	return c, err
}
