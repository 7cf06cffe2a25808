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
		SignedOut bool             `json:"signedOut,omitempty" doc:"True if the guest was signed out of all devices. Discard the stored token, and ask for a name before creating a guest."`
	}
	renewGuestResponse struct {
		SetCookie []string `header:"Set-Cookie" doc:"Extends the cookies' lifetime."`
		Body      renewedGuestBody
	}
	signOutGuestResponse struct {
		SetCookie []string `header:"Set-Cookie" doc:"Deletes the refresh token."`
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
			"return the same guest.", Status: http.StatusCreated, Once: true, Rate: a.limits.Guests, Errors: api.WriteErrors,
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
		About:      "Deletes the browser's refresh token, unless the guest is banned from the mesh. Bearer tokens remain valid until they expire.",
		PerAddress: true, Status: http.StatusNoContent, Errors: []int{http.StatusForbidden, http.StatusServiceUnavailable},
		Edge: api.Proxy, Tokens: api.NoTokens, Audit: api.NotAudited,
	}, a.signOutGuest)
	api.Register(a, api.Operation{
		ID: "createGuestTransfer", Storage: api.Unbudgeted, Method: http.MethodPost, Path: "/v1/guests/transfers", Tag: tag,
		Summary: "Start signing in on another device",
		About: "Returns a transfer token that can be redeemed once within ten minutes. The request needs both the guest's bearer " +
			"token and the browser's cookies.", Status: http.StatusCreated, NeedsToken: true, Errors: api.WriteErrors,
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
		return "", fmt.Errorf("name: %w: %w: 1 to %d characters", room.ErrInvalid, err, sanitize.NameMax)
	}
	return name, nil
}

// issueGuest returns a bearer token for a guest, and the cookies that keep the browser signed in. secret may be empty.
// since is when the guest was created, or zero for now.
func (a *routes) issueGuest(ctx context.Context, k *api.Keys, user rotunda.UserID, name, secret string, since time.Time) (*guestAnswer, error) {
	c, err := a.newClaims(user, name)
	if err != nil {
		return nil, err
	}
	c.GuestSince = cmp.Or(since, c.Issued)
	out := &guestAnswer{Body: guestAnswerBody{User: user, Name: name, Expires: c.Expires}}
	if out.Body.Token, err = k.Keyring.Mint(a.cfg.Now(), k.Signer, c); err != nil {
		return nil, err
	}
	c.Expires = c.Issued.Add(browserLife)
	refresh, err := k.Signer.MintGuest(token.Refresh, c)
	if err != nil {
		return nil, err
	}
	if secret != "" {
		out.SetCookie = append(out.SetCookie, a.setCookie(ctx, browserCookie, secret)...)
	}
	out.SetCookie = append(out.SetCookie, a.setCookie(ctx, refreshCookie, refresh)...)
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
	secret := a.browserSecret(ctx, in.Cookies)
	if secret == "" {
		if secret, err = a.newSecret(); err != nil {
			return nil, err
		}
		a.cfg.People.NoteNew(guestOf(secret))
	}
	user, since := guestOf(secret), time.Time{}
	if c, ok := a.refreshClaims(ctx, in.Cookies); ok && c.User == user {
		since = c.GuestCreated()
	} else if ok { // the browser has redeemed a transfer token
		switch err := a.cfg.People.Check(ctx, c); {
		case err == nil:
			user, since = c.User, c.GuestCreated()
		case !errors.Is(err, people.ErrRevoked):
			return nil, err
		}
	}
	out, err := a.issueGuest(ctx, k, user, name, secret, since)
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
		if err := a.showPicture(ctx, token.Claims{User: user}, in.Body.Avatar); err != nil {
			return nil, err
		}
	}
	a.touchProfile(ctx, user, name)
	return out, nil
}

// touchProfile extends a returning guest's profile, and updates its name, which overrides the name in tokens. It does
// not create a profile. A failure is only logged, because guests must be able to join while the log is unavailable.
func (a *routes) touchProfile(ctx context.Context, user rotunda.UserID, name string) {
	p, ok := a.ProfileOf(ctx, user)
	until, renamed := a.profileEnd(user), p.Name != "" && p.Name != name
	if !ok || !renamed && (p.Kept || until.Sub(p.Until) < profileRefresh) || a.cfg.People.Banned(user) {
		return
	}
	if _, err := a.cfg.People.EditProfile(ctx, user, until, func(p *people.Profile) {
		if renamed && p.Name != "" {
			p.Name = name
		}
	}); err != nil {
		a.cfg.Logger.Warn("cannot extend a guest's profile", "user", user, "error", err)
	}
}

// resumeGuest is issueGuest for a guest who has not entered a name. The name in the profile takes precedence.
func (a *routes) resumeGuest(ctx context.Context, k *api.Keys, c token.Claims, secret string) (*guestAnswer, error) {
	p, _ := a.ProfileOf(ctx, c.User)
	name := cmp.Or(p.Name, c.Name)
	a.touchProfile(ctx, c.User, name)
	return a.issueGuest(ctx, k, c.User, name, secret, c.GuestCreated())
}

func (a *routes) renewGuest(ctx context.Context, in *renewGuestCall) (*renewGuestResponse, error) {
	k, err := a.guestKeys(ctx)
	if err != nil {
		return nil, err
	}
	secret := a.browserSecret(ctx, in.Cookies)
	c, ok := a.refreshClaims(ctx, in.Cookies)
	if !ok { // an older version created the guest, or the signing key has been removed
		if secret == "" {
			return &renewGuestResponse{}, nil
		}
		// The claims have no issue time, so any sign-out revokes them. An invalid name counts as no name.
		c = token.Claims{User: guestOf(secret)}
		c.Name, _ = guestName(in.Body.Name)
	}
	switch err := a.cfg.People.Check(ctx, c); {
	case errors.Is(err, people.ErrRevoked):
		// The revoked cookie is kept, so that later requests and other tabs get the same result.
		return &renewGuestResponse{Body: renewedGuestBody{SignedOut: true}}, nil
	case !ok && c.Name == "":
		return &renewGuestResponse{}, nil
	case err != nil:
		return nil, err
	}
	out, err := a.resumeGuest(ctx, k, c, secret)
	if err != nil {
		return nil, err
	}
	return &renewGuestResponse{SetCookie: out.SetCookie, Body: renewedGuestBody{Guest: &out.Body}}, nil
}

// checkNotBanned returns an error if the browser's refresh token belongs to a banned guest. That token must not be
// deleted or replaced, because nothing else ties a transferred device to the ban.
func (a *routes) checkNotBanned(ctx context.Context, cookies string) error {
	if c, ok := a.refreshClaims(ctx, cookies); ok {
		if err := a.cfg.People.Check(ctx, c); !errors.Is(err, people.ErrRevoked) {
			return err
		}
	}
	return nil
}

func (a *routes) signOutGuest(ctx context.Context, in *cookieCall) (*signOutGuestResponse, error) {
	if err := a.checkNotBanned(ctx, in.Cookies); err != nil {
		return nil, err
	}
	return &signOutGuestResponse{SetCookie: a.setCookie(ctx, refreshCookie, "")}, nil
}

// checkOwnBrowser is like guestKeys, and checks that the cookies belong to the caller. Otherwise a leaked bearer token, which
// expires within hours, could be turned into months of access.
func (a *routes) checkOwnBrowser(ctx context.Context, cookies string) (*api.Keys, error) {
	k, err := a.guestKeys(ctx)
	if err != nil {
		return nil, err
	}
	who, secret := api.ClaimsOf(ctx), a.browserSecret(ctx, cookies)
	refresh, ok := a.refreshClaims(ctx, cookies)
	signedIn := ok && refresh.User == who.User && a.cfg.People.Check(ctx, refresh) == nil
	if !signedIn && (secret == "" || guestOf(secret) != who.User) {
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
	if secret := a.browserSecret(ctx, cookies); secret != "" {
		if err := a.cfg.People.CheckBan(guestOf(secret)); err != nil {
			return nil, err
		}
	}
	return k, a.checkNotBanned(ctx, cookies)
}

func (a *routes) redeemTransfer(ctx context.Context, in *redeemCall) (*guestAnswer, error) {
	k, err := a.checkMayRedeem(ctx, in.ContentType, in.Cookies)
	if err != nil {
		return nil, err
	}
	invalid := fmt.Errorf("%w: the transfer token is invalid, has expired or has already been used", room.ErrForbidden)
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
	return a.resumeGuest(ctx, k, c, a.browserSecret(ctx, in.Cookies)) // this browser's own secret may still lack the prefix
}
