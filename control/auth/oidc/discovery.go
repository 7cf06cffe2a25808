package oidc

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"rotunda/internal/dependency"
)

const (
	discoveryPath = "/.well-known/openid-configuration"
	redirectsMax  = 5
	googleIssuer  = "https://accounts.google.com"
)

// metadata holds the fields of the discovery document that the library does not expose (OpenID Connect Discovery §3).
type metadata struct {
	Issuer      string   `json:"issuer"`
	KeysURL     string   `json:"jwks_uri"`
	LogoutURL   string   `json:"end_session_endpoint"`
	Algorithms  []string `json:"id_token_signing_alg_values_supported"`
	AuthMethods []string `json:"token_endpoint_auth_methods_supported"`
}

// discovered holds the result of provider discovery.
type discovered struct {
	metadata
	provider *oidc.Provider
	oauth    oauth2.Config
	keys     oidc.KeySet
}

// discover runs provider discovery and caches its result. For againAfter after a failure, it returns ErrUnavailable without contacting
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
	d, err := p.fetchMetadata(ctx)
	if err == nil {
		return d, nil
	}
	if ctx.Err() == nil {
		p.mu.Lock()
		p.failed = p.cfg.Now()
		p.mu.Unlock()
		p.cfg.Dependencies.Record(dependency.SignIn, p.cfg.Issuer, err)
		p.cfg.Logger.Warn("sign-in is unavailable", "issuer", p.cfg.Issuer, "error", err)
	}
	return nil, fmt.Errorf("%w: %v", ErrUnavailable, err)
}

// fetchMetadata reads the discovery document, and replaces the cached one.
func (p *Provider) fetchMetadata(ctx context.Context) (*discovered, error) {
	ctx = oidc.ClientContext(ctx, p.client)
	base := strings.TrimSuffix(strings.TrimSuffix(p.cfg.Issuer, "/"), discoveryPath)
	d := &discovered{}
	provider, err := oidc.NewProvider(oidc.InsecureIssuerURLContext(ctx, base), base) // checkIssuer replaces the library's check
	if err == nil {
		err = provider.Claims(&d.metadata)
	}
	if err != nil {
		return nil, fmt.Errorf("%s%s: %.300w", base, discoveryPath, keys.Fault(err))
	}
	if err := checkIssuer(base, d.Issuer); err != nil {
		return nil, err
	}
	endpoint := provider.Endpoint()
	// By default the library tries one authentication method and then the other, which fails because the first attempt consumes the code.
	endpoint.AuthStyle = oauth2.AuthStyleInParams
	if p.cfg.ClientSecret != "" && (len(d.AuthMethods) == 0 || slices.Contains(d.AuthMethods, "client_secret_basic")) {
		endpoint.AuthStyle = oauth2.AuthStyleInHeader
	}
	d.provider, d.keys = provider, oidc.NewRemoteKeySet(context.WithoutCancel(ctx), d.KeysURL)
	d.oauth = oauth2.Config{
		ClientID: p.cfg.ClientID, ClientSecret: p.cfg.ClientSecret, Endpoint: endpoint, RedirectURL: p.cfg.RedirectURL,
		Scopes: append([]string{oidc.ScopeOpenID}, p.cfg.Scopes...),
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.discovered = d
	return d, nil
}

// checkIssuer accepts the reported issuer if it is the configured URL or a parent path of it. Nextcloud serves its metadata below /index.php,
// and authentik can use one issuer for all of its applications.
func checkIssuer(configured, reported string) error {
	parent := strings.TrimSuffix(reported, "/") + "/"
	_, host, _ := strings.Cut(parent, "://")
	if host != "" && strings.HasPrefix(configured+"/", parent) {
		return nil
	}
	remedy := "use that value as oidc.issuer, or correct the provider's public URL"
	switch {
	case strings.Contains(reported, "{tenantid}"):
		remedy = "replace common or organizations in oidc.issuer with the ID of your Entra tenant"
	case strings.HasPrefix(configured+"/", "https://"+host):
		remedy = "correct the provider's public URL, or make its proxy send X-Forwarded-Proto"
	}
	return misconfigured(keys.Address, remedy, "the provider reports its issuer as %.200q", reported)
}

// authorizationURL returns the URL at which the user signs in (OpenID Connect Core §3.1.2.1).
func (d *discovered) authorizationURL(f flow, reauthenticate bool) string {
	options := []oauth2.AuthCodeOption{oidc.Nonce(f.nonce()), oauth2.S256ChallengeOption(f.verifier())}
	switch {
	case reauthenticate && d.Issuer == googleIssuer: // Google does not support login
		options = append(options, oauth2.SetAuthURLParam("prompt", "select_account"))
	case reauthenticate:
		options = append(options, oauth2.SetAuthURLParam("prompt", "login"))
	}
	return d.oauth.AuthCodeURL(f.state(), options...)
}

// LogoutURL returns the page at which a user ends their session at the provider (OpenID Connect RP-Initiated Logout §2). It returns "" if
// p is nil, the provider has none, or discovery has not succeeded yet. It does not contact the provider. The URL has no return address,
// because providers refuse one that is not registered.
func (p *Provider) LogoutURL() string {
	if p == nil {
		return ""
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.discovered == nil {
		return ""
	}
	u, err := url.Parse(p.discovered.LogoutURL)
	if err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Host == "" {
		return ""
	}
	query := u.Query()
	query.Set("client_id", p.cfg.ClientID)
	u.RawQuery = query.Encode()
	return u.String()
}

// checkRedirect follows the redirects of a GET request within one host, unless they give up TLS.
func checkRedirect(r *http.Request, via []*http.Request) error {
	from := via[len(via)-1].URL
	switch {
	case via[0].Method != http.MethodGet:
		return http.ErrUseLastResponse
	case len(via) > redirectsMax || r.URL.Host != from.Host || r.URL.Scheme != from.Scheme && r.URL.Scheme != "https":
		return misconfigured(keys.Address, "check oidc.issuer and the redirects of the provider's proxy",
			"the provider redirects to %.200q", r.URL.Scheme+"://"+r.URL.Host+r.URL.Path)
	}
	return nil
}

// bounded is a transport that truncates response bodies to answerMax bytes. It turns a failed read, a rate limit and a server
// error into a *dependency.Fault, because the libraries would report only their text.
type bounded struct{ *http.Transport }

func (b bounded) RoundTrip(r *http.Request) (*http.Response, error) {
	res, err := b.Transport.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	if status := res.StatusCode; status >= http.StatusInternalServerError || status == http.StatusTooManyRequests ||
		r.Method == http.MethodGet && status > http.StatusBadRequest {
		return nil, errors.Join(dependency.Keys{Address: keys.Address}.Status(status, ""), res.Body.Close())
	}
	res.Body = struct {
		io.Reader
		io.Closer
	}{io.LimitReader(res.Body, answerMax), res.Body}
	return res, nil
}
