// Package oidc signs users in through the operator's identity provider. It uses the OpenID Connect authorization code flow with PKCE (OpenID
// Connect Core 1.0 §3.1, RFC 7636), and is the only package that imports the OIDC and OAuth 2.0 libraries.
//
// Invariant: an Identity is returned only within FlowLife, and only to the browser that started the flow. It requires an ID token that the
// provider signed for this client and this flow (state, nonce, audience, expiry). Nodes keep no flow state, so a sign-in can finish on any node.
// A flow finishes at most once because the provider accepts each code once (RFC 6749 §4.1.2).
//
// The provider is not contacted until it is needed, so it may be unavailable when a node starts. A Provider is safe for concurrent use.
package oidc

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base32"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"rotunda"
	"rotunda/internal/dependency"
	"rotunda/internal/network"
	"rotunda/internal/weburl"
)

var (
	// ErrUnavailable means that the provider did not respond or sent an invalid response. The caller may retry later.
	ErrUnavailable = errors.New("the identity provider is not available")
	// ErrRefused means that the sign-in was rejected. The error text gives the reason and is meant for logs.
	ErrRefused = errors.New("sign-in refused")
	// ErrUnknownFlow means that the callback does not belong to the sign-in that the browser started. It wraps ErrRefused.
	ErrUnknownFlow = fmt.Errorf("%w: the sign-in is unknown or was started in another browser", ErrRefused)
	// ErrCancelled means that the provider reported that the user did not sign in. The flow has ended.
	ErrCancelled = errors.New("sign-in cancelled")
)

const (
	// FlowLife is how long a user may take to sign in at the provider.
	FlowLife = 10 * time.Minute
	// userPrefix starts the ID of every user who signs in.
	userPrefix = "o_"
	// answerMax limits the size of a provider response in bytes, and answerTime limits its duration.
	answerMax  = 1 << 20
	answerTime = 5 * time.Second
	// againAfter is the delay before a failed discovery is retried.
	againAfter = 2 * time.Second
)

// Config configures a Provider. Issuer, ClientID and RedirectURL are required.
type Config struct {
	Issuer       string   // the provider's issuer URL, which is the base URL for discovery
	ClientID     string   // the mesh's client ID at the provider
	ClientSecret string   // empty: a public client
	RedirectURL  string   // the callback URL, as registered with the provider
	Scopes       []string // requested in addition to openid; nil: profile

	OperatorGroup string // the group whose members are operators; empty: none
	GroupsClaim   string // the claim that lists a user's groups; required with OperatorGroup

	Dependencies *dependency.Board // receives the results of sign-ins; may be nil

	Network network.Network  // nil: the system's
	Logger  *slog.Logger     // logs provider failures; nil: no logging
	Now     func() time.Time // nil: time.Now
	Rand    io.Reader        // nil: crypto/rand; must be safe for concurrent use
}

// Identity identifies a user who has signed in.
type Identity struct {
	User rotunda.UserID // derived from the issuer and subject, so it never changes for an account
	Name string         // sanitized display name from the provider, never an email address; may be empty

	Operator bool // the user is a member of Config.OperatorGroup
}

// IsAccount reports whether user is the ID of a user who signs in through a provider.
func IsAccount(user rotunda.UserID) bool { return strings.HasPrefix(string(user), userPrefix) }

// Provider is the operator's identity provider.
type Provider struct {
	cfg    Config
	client *http.Client

	mu         sync.Mutex // guards the fields below
	discovered *discovered
	failed     time.Time // when discovery last failed
	history    history
}

// New validates cfg and returns a Provider. It does not contact the identity provider.
func New(cfg Config) (*Provider, error) {
	var errs []error
	for name, raw := range map[string]string{"issuer": cfg.Issuer, "redirect URL": cfg.RedirectURL} {
		u, err := url.Parse(raw)
		if err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Host == "" || u.User != nil || u.Fragment != "" {
			errs = append(errs, fmt.Errorf("oidc: %s %.80q is not a valid URL", name, raw))
		}
	}
	if cfg.ClientID == "" {
		errs = append(errs, errors.New("oidc: the client ID is missing"))
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	if cfg.Scopes == nil {
		cfg.Scopes = []string{"profile"}
	}
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Rand == nil {
		cfg.Rand = rand.Reader
	}
	transport := &http.Transport{
		DialContext: network.DialContext(cfg.Network, network.DialOptions{}), ForceAttemptHTTP2: true,
		MaxResponseHeaderBytes: 64 << 10, IdleConnTimeout: 30 * time.Second, Proxy: network.OrSystem(cfg.Network).Proxy,
	}
	return &Provider{
		cfg:    cfg,
		client: &http.Client{Timeout: answerTime, Transport: bounded{transport}, CheckRedirect: checkRedirect},
	}, nil
}

// Origin returns the scheme and host of the redirect URL. A sign-in must start at this origin, because the browser sends its secret to no
// other host.
func (p *Provider) Origin() string { return weburl.Origin(p.cfg.RedirectURL) }

// Close closes idle connections. It does nothing if p is nil.
func (p *Provider) Close() {
	if p != nil {
		p.client.CloseIdleConnections()
	}
}

// Begin starts a sign-in. The browser must go to location and keep secret until it returns. back is the client location to restore afterwards.
// If reauthenticate is set, the provider is asked not to use its existing session. If discovery fails, the error wraps ErrUnavailable.
func (p *Provider) Begin(ctx context.Context, back string, reauthenticate bool) (location, secret string, err error) {
	d, err := p.discover(ctx)
	if err != nil {
		return "", "", err
	}
	f, err := newFlow(p.cfg.Rand, p.cfg.Now(), back)
	if err != nil {
		return "", "", err
	}
	return d.authorizationURL(f, reauthenticate), f.secret, nil
}

// Return holds the parameters of the provider's redirect to the callback URL.
type Return struct {
	State, Code string
	Error       string // the error code, if there is no Code
	Detail      string // human-readable description of Error; may be empty
	Secret      string // the secret from Begin, as sent by the browser
}

// Finish completes a sign-in and returns the user's identity and the back value given to Begin. Errors wrap ErrRefused, ErrCancelled or
// ErrUnavailable. back is also returned with an error if the flow is this browser's. It comes from the browser, so the caller must validate it.
func (p *Provider) Finish(ctx context.Context, r Return) (who Identity, back string, err error) {
	f, ok := parseFlow(r.Secret)
	if !ok || subtle.ConstantTimeCompare([]byte(r.State), []byte(f.state())) != 1 {
		return Identity{}, "", ErrUnknownFlow
	}
	if p.cfg.Now().Sub(f.began).Abs() > FlowLife {
		return Identity{}, f.back, fmt.Errorf("%w: the sign-in has expired", ErrRefused)
	}
	if r.Error != "" || r.Code == "" {
		return Identity{}, f.back, p.authorizationFailed(ctx, r)
	}
	d, err := p.discover(ctx)
	if err != nil {
		return Identity{}, f.back, err
	}
	who, err = p.redeem(oidc.ClientContext(ctx, p.client), d, f, r.Code)
	p.observe(ctx, err)
	return who, f.back, err
}

// authorizationFailed handles a callback without a code.
func (p *Provider) authorizationFailed(ctx context.Context, r Return) error {
	kind := ErrRefused
	switch r.Error {
	case "server_error", "temporarily_unavailable":
		kind = ErrUnavailable
	case "", "access_denied", "login_required", "consent_required", "interaction_required", "account_selection_required":
		kind = ErrCancelled
	}
	if fault := authorizationFault(r.Error); fault != nil {
		p.observe(ctx, unverified{fault})
	}
	return fmt.Errorf("%w: the provider returned the error %.40q %.200q", kind, r.Error, r.Detail)
}

// redeem exchanges an authorization code for the user's identity. If the operator must act, the error wraps a *dependency.Fault.
func (p *Provider) redeem(ctx context.Context, d *discovered, f flow, code string) (Identity, error) {
	answer, err := d.oauth.Exchange(ctx, code, oauth2.VerifierOption(f.verifier()))
	if refused, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		reason := cmp.Or(exchangeFault(err), otherExchangeError(refused.ErrorCode))
		if refused.ErrorCode != "invalid_client" { // the user chooses the code, and a firewall may refuse it in any way
			reason = unverified{reason}
		}
		return Identity{}, fmt.Errorf("%w: %w", ErrRefused, reason)
	} else if err != nil {
		return Identity{}, fmt.Errorf("%w: %w", ErrUnavailable, unverified{keys.Fault(err)})
	}
	id, err := p.verify(ctx, d, f, answer)
	if err != nil {
		return Identity{}, fmt.Errorf("%w: %w", ErrRefused, err)
	}
	sum := sha256.Sum256([]byte(id.Issuer + "\x00" + id.Subject))
	letters := base32.NewEncoding("0123456789abcdefghjkmnpqrstvwxyz").WithPadding(base32.NoPadding)
	token, info := claimsOf(id), sync.OnceValue(func() claims { return p.userInfo(ctx, d, id, answer) })
	return Identity{User: rotunda.UserID(userPrefix + letters.EncodeToString(sum[:20])), Name: p.name(token, info), Operator: p.isOperator(token, info)}, nil
}
