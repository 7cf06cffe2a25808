package oidc

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"rotunda/internal/dependency"
)

// Probe tries every step of a sign-in that needs no user. If they all work, it reports the fault of a recent sign-in, if any.
func (p *Provider) Probe() dependency.Probe {
	return dependency.Probe{Kind: dependency.SignIn, Name: p.cfg.Issuer, Try: func(ctx context.Context) (string, error) {
		return "read the metadata and the keys, and neither the sign-in request nor the client's credentials were refused", p.diagnose(ctx)
	}}
}

// check returns the first fault that shows without a user.
func (p *Provider) check(ctx context.Context) error {
	d, err := p.fetchMetadata(ctx)
	if err != nil {
		return err
	}
	_, err = d.oauth.Exchange(oidc.ClientContext(ctx, p.client), rand.Text(), oauth2.VerifierOption(oauth2.GenerateVerifier()))
	if err := exchangeFault(err); err != nil {
		return err
	}
	if err := p.checkKeys(ctx, d); err != nil {
		return err
	}
	return p.checkAuthorization(ctx, d)
}

// checkKeys returns a fault if no ID token of the provider could be verified.
func (p *Provider) checkKeys(ctx context.Context, d *discovered) error {
	public := len(d.Algorithms) == 0 || slices.ContainsFunc(d.Algorithms, func(a string) bool { return slices.Contains(publicKeyAlgorithms, a) })
	switch {
	case slices.ContainsFunc(d.Algorithms, d.usesSecret):
		return nil
	case !public:
		return misconfigured(keys.Credentials, "give the provider a signing key, or set oidc.client_secret_file for HS256",
			"the provider signs ID tokens only with %.80s", strings.Join(d.Algorithms, ", "))
	}
	res, err := get(ctx, p.client, d.KeysURL)
	if err != nil {
		return fmt.Errorf("read the provider's keys at %.200q: %w", d.KeysURL, keys.Fault(err))
	}
	defer res.Body.Close()
	var set struct{ Keys []json.RawMessage }
	if json.NewDecoder(res.Body).Decode(&set) != nil || len(set.Keys) == 0 {
		return misconfigured(keys.Address, signingRemedy, "the provider publishes no keys at %.200q", d.KeysURL)
	}
	return nil
}

// checkAuthorization starts a sign-in as a browser would, and returns a fault if the provider refuses it at once. An endpoint that cannot be
// reached is no fault, because only browsers need it.
func (p *Provider) checkAuthorization(ctx context.Context, d *discovered) error {
	f, err := newFlow(rand.Reader, p.cfg.Now(), "/")
	if err != nil {
		return err
	}
	client := *p.client
	client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	res, err := get(ctx, &client, d.authorizationURL(f, false))
	if err != nil {
		return nil
	}
	defer res.Body.Close()
	refused := res.StatusCode == http.StatusBadRequest
	if to, err := res.Location(); err == nil {
		if fault := authorizationFault(to.Query().Get("error")); fault != nil {
			return fault
		}
		refused = strings.HasSuffix(to.Path, "/error") // the error pages of Google and Cognito
	}
	if refused {
		return misconfigured("oidc.redirect_url", "check oidc.client_id and oidc.scopes, and register oidc.redirect_url at the provider",
			"the provider refuses sign-in requests that return to %.200q", p.cfg.RedirectURL)
	}
	return nil
}

func get(ctx context.Context, client *http.Client, url string) (*http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	return client.Do(r)
}

// authorizationFault returns the fault behind an error code of the authorization endpoint (RFC 6749 §4.1.2.1), or nil if the code does not
// point to the configuration.
func authorizationFault(code string) error {
	key, remedy := "oidc.client_id", "allow the authorization code flow with PKCE for oidc.client_id, and register oidc.redirect_url at the provider"
	switch code {
	case "invalid_scope":
		key, remedy = "oidc.scopes", "allow openid and oidc.scopes for this client at the provider, or change oidc.scopes"
	case "invalid_request", "invalid_client", "invalid_resource", "unauthorized_client", "unsupported_response_type":
	default:
		return nil
	}
	return misconfigured(key, remedy, "the provider refuses sign-in requests with the error %s", code)
}

// exchangeFault returns the fault behind an error of the token endpoint. It returns nil if the authorization code may be the cause, because
// anyone can send a wrong one.
func exchangeFault(err error) error {
	refused, ok := errors.AsType[*oauth2.RetrieveError](err)
	switch {
	case !ok:
		return keys.Fault(err)
	case refused.ErrorCode == "invalid_grant":
		return nil
	// RFC 6749 §5.2 defines invalid_client. Keycloak uses unauthorized_client, and Auth0 access_denied with the status 401.
	case refused.ErrorCode == "invalid_client", refused.ErrorCode == "unauthorized_client", refused.Response.StatusCode == http.StatusUnauthorized:
		return &dependency.Fault{
			Cause: dependency.Credentials, Key: keys.Credentials, Remedy: "check oidc.client_id and oidc.client_secret_file",
			Err: fmt.Errorf("the provider refuses the client: HTTP status %d, %.80q", refused.Response.StatusCode, refused.ErrorCode),
		}
	case refused.ErrorCode == "": // something other than the provider has responded
		return keys.Status(refused.Response.StatusCode, "the token endpoint sent no OAuth error")
	}
	return nil
}

// otherExchangeError describes an error of the token endpoint for which exchangeFault returns nil.
func otherExchangeError(code string) error {
	const format = "the provider rejected the authorization code: %.80q"
	if code == "invalid_grant" {
		return fmt.Errorf(format, code)
	}
	return misconfigured("oidc.client_id", "check the client's type and its grant types at the provider", format, code)
}
