package routes

import (
	"context"
	"crypto/sha256"
	"encoding/base32"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/auth/token"
	"rotunda/control/people"
)

// Two cookies identify a guest. Only the routes under /v1/guests use them, and other sites cannot read those responses.
// Over HTTPS, their names have hostPrefix. See docs/adr/0008-a-guest-is-a-browser.md.
const (
	// browserCookie holds a secret whose hash is the user ID of the browser's own guest. Unlike a token, it depends on no key.
	// A sign-out deletes it.
	browserCookie = "rotunda_browser"
	// refreshCookie holds a refresh token for the guest who is signed in. After a transfer, this is not the browser's
	// own guest. After a sign-out, it holds a token with the browser's former guests, so that their bans still apply.
	refreshCookie = "rotunda_refresh"
	// browserLife is how long the cookies and a guest's profile last after the guest's last visit.
	browserLife = people.GuestTokenLifeMax
	// hostPrefix makes browsers refuse a cookie that a sibling host sets for this one (RFC 6265bis §4.1.3.2).
	hostPrefix  = "__Host-"
	browserSize = 16 // bytes of a browser's secret
)

// letters are those of ids: lower-case, and none that is easily taken for another.
var letters = base32.NewEncoding("0123456789abcdefghjkmnpqrstvwxyz").WithPadding(base32.NoPadding)

// requestBase returns the base URL that a request was sent to: the mesh's public URL or this node's own.
func (a *routes) requestBase(ctx context.Context) string {
	if _, host, ok := strings.Cut(a.cfg.PublicURL, "://"); ok && strings.EqualFold(host, api.HostOf(ctx)) {
		return a.cfg.PublicURL
	}
	return a.cfg.Self.Addresses.HTTP
}

// cookieName returns a cookie's full name. It includes the port, because browsers store cookies by host only (RFC 6265 §8.5)
// and two nodes may share a host. Under the public URL, all nodes use the same name.
func (a *routes) cookieName(ctx context.Context, name string) string {
	u, err := url.Parse(a.requestBase(ctx))
	if err != nil || u.Port() == "" {
		return name
	}
	return name + "_" + u.Port()
}

// cookiesNamed returns the cookies of that name in a Cookie header. It skips malformed cookies, which other
// applications on the same domain may have set.
//
// Over HTTPS, a cookie without the prefix may be from a sibling host. It counts only if the browser has no cookie with the
// prefix yet, and no second one of that name.
func (a *routes) cookiesNamed(ctx context.Context, header, name string) []*http.Cookie {
	r := &http.Request{Header: http.Header{"Cookie": {header}}}
	named := func(name string) []*http.Cookie { return r.CookiesNamed(a.cookieName(ctx, name)) }
	switch {
	case !a.overHTTPS(ctx):
	case len(named(hostPrefix+browserCookie))+len(named(hostPrefix+refreshCookie)) > 0:
		return named(hostPrefix + name)
	case len(named(name)) > 1:
		return nil
	}
	return named(name)
}

func (a *routes) overHTTPS(ctx context.Context) bool {
	return strings.HasPrefix(a.requestBase(ctx), "https://")
}

// browserSecret returns the browser's secret, or "" if it has none.
func (a *routes) browserSecret(ctx context.Context, header string) string {
	for _, c := range a.cookiesNamed(ctx, header, browserCookie) {
		if b, err := hex.DecodeString(c.Value); err == nil && len(b) == browserSize {
			return c.Value
		}
	}
	return ""
}

func (a *routes) newSecret() (string, error) {
	var b [browserSize]byte
	if _, err := io.ReadFull(a.cfg.Rand, b[:]); err != nil {
		return "", fmt.Errorf("generate random bytes: %w", err)
	}
	return hex.EncodeToString(b[:]), nil
}

// browser is the verified content of a request's guest cookies.
type browser struct {
	secret string // empty if there is none
	// guest has the claims of the refresh token. Without a valid one, it has only the user ID of the secret, and no issue time, so
	// any sign-out revokes it. It is zero if the cookies identify no guest.
	guest  token.Claims
	former token.Former // the guests who used the browser before
}

// browserOf reads a request's Cookie header. The caller must check the guest for revocation.
func (a *routes) browserOf(ctx context.Context, header string) browser {
	b := browser{secret: a.browserSecret(ctx, header)}
	if cookies := a.cookiesNamed(ctx, header, refreshCookie); len(cookies) > 0 {
		keys, now := a.Keys().Keyring, a.cfg.Now()
		if c, err := keys.CheckGuest(token.Refresh, now, cookies[0].Value); err == nil {
			return browser{b.secret, c, c.Former}
		}
		if c, err := keys.CheckGuest(token.SignedOut, now, cookies[0].Value); err == nil {
			return browser{former: c.Former}
		}
	}
	if b.secret != "" {
		b.guest.User = guestOf(b.secret)
	}
	return b
}

// guests returns all guests who have used the browser.
func (b browser) guests() token.Former {
	all := b.former
	if b.secret != "" {
		all = all.With(guestOf(b.secret))
	}
	return all.With(b.guest.User)
}

// checkNotBanned returns an error if any guest who has used the browser is banned from the mesh. Only the guest who is signed in gets the reason.
func (a *routes) checkNotBanned(b browser) error {
	for _, u := range b.guests().Users() {
		if err := a.cfg.People.CheckBan(u); err != nil && u == b.guest.User {
			return err
		} else if err != nil {
			return &people.BanError{Contact: a.cfg.People.Contact()}
		}
	}
	return nil
}

// signedIn reports whether the browser has a guest who has not signed out since. Errors: people.ErrBanned, people.ErrUnavailable.
func (a *routes) signedIn(ctx context.Context, b browser) (bool, error) {
	if b.guest.User == "" {
		return false, nil
	}
	err := a.cfg.People.Check(ctx, b.guest)
	if errors.Is(err, people.ErrRevoked) {
		return false, nil
	}
	return err == nil, err
}

// guestOf is the user id of a browser.
func guestOf(secret string) rotunda.UserID {
	sum := sha256.Sum256([]byte("rotunda guest " + secret))
	return rotunda.UserID(token.GuestPrefix + letters.EncodeToString(sum[:16]))
}

// setCookie returns the Set-Cookie header that stores a guest cookie, or deletes it if value is empty.
func (a *routes) setCookie(ctx context.Context, name, value string) string {
	c := &http.Cookie{
		Name: a.cookieName(ctx, name), Value: value, Path: "/v1/guests", MaxAge: int(browserLife.Seconds()), HttpOnly: true,
		SameSite: http.SameSiteStrictMode, Secure: a.overHTTPS(ctx),
	}
	if value == "" {
		c.MaxAge = -1
	}
	if c.Secure { // the prefix requires Secure, which not all browsers accept from http://localhost
		c.Name, c.Path = hostPrefix+c.Name, "/"
	}
	return c.String()
}

// origin returns the origin of a new room: the node that has served the caller's page, or else this one. It is empty under a public name.
func (a *routes) origin(ctx context.Context) rotunda.NodeID {
	if a.cfg.PublicURL != "" {
		return ""
	}
	for id, url := range a.Links().Origins() {
		if strings.EqualFold(url, api.OriginOf(ctx)) {
			return id
		}
	}
	return a.cfg.Self.ID
}
