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
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"rotunda"
	"rotunda/control/sanitize"
	"rotunda/internal/dependency"
	"rotunda/internal/network"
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

// algorithms lists the accepted signature algorithms. It excludes "none" and shared-secret algorithms (RFC 8725 §3.2).
var algorithms = []string{oidc.RS256, oidc.RS384, oidc.RS512, oidc.ES256, oidc.ES384, oidc.ES512, oidc.PS256, oidc.PS384, oidc.PS512, oidc.EdDSA}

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
	Name string         // sanitized display name from the provider; may be empty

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
}

// discovered holds the result of provider discovery.
type discovered struct {
	provider *oidc.Provider
	oauth    oauth2.Config
	verifier *oidc.IDTokenVerifier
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
		cfg: cfg,
		client: &http.Client{
			Timeout: answerTime, Transport: bounded{transport},
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		},
	}, nil
}

// Origin returns the scheme and host of the redirect URL. A sign-in must start at this origin, because the browser sends its secret to no
// other host.
func (p *Provider) Origin() string {
	u, err := url.Parse(p.cfg.RedirectURL)
	if err != nil {
		panic(err) // New has parsed it
	}
	return u.Scheme + "://" + u.Host
}

// Close closes idle connections. It does nothing if p is nil.
func (p *Provider) Close() {
	if p != nil {
		p.client.CloseIdleConnections()
	}
}

// bounded is a transport that truncates response bodies to answerMax bytes. It turns a failed read, a rate limit and a server
// error into a *dependency.Fault, because the libraries would report only their text.
type bounded struct{ *http.Transport }

func (b bounded) RoundTrip(r *http.Request) (*http.Response, error) {
	res, err := b.Transport.RoundTrip(r)
	if err == nil && (res.StatusCode >= http.StatusInternalServerError || res.StatusCode == http.StatusTooManyRequests ||
		r.Method == http.MethodGet && res.StatusCode >= http.StatusMultipleChoices) {
		return nil, errors.Join(dependency.Keys{Address: keys.Address}.Status(res.StatusCode, ""), res.Body.Close())
	}
	if err == nil {
		res.Body = struct {
			io.Reader
			io.Closer
		}{io.LimitReader(res.Body, answerMax), res.Body}
	}
	return res, err
}

// Begin starts a sign-in. The browser must go to location and keep secret until it returns. back is the client location to restore afterwards.
// If discovery fails, the error wraps ErrUnavailable.
func (p *Provider) Begin(ctx context.Context, back string) (location, secret string, err error) {
	d, err := p.discover(ctx)
	if err != nil {
		return "", "", err
	}
	f, err := newFlow(p.cfg.Rand, p.cfg.Now(), back)
	if err != nil {
		return "", "", err
	}
	return d.oauth.AuthCodeURL(f.state(), oidc.Nonce(f.nonce()), oauth2.S256ChallengeOption(f.verifier())), f.secret, nil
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
		return Identity{}, f.back, fmt.Errorf("%w: the provider returned the error %.40q %.200q", ErrCancelled, r.Error, r.Detail)
	}
	who, err = p.redeem(ctx, f, r.Code)
	return who, f.back, err
}

// redeem exchanges an authorization code for the user's identity.
func (p *Provider) redeem(ctx context.Context, f flow, code string) (Identity, error) {
	d, err := p.discover(ctx)
	if err != nil {
		return Identity{}, err
	}
	ctx = oidc.ClientContext(ctx, p.client)
	answer, err := d.oauth.Exchange(ctx, code, oauth2.VerifierOption(f.verifier()))
	if ctx.Err() == nil {
		p.cfg.Dependencies.Record(dependency.SignIn, p.cfg.Issuer, exchangeFault(err))
	}
	if refused, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		return Identity{}, fmt.Errorf("%w: the provider rejected the authorization code: %.80q", ErrRefused, refused.ErrorCode)
	} else if err != nil {
		return Identity{}, fmt.Errorf("%w: %v", ErrUnavailable, err)
	}
	raw, ok := answer.Extra("id_token").(string)
	if !ok {
		return Identity{}, fmt.Errorf("%w: no ID token", ErrRefused)
	}
	id, err := d.verifier.Verify(ctx, raw)
	if err != nil {
		return Identity{}, fmt.Errorf("%w: %v", ErrRefused, err)
	}
	if subtle.ConstantTimeCompare([]byte(id.Nonce), []byte(f.nonce())) != 1 {
		return Identity{}, fmt.Errorf("%w: the nonce does not match this sign-in", ErrRefused)
	}
	who, err := p.identity(id)
	if err != nil {
		return Identity{}, err
	}
	info := sync.OnceValue(func() claimSet { return p.userInfo(ctx, d, id, answer) })
	if who.Name == "" {
		who.Name = p.named(id, info())
	}
	who.Operator = p.isOperator(id, info)
	return who, nil
}

// claimSet is an ID token or a UserInfo response.
type claimSet interface{ Claims(v any) error }

// claimsOf decodes a claim set. It returns the zero value if set is nil or does not match T.
func claimsOf[T any](set claimSet) T {
	var claims, zero T
	if set == nil || set.Claims(&claims) != nil {
		return zero
	}
	return claims
}

// userInfo fetches the user's claims from the UserInfo endpoint (OpenID Connect Core §5.3). It returns nil if that fails.
func (p *Provider) userInfo(ctx context.Context, d *discovered, id *oidc.IDToken, access *oauth2.Token) claimSet {
	if d.provider.UserInfoEndpoint() == "" {
		return nil
	}
	info, err := d.provider.UserInfo(ctx, oauth2.StaticTokenSource(access))
	if err == nil && info.Subject != id.Subject { // §5.3.2
		err = errors.New("the user info is for another subject")
	}
	if err != nil {
		p.cfg.Logger.Warn("failed to get the user's claims from the identity provider", "endpoint", d.provider.UserInfoEndpoint(), "error", fmt.Sprintf("%.300v", err))
		return nil
	}
	return info
}

// isOperator reports whether the user is a member of the operators' group. It uses the UserInfo response only if the ID token lacks the claim.
func (p *Provider) isOperator(id *oidc.IDToken, info func() claimSet) bool {
	if p.cfg.OperatorGroup == "" {
		return false
	}
	member, present := membership(claimsOf[map[string]any](id), p.cfg.GroupsClaim, p.cfg.OperatorGroup)
	if !present {
		member, present = membership(claimsOf[map[string]any](info()), p.cfg.GroupsClaim, p.cfg.OperatorGroup)
	}
	if !present {
		p.cfg.Logger.Info("a user signed in without groups; if they are an operator, check oidc.groups_claim and oidc.scopes", "claim", p.cfg.GroupsClaim, "scopes", p.cfg.Scopes)
	}
	return member
}

// names holds the standard name claims (OpenID Connect Core §5.1).
type names struct {
	Name     string `json:"name"`
	Given    string `json:"given_name"`
	Family   string `json:"family_name"`
	Nickname string `json:"nickname"`
	Username string `json:"preferred_username"`
}

// full returns the user's full name, or "" if there is none.
func (n names) full() string {
	if name := sanitize.Name(n.Name); name != "" {
		return name
	}
	return sanitize.Name(n.Given + " " + n.Family)
}

// short returns the username or, if there is none, the nickname.
func (n names) short() string {
	if name := sanitize.Name(n.Username); name != "" {
		return name
	}
	return sanitize.Name(n.Nickname)
}

// named finds a name for a user whose ID token has no full name. Many providers return it only from the UserInfo endpoint (OpenID Connect Core
// §5.4). Without that, named falls back to the token's short name.
func (p *Provider) named(id *oidc.IDToken, info claimSet) string {
	token, more := claimsOf[names](id), claimsOf[names](info)
	name := cmp.Or(more.full(), token.short(), more.short())
	if name == "" {
		p.cfg.Logger.Warn("a user signed in without a name; check that oidc.scopes includes profile", "scopes", p.cfg.Scopes)
	}
	return name
}

// identity returns the user that the ID token identifies, with the full name if the token has one.
func (p *Provider) identity(id *oidc.IDToken) (Identity, error) {
	var said struct {
		names
		Party string `json:"azp"`
	}
	if err := id.Claims(&said); err != nil {
		return Identity{}, fmt.Errorf("%w: claims: %v", ErrRefused, err)
	}
	// OpenID Connect Core §3.1.3.7, steps 4 and 5: azp is required with multiple audiences, and must name this client if present.
	if (len(id.Audience) > 1 || said.Party != "") && said.Party != p.cfg.ClientID {
		return Identity{}, fmt.Errorf("%w: the ID token was issued to another client", ErrRefused)
	}
	if id.Subject == "" {
		return Identity{}, fmt.Errorf("%w: the ID token has no subject", ErrRefused)
	}
	sum := sha256.Sum256([]byte(id.Issuer + "\x00" + id.Subject))
	letters := base32.NewEncoding("0123456789abcdefghjkmnpqrstvwxyz").WithPadding(base32.NoPadding)
	return Identity{User: rotunda.UserID(userPrefix + letters.EncodeToString(sum[:20])), Name: said.full()}, nil
}

// discover runs provider discovery and caches the first success. For againAfter after a failure, it returns ErrUnavailable without contacting
// the provider.
func (p *Provider) discover(ctx context.Context) (*discovered, error) {
	p.mu.Lock()
	d, wait := p.discovered, p.cfg.Now().Sub(p.failed) < againAfter
	p.mu.Unlock()
	switch {
	case d != nil:
		return d, nil
	case wait:
		return nil, ErrUnavailable
	}
	provider, err := p.ask(ctx)
	p.mu.Lock()
	defer p.mu.Unlock()
	if err != nil {
		if ctx.Err() == nil {
			p.failed = p.cfg.Now()
			p.cfg.Dependencies.Record(dependency.SignIn, p.cfg.Issuer, err)
			p.cfg.Logger.Warn("sign-in is unavailable", "issuer", p.cfg.Issuer, "error", err)
		}
		return nil, fmt.Errorf("%w: %v", ErrUnavailable, err)
	}
	p.discovered = p.configure(provider)
	return p.discovered, nil
}

func (p *Provider) configure(provider *oidc.Provider) *discovered {
	endpoint := provider.Endpoint()
	endpoint.AuthStyle = p.style(provider)
	return &discovered{
		provider: provider,
		oauth: oauth2.Config{
			ClientID: p.cfg.ClientID, ClientSecret: p.cfg.ClientSecret, Endpoint: endpoint, RedirectURL: p.cfg.RedirectURL,
			Scopes: append([]string{oidc.ScopeOpenID}, slices.Clone(p.cfg.Scopes)...),
		},
		verifier: provider.Verifier(&oidc.Config{ClientID: p.cfg.ClientID, SupportedSigningAlgs: algorithms, Now: p.cfg.Now}),
	}
}

// ask fetches the provider's discovery document. It tolerates a missing or extra trailing slash in the issuer, which is a common mistake.
func (p *Provider) ask(ctx context.Context) (*oidc.Provider, error) {
	ctx = oidc.ClientContext(ctx, p.client)
	provider, err := oidc.NewProvider(ctx, p.cfg.Issuer)
	var other *oidc.IssuerMismatchError
	if errors.As(err, &other) && strings.TrimSuffix(other.Discovered, "/") == strings.TrimSuffix(p.cfg.Issuer, "/") {
		provider, err = oidc.NewProvider(ctx, other.Discovered)
	}
	switch {
	case errors.As(err, &other):
		err = &dependency.Fault{
			Cause: dependency.Configuration, Key: keys.Address, Remedy: "use that value as oidc.issuer",
			Err: fmt.Errorf("the provider reports its issuer as %.200q", other.Discovered),
		}
	case err != nil:
		err = fmt.Errorf("%s/.well-known/openid-configuration: %.300w", strings.TrimSuffix(p.cfg.Issuer, "/"), keys.Fault(err))
	}
	return provider, err
}

// style selects the client authentication method (OpenID Connect Discovery §3, token_endpoint_auth_methods_supported). By default the library
// tries one method and then the other, which fails because the first attempt consumes the code.
func (p *Provider) style(provider *oidc.Provider) oauth2.AuthStyle {
	var said struct {
		Methods []string `json:"token_endpoint_auth_methods_supported"`
	}
	unsaid := provider.Claims(&said) != nil || len(said.Methods) == 0
	if p.cfg.ClientSecret != "" && (unsaid || slices.Contains(said.Methods, "client_secret_basic")) {
		return oauth2.AuthStyleInHeader
	}
	return oauth2.AuthStyleInParams
}
