package api

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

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

func (a accounts) registerRecovery() {
	const tag, path = "People", "/v1/guests/recovery"
	Register(a, Operation{
		ID: "getGuestRecovery", Method: http.MethodGet, Path: path, Tag: tag, Summary: "Check whether you have a recovery key",
		About:      "The key itself cannot be read, because the mesh stores only its hash.",
		NeedsToken: true, Errors: []int{http.StatusForbidden, http.StatusServiceUnavailable},
		Edge: Proxy, Tokens: UserTokens, Audit: NotAudited,
	}, func(ctx context.Context, _ *struct{}) (*BodyOf[recoveryStatusBody], error) {
		created, err := a.cfg.People.RecoveryKeyCreated(ctx, ClaimsOf(ctx).User)
		return &BodyOf[recoveryStatusBody]{recoveryStatusBody{created}}, err
	})
	Register(a, Operation{
		ID: "createGuestRecovery", Method: http.MethodPost, Path: path, Tag: tag, Summary: "Create or replace your recovery key",
		About: "Returns a key that works until the guest replaces it or deletes their profile. The request needs both the guest's bearer " +
			"token and the browser's cookies.", Status: http.StatusCreated, NeedsToken: true, Errors: WriteErrors,
		Edge: Redirect, Tokens: UserTokens, Audit: NotAudited,
	}, a.createRecovery)
	Register(a, Operation{
		ID: "redeemGuestRecovery", Method: http.MethodPost, Path: path + "/redeem", Tag: tag, Summary: "Sign in with a recovery key",
		About:      "Signs this browser in as the key's guest. The key remains valid. Ask the user for confirmation first, and never send a key to an edge.",
		perAddress: true, Rate: a.limits.signIns, Errors: WriteErrors,
		Edge: Redirect, Tokens: NoTokens, Audit: NotAudited,
	}, a.redeemRecovery)
	Register(a, Operation{
		ID: "signOutGuestEverywhere", Storage: Personal, Method: http.MethodPost, Path: "/v1/guests/sign-out", Tag: tag,
		Summary: "Sign a guest out everywhere, and replace their recovery key",
		About: "Revokes all of the guest's tokens and replaces their recovery key in one step, so that no other device can keep access. The " +
			"request needs both the guest's bearer token and the browser's cookies.", NeedsToken: true, Errors: WriteErrors,
		Edge: Redirect, Tokens: UserTokens, Audit: NotAudited,
	}, a.signOutEverywhere)
}

// newRecoveryKey generates a key for the caller, who must be the browser's guest.
func (a accounts) newRecoveryKey(ctx context.Context, cookies string) (string, error) {
	if _, err := a.checkOwnBrowser(ctx, cookies); err != nil {
		return "", err
	}
	secret, err := a.newSecret()
	who := ClaimsOf(ctx)
	return token.RecoveryKey(token.RecoveryOwner{User: who.User, Name: who.Name}, secret), err
}

func (a accounts) signOutEverywhere(ctx context.Context, in *cookieCall) (*BodyOf[signedOutBody], error) {
	key, err := a.newRecoveryKey(ctx, in.Cookies)
	if err != nil {
		return nil, err
	}
	replaced, err := a.cfg.People.SignOutGuest(ctx, ClaimsOf(ctx), key)
	if !replaced {
		key = ""
	}
	return &BodyOf[signedOutBody]{signedOutBody{key}}, err
}

func (a accounts) createRecovery(ctx context.Context, in *cookieCall) (*BodyOf[recoveryBody], error) {
	key, err := a.newRecoveryKey(ctx, in.Cookies)
	if err != nil {
		return nil, err
	}
	created, err := a.cfg.People.SetRecoveryKey(ctx, ClaimsOf(ctx), key)
	if err != nil {
		return nil, err
	}
	return &BodyOf[recoveryBody]{recoveryBody{key, created}}, nil
}

func (a accounts) redeemRecovery(ctx context.Context, in *recoverCall) (*guestAnswer, error) {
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
	out, err := a.resumeGuest(ctx, k, c, a.browserSecret(ctx, in.Cookies))
	if err == nil { // a sign-out that has replaced the key meanwhile may be older than the new tokens
		_, err = a.recoverGuest(ctx, in.Body.Key)
	}
	return out, err
}

func (a accounts) recoverGuest(ctx context.Context, key string) (token.Claims, error) {
	c, err := a.cfg.People.Recover(ctx, key)
	if errors.Is(err, people.ErrRevoked) {
		err = fmt.Errorf("%w: the recovery key is invalid or has been replaced", room.ErrForbidden)
	}
	return c, err
}
