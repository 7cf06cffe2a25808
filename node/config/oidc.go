package config

// OIDC configures sign-in through your identity provider (OpenID Connect, authorization code flow with PKCE).
// Signed-in users get a token signed with tokens.signing_key. Sign-in and guest access can both be enabled.
type OIDC struct {
	// Issuer (oidc.issuer) is the provider's issuer URL, with or without a trailing slash. Setting it enables sign-in
	// and requires tokens.signing_key. At startup the node fetches ISSUER/.well-known/openid-configuration and logs any
	// problems. Default: none; sign-in is off.
	Issuer string `yaml:"issuer" help:"issuer URL of the OpenID provider; enables sign-in" example:"https://accounts.example.org"`
	// ClientID (oidc.client_id) is the client ID registered with the provider. Required if oidc.issuer is set.
	ClientID string `yaml:"client_id" help:"client ID registered with the provider" example:"rotunda"`
	// ClientSecretFile (oidc.client_secret_file) is the file with the client secret. Default: none; the node is a public
	// client.
	ClientSecretFile string `yaml:"client_secret_file" help:"file with the client secret" example:"/etc/rotunda/oidc.secret" file:"secret"`
	// RedirectURL (oidc.redirect_url) is the callback URL to which the provider returns users. Register it with the
	// provider. Users who opened the page under another host name continue under this one. Default: http.public_url, or
	// http.url if that is not set, followed by /v1/sign-in/callback.
	RedirectURL string `yaml:"redirect_url" help:"callback URL registered with the provider" example:"https://rooms.example.org/v1/sign-in/callback"`
	// Scopes (oidc.scopes) are the scopes to request in addition to openid. The user's name is read from the ID token or
	// the userinfo endpoint. Default: profile.
	Scopes []string `yaml:"scopes" help:"scopes to request in addition to openid" example:"[profile, email]"`
	// OperatorGroup (oidc.operator_group) is the group whose members get the operator scope when they sign in. It is
	// compared exactly with the values of oidc.groups_claim. Such a token is valid for one hour, and renewal drops the scope.
	// Default: none; signing in never grants the operator scope.
	OperatorGroup string `yaml:"operator_group" help:"group whose members become operators when they sign in" example:"rotunda-operators"`
	// GroupsClaim (oidc.groups_claim) is the claim that lists a user's groups, in the ID token or the userinfo response.
	// Use dots for a nested claim, such as realm_access.roles. Default: groups.
	GroupsClaim string `yaml:"groups_claim" help:"claim that lists a user's groups" example:"realm_access.roles"`
}

func (c *Config) checkOIDC(k *checker) {
	o := c.OIDC
	if o.Issuer == "" {
		for key, set := range map[string]bool{
			"oidc.client_id": o.ClientID != "", "oidc.client_secret_file": o.ClientSecretFile != "", "oidc.redirect_url": o.RedirectURL != "",
			"oidc.scopes": len(o.Scopes) > 0, "oidc.operator_group": o.OperatorGroup != "", "oidc.groups_claim": o.GroupsClaim != "",
		} {
			if set {
				k.fail(key, "has no effect without oidc.issuer")
			}
		}
		return
	}
	k.url("oidc.issuer", o.Issuer)
	k.url("oidc.redirect_url", o.RedirectURL)
	if o.ClientID == "" {
		k.fail("oidc.client_id", "required when oidc.issuer is set")
	}
	if c.Tokens.SigningKey == "" {
		k.fail("tokens.signing_key", "required when oidc.issuer is set, to sign the tokens of signed-in users (create one with: rotunda keygen token)")
	}
}
