package api

import (
	"context"
	"crypto/sha256"
	"encoding/base32"
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"rotunda"
)

// A guest is a browser. What says so is a cookie that only POST /v1/guests gets and sets: the guest's user id is made of it,
// so that whoever was banned and asks for another identity gets the one that is banned. It opens nothing: an answer cannot
// be read by a page of another site, and what acts are tokens.
const (
	browserCookie = "rotunda_browser"
	browserLife   = 180 * 24 * time.Hour
	browserSize   = 16 // bytes of a browser's secret
)

// letters are those of ids: lower-case, and none that is easily taken for another.
var letters = base32.NewEncoding("0123456789abcdefghjkmnpqrstvwxyz").WithPadding(base32.NoPadding)

// requestBase returns the base URL that a request was sent to: the mesh's public URL or this node's own.
func (a *API) requestBase(ctx context.Context) string {
	if _, host, ok := strings.Cut(a.cfg.PublicURL, "://"); ok && strings.EqualFold(host, hostOf(ctx)) {
		return a.cfg.PublicURL
	}
	return a.cfg.Self.Addresses.HTTP
}

// browserName returns the cookie's name. It includes the port, because browsers store cookies by host only (RFC 6265 §8.5)
// and two nodes may share a host. Under the public URL, all nodes use the same name.
func (a *API) browserName(ctx context.Context) string {
	u, err := url.Parse(a.requestBase(ctx))
	if err != nil || u.Port() == "" {
		return browserCookie
	}
	return browserCookie + "_" + u.Port()
}

// browser finds the secret of the browser that sent these cookies, or makes one.
func (a *API) browser(ctx context.Context, cookies string) (secret string, err error) {
	sent, err := http.ParseCookie(cookies)
	if err == nil {
		for _, c := range sent {
			if b, err := hex.DecodeString(c.Value); c.Name == a.browserName(ctx) && err == nil && len(b) == browserSize {
				return c.Value, nil
			}
		}
	}
	var b [browserSize]byte
	if _, err := io.ReadFull(a.cfg.Rand, b[:]); err != nil {
		return "", fmt.Errorf("generate random bytes: %w", err)
	}
	return hex.EncodeToString(b[:]), nil
}

// guestOf is the user id of a browser.
func guestOf(secret string) rotunda.UserID {
	sum := sha256.Sum256([]byte("rotunda guest " + secret))
	return rotunda.UserID(guestPrefix + letters.EncodeToString(sum[:16]))
}

// rememberBrowser is the Set-Cookie header that keeps a browser's secret in it.
func (a *API) rememberBrowser(ctx context.Context, secret string) string {
	c := &http.Cookie{
		Name: a.browserName(ctx), Value: secret, Path: "/v1/guests", MaxAge: int(browserLife.Seconds()), HttpOnly: true,
		SameSite: http.SameSiteStrictMode, Secure: strings.HasPrefix(a.requestBase(ctx), "https://"),
	}
	return c.String()
}
