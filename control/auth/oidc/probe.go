package oidc

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"rotunda/internal/dependency"
)

var keys = dependency.Keys{Address: "oidc.issuer", Credentials: "oidc.client_secret_file"}

// Probe reads the provider's metadata, and checks the client's credentials by redeeming a code that does not exist.
func (p *Provider) Probe() dependency.Probe {
	return dependency.Probe{Kind: dependency.SignIn, Name: p.cfg.Issuer, Try: func(ctx context.Context) (string, error) {
		provider, err := p.ask(ctx)
		if err != nil {
			return "", err
		}
		_, err = p.configure(provider).oauth.Exchange(oidc.ClientContext(ctx, p.client), rand.Text(), oauth2.VerifierOption(oauth2.GenerateVerifier()))
		return "read the metadata, and the client's credentials were not refused", exchangeFault(err)
	}}
}

// exchangeFault returns the fault behind an error of the token endpoint. It returns nil if only the authorization code was
// refused, because anyone can send a wrong one.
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
