package routes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/auth/token"
	"rotunda/control/people"
	"rotunda/control/room"
	"rotunda/control/sanitize"
)

const (
	// transferLife is how long a transfer token is valid.
	transferLife = 10 * time.Minute
	// profileRefresh is the minimum interval between two extensions of a guest's profile. Each one writes to the log.
	profileRefresh = 7 * 24 * time.Hour
)

type (
	guestBody struct {
		Name string `json:"name" minLength:"1" maxLength:"256" example:"Ada" doc:"The display name, 1 to 64 characters. Invisible characters are removed."`
		// A phone's photo does not fit. Pages scale it down first, or upload it with the token.
		Avatar []byte `json:"avatar,omitempty" maxLength:"60000" doc:"A base64-encoded avatar of at most 44 KiB, in a format that PUT /v1/profile/avatar accepts."`
	}
	cookieCall struct {
		Cookies string `header:"Cookie" hidden:"true"`
	}
	guestCall struct {
		Cookies string `header:"Cookie" hidden:"true"`
		Body    guestBody
	}
	guestAnswerBody struct {
		User    rotunda.UserID `json:"user" example:"g_7h2k9m4p" doc:"The guest's user id."`
		Name    string         `json:"name" example:"Ada" doc:"The display name."`
		Token   string         `json:"token" example:"eyJhbGciOiJFZERTQSIs…" doc:"The bearer token. Anyone who holds it can act as this user."`
		Expires time.Time      `json:"expires" example:"2026-11-24T00:00:00Z" doc:"When the token expires."`
	}
	guestAnswer struct {
		SetCookie []string `header:"Set-Cookie" doc:"Stores the guest's identity in the browser, so that later requests return the same user."`
		Body      guestAnswerBody
	}
	renewGuestBody struct {
		Name string `json:"name,omitempty" maxLength:"256" example:"Ada" doc:"The guest's last known name. It is needed only if the browser has no valid refresh token."`
	}
	renewGuestCall struct {
		Cookies string `header:"Cookie" hidden:"true"`
		Body    renewGuestBody
	}
	renewedGuestBody struct {
		Guest     *guestAnswerBody `json:"guest,omitempty" doc:"The guest and a new token. Omitted if the browser is not signed in as a guest."`
		SignedOut bool             `json:"signedOut,omitempty" doc:"True if the guest has signed out, here or on all devices. Discard the stored token, and ask for a name before creating a guest."`
	}
	renewGuestResponse struct {
		SetCookie []string `header:"Set-Cookie" doc:"Extends the cookies' lifetime."`
		Body      renewedGuestBody
	}
	signOutGuestResponse struct {
		SetCookie []string `header:"Set-Cookie" doc:"Removes the guest's identity from the browser."`
	}
	transferBody struct {
		Transfer string    `json:"transfer" example:"eyJhbGciOiJFZERTQSIs…" doc:"The transfer token. Anyone who redeems it becomes this guest."`
		Expires  time.Time `json:"expires" example:"2026-11-24T00:00:00Z" doc:"When the transfer token expires."`
	}
	redeemBody struct {
		Transfer string `json:"transfer" minLength:"1" maxLength:"4096" example:"eyJhbGciOiJFZERTQSIs…" doc:"The transfer token."`
	}
	redeemCall struct {
		ContentType string `header:"Content-Type" hidden:"true"`
		Cookies     string `header:"Cookie" hidden:"true"`
		Body        redeemBody
	}
)

func (a *routes) registerGuests() {
	const tag = "People"
	api.Register(a, api.Operation{
		ID: "createGuest", Crowd: true, Method: http.MethodPost, Path: "/v1/guests", Tag: tag, Summary: "Create a guest",
		About: "Creates a guest identity and returns its token, if the operator allows guests. Repeated requests from one browser " +
			"return the same guest, until that guest signs out.", Status: http.StatusCreated, Once: true, Rate: a.limits.Guests, Errors: api.WriteErrors,
		Edge: api.Proxy, Tokens: api.NoTokens, Audit: api.NotAudited,
	}, a.createGuest)
	api.Register(a, api.Operation{
		ID: "renewGuest", Crowd: true, Method: http.MethodPost, Path: "/v1/guests/token", Tag: tag, Summary: "Renew a guest's token",
		About:      "Returns a new token for the guest that the browser's cookies identify. It never creates a guest.",
		PerAddress: true, Rate: a.limits.Guests, Errors: []int{http.StatusForbidden, http.StatusServiceUnavailable},
		Edge: api.Proxy, Tokens: api.NoTokens, Audit: api.NotAudited,
	}, a.renewGuest)
	api.Register(a, api.Operation{
		ID: "signOutGuest", Method: http.MethodDelete, Path: "/v1/guests/token", Tag: tag, Summary: "Sign a guest out of this browser",
		About: "Removes the guest's identity from the browser. The browser's next guest is a new " +
			"user, to whom the same bans apply. Bearer tokens remain valid until they expire.",
		PerAddress: true, Status: http.StatusNoContent,
		Edge: api.Proxy, Tokens: api.NoTokens, Audit: api.NotAudited,
	}, a.signOutGuest)
	api.Register(a, api.Operation{
		ID: "createGuestTransfer", Method: http.MethodPost, Path: "/v1/guests/transfers", Tag: tag,
		Summary: "Start signing in on another device",
		About: "Returns a transfer token that can be redeemed once within ten minutes, and revokes the guest's earlier ones. The " +
			"request needs both the guest's bearer token and the browser's cookies.", Status: http.StatusCreated, NeedsToken: true, Errors: api.WriteErrors,
		Edge: api.Proxy, Tokens: api.UserTokens, Audit: api.NotAudited,
	}, a.createTransfer)
	api.Register(a, api.Operation{
		ID: "redeemGuestTransfer", Method: http.MethodPost, Path: "/v1/guests/transfers/redeem", Tag: tag, Summary: "Sign in with a transfer token",
		About:      "Signs this browser in as the guest who created the transfer token. Ask the user for confirmation first.",
		PerAddress: true, Rate: a.limits.SignIns, Errors: api.WriteErrors,
		Edge: api.Proxy, Tokens: api.NoTokens, Audit: api.NotAudited,
	}, a.redeemTransfer)
}

// guestKeys is like KeysFor the request's token, if it has one. It returns errGuests if guest access is disabled.
func (a *routes) guestKeys(ctx context.Context) (*api.Keys, error) {
	caller, _ := api.OptionalClaims(ctx)
	k, err := a.KeysFor(caller)
	if err == nil && (k.Signer == nil || !a.cfg.Guests) {
		return nil, errGuests
	}
	return k, err
}

// guestName returns a guest's sanitized name.
func guestName(name string) (string, error) {
	name, err := sanitize.Line(name, sanitize.NameMax)
	if err == nil && name == "" {
		err = sanitize.ErrBlank
	}
	if err != nil {
		return "", room.FieldError{Field: "name", Err: fmt.Errorf("%w: 1 to %d characters", err, sanitize.NameMax)}
	}
	return name, nil
}

// issueGuest returns a bearer token for a guest, and the cookies that keep the browser b signed in as that guest.
// since is when the guest was created, or zero for now.
func (a *routes) issueGuest(ctx context.Context, k *api.Keys, b browser, user rotunda.UserID, name string, since time.Time) (*guestAnswer, error) {
	c, err := a.newClaims(user, name)
	if err != nil {
		return nil, err
	}
	c.GuestSince, c.Former = cmp.Or(since, c.Issued), b.guests().Without(user)
	out := &guestAnswer{Body: guestAnswerBody{User: user, Name: name, Expires: c.Expires}}
	if out.Body.Token, err = k.Keyring.Mint(a.cfg.Now(), k.Signer, c); err != nil {
		return nil, err
	}
	c.Expires = c.Issued.Add(browserLife)
	refresh, err := k.Signer.MintGuest(token.Refresh, c)
	if err != nil {
		return nil, err
	}
	if b.secret != "" {
		out.SetCookie = append(out.SetCookie, a.setCookie(ctx, browserCookie, b.secret))
	}
	out.SetCookie = append(out.SetCookie, a.setCookie(ctx, refreshCookie, refresh))
	return out, nil
}

func (a *routes) createGuest(ctx context.Context, in *guestCall) (*guestAnswer, error) {
	k, err := a.guestKeys(ctx)
	if err != nil {
		return nil, err
	}
	name, err := guestName(in.Body.Name)
	if err != nil {
		return nil, err
	}
	b, err := a.ensureGuest(ctx, a.browserOf(ctx, in.Cookies))
	if err != nil {
		return nil, err
	}
	user := b.guest.User
	out, err := a.issueGuest(ctx, k, b, user, name, b.guest.GuestCreated())
	if err != nil {
		return nil, err
	}
	if len(in.Body.Avatar) > 0 {
		if err := a.Allow(a.limits.Pictures, "guest "+api.AddressOf(ctx)); err != nil {
			return nil, err
		}
		ctx, err := a.Meter(ctx, api.Budgeted, token.Claims{User: user}, "")
		if err != nil {
			return nil, err
		}
		if err := a.setPicture(ctx, user, user, in.Body.Avatar); err != nil {
			return nil, err
		}
	}
	if p, _ := a.ProfileOf(ctx, user); cmp.Or(p.Name, b.guest.Name, name) != name {
		a.renameGuest(ctx, user, name)
	} else {
		a.touchProfile(ctx, user)
	}
	return out, nil
}

// ensureGuest returns b if it is signed in, and otherwise b with the secret of a new guest.
func (a *routes) ensureGuest(ctx context.Context, b browser) (browser, error) {
	if signedIn, err := a.signedIn(ctx, b); signedIn || err != nil {
		return b, err
	}
	if err := a.checkNotBanned(b); err != nil {
		return b, err
	}
	secret, err := a.newSecret()
	if err != nil {
		return b, err
	}
	a.cfg.People.NoteNew(guestOf(secret))
	return browser{secret, token.Claims{User: guestOf(secret)}, b.guests()}, nil
}

// renameGuest stores a returning guest's new name in their profile, where their other devices and their rooms find it. A failure is
// only logged, because guests must be able to join while the log is unavailable.
func (a *routes) renameGuest(ctx context.Context, user rotunda.UserID, name string) {
	ctx, err := a.Meter(ctx, api.Budgeted, token.Claims{User: user}, "")
	if err == nil {
		_, err = a.cfg.People.EditProfile(ctx, user, a.profileEnd(user), func(p *people.Profile) { p.Name = name })
	}
	if err != nil {
		a.cfg.Logger.Warn("cannot store a guest's new name", "user", user, "error", err)
		return
	}
	a.renameHost(ctx, user, name)
}

// touchProfile extends a returning guest's profile, if there is one. A failure is only logged, as in renameGuest.
func (a *routes) touchProfile(ctx context.Context, user rotunda.UserID) {
	p, ok := a.ProfileOf(ctx, user)
	until := a.profileEnd(user)
	if !ok || p.Kept || until.Sub(p.Until) < profileRefresh {
		return
	}
	if _, err := a.cfg.People.EditProfile(ctx, user, until, func(*people.Profile) {}); err != nil {
		a.cfg.Logger.Warn("cannot extend a guest's profile", "user", user, "error", err)
	}
}

// resumeGuest is issueGuest for a guest who has not entered a name. The name in the profile takes precedence.
func (a *routes) resumeGuest(ctx context.Context, k *api.Keys, b browser, c token.Claims) (*guestAnswer, error) {
	p, _ := a.ProfileOf(ctx, c.User)
	a.touchProfile(ctx, c.User)
	return a.issueGuest(ctx, k, b, c.User, cmp.Or(p.Name, c.Name), c.GuestCreated())
}

func (a *routes) renewGuest(ctx context.Context, in *renewGuestCall) (*renewGuestResponse, error) {
	k, err := a.guestKeys(ctx)
	if err != nil {
		return nil, err
	}
	b := a.browserOf(ctx, in.Cookies)
	c := b.guest
	if c.Name == "" { // an older version created the guest, or the signing key has been removed
		c.Name, _ = guestName(in.Body.Name) // an invalid name counts as no name
	}
	switch signedIn, err := a.signedIn(ctx, b); {
	case !signedIn && err == nil:
		// The cookies are kept, so that later requests and other tabs get the same result.
		return &renewGuestResponse{Body: renewedGuestBody{SignedOut: b.guests() != ""}}, nil
	case c.Name == "":
		return &renewGuestResponse{}, nil
	case err != nil:
		return nil, err
	}
	out, err := a.resumeGuest(ctx, k, b, c)
	if err != nil {
		return nil, err
	}
	return &renewGuestResponse{SetCookie: out.SetCookie, Body: renewedGuestBody{Guest: &out.Body}}, nil
}

func (a *routes) signOutGuest(ctx context.Context, in *cookieCall) (*signOutGuestResponse, error) {
	b := a.browserOf(ctx, in.Cookies)
	signedOut := "" // without a signing key, the node creates no guests either
	if signer, former := a.Keys().Signer, b.guests(); signer != nil && former != "" {
		c, err := a.newClaims(token.GuestPrefix+"signed-out", "")
		if err != nil {
			return nil, err
		}
		c.Former, c.Expires = former, c.Issued.Add(browserLife)
		if signedOut, err = signer.MintGuest(token.SignedOut, c); err != nil {
			return nil, err
		}
	}
	return &signOutGuestResponse{SetCookie: []string{a.setCookie(ctx, refreshCookie, signedOut), a.setCookie(ctx, browserCookie, "")}}, nil
}

// checkOwnBrowser is like guestKeys, and checks that the cookies belong to the caller. Otherwise a leaked bearer token, which
// expires within hours, could be turned into months of access.
func (a *routes) checkOwnBrowser(ctx context.Context, cookies string) (*api.Keys, error) {
	k, err := a.guestKeys(ctx)
	if err != nil {
		return nil, err
	}
	b := a.browserOf(ctx, cookies)
	signedIn, err := a.signedIn(ctx, b)
	if errors.Is(err, people.ErrUnavailable) {
		return nil, err
	}
	if !signedIn || b.guest.User != api.ClaimsOf(ctx).User {
		return nil, fmt.Errorf("%w: this browser is not signed in as that guest", room.ErrForbidden)
	}
	return k, nil
}

func (a *routes) createTransfer(ctx context.Context, in *cookieCall) (*api.BodyOf[transferBody], error) {
	k, err := a.checkOwnBrowser(ctx, in.Cookies)
	if err != nil {
		return nil, err
	}
	who := api.ClaimsOf(ctx)
	c, err := a.newClaims(who.User, who.Name)
	if err != nil {
		return nil, err
	}
	c.Expires, c.GuestSince = c.Issued.Add(transferLife).UTC().Truncate(time.Second), who.GuestCreated()
	if err := a.cfg.People.SetTransfer(ctx, c); err != nil {
		return nil, err
	}
	raw, err := k.Signer.MintGuest(token.Transfer, c)
	return &api.BodyOf[transferBody]{Body: transferBody{raw, c.Expires}}, err
}

// checkMayRedeem is like guestKeys, and checks that a request may sign its browser in as another guest.
func (a *routes) checkMayRedeem(ctx context.Context, contentType, cookies string) (*api.Keys, error) {
	// Another origin cannot send this type together with credentials, so it cannot sign the browser in (login CSRF).
	if !strings.HasPrefix(strings.ToLower(contentType), "application/json") {
		return nil, fmt.Errorf("%w: the Content-Type must be application/json", room.ErrInvalid)
	}
	k, err := a.guestKeys(ctx)
	if err != nil {
		return nil, err
	}
	return k, a.checkNotBanned(a.browserOf(ctx, cookies))
}

func (a *routes) redeemTransfer(ctx context.Context, in *redeemCall) (*guestAnswer, error) {
	k, err := a.checkMayRedeem(ctx, in.ContentType, in.Cookies)
	if err != nil {
		return nil, err
	}
	invalid := fmt.Errorf("%w: the transfer token is invalid, has expired, has been replaced or has already been used", room.ErrForbidden)
	c, err := k.Keyring.CheckGuest(token.Transfer, a.cfg.Now(), in.Body.Transfer)
	if err != nil {
		return nil, invalid
	}
	switch err := a.cfg.People.Redeem(ctx, c); {
	case errors.Is(err, people.ErrRevoked):
		return nil, invalid
	case err != nil:
		return nil, err
	}
	return a.resumeGuest(ctx, k, a.browserOf(ctx, in.Cookies), c)
}
