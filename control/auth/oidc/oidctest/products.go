package oidctest

import "net/http"

// Product describes how a real provider differs from a plain one, with the scope profile and default settings.
type Product struct {
	Alg         string   // signs ID tokens; empty: RS256
	Algs        []string // listed in the metadata; nil: only Alg
	Path        string   // of the URL that an operator configures
	IssuerPath  string   // of the issuer in the metadata and in tokens
	MovedTo     string   // discovery redirects to this path
	Logout      string   // the end_session_endpoint in the metadata
	AuthMethods []string // nil: not listed, and both methods work

	Claims map[string]any // added to the ID token, which then has no other names
	Info   map[string]any // added to the UserInfo response; nil: that endpoint returns 401

	WrongSecret  Refusal // the token endpoint's response; zero: 401 and invalid_client
	ChecksCode   bool    // the token endpoint checks the code before the client, so a probe cannot find a wrong secret
	ErrorPage    string  // where an unregistered redirect URL leads; empty: the response is 400
	ChecksLater  bool    // an authorization request is checked only after the user has signed in
	StrictScopes bool    // a scope other than openid, profile, email and groups results in invalid_scope
}

// Refusal is an OAuth error response.
type Refusal struct {
	Status int
	Code   string
}

type (
	object = map[string]any
	list   = []any
)

// Products has the imitated providers. The user is Ada Lovelace, a member of the group operators.
var Products = map[string]Product{
	"Keycloak": {
		Path: "/realms/community", IssuerPath: "/realms/community", Algs: []string{"PS384", "RS256", "HS256", "ES256"}, StrictScopes: true,
		Claims: object{"azp": ClientID, "typ": "ID", "name": "Ada Lovelace", "given_name": "Ada", "family_name": "Lovelace", "preferred_username": "ada"},
		Info:   object{"groups": list{"/operators"}}, WrongSecret: Refusal{http.StatusUnauthorized, "unauthorized_client"},
	},
	"authentik": authentik("RS256", "/application/o/rotunda/"),
	// Without a signing key, authentik signs with the client secret.
	"authentik without a key":   authentik("HS256", "/application/o/rotunda/"),
	"authentik with one issuer": authentik("RS256", "/"),
	"Nextcloud":                 nextcloud("RS256", ""),
	"Nextcloud with HS256":      nextcloud("HS256", ""),
	"Nextcloud below index.php": nextcloud("RS256", "/index.php"),
	"Dex": {
		Path: "/dex", IssuerPath: "/dex", StrictScopes: true,
		Claims: object{"name": "Ada Lovelace", "groups": list{"operators"}}, Info: object{"name": "Ada Lovelace"},
	},
	"Authelia": {
		StrictScopes: true, ErrorPage: "/consent/completion?error=invalid_request", Claims: object{"aud": list{ClientID}, "azp": ClientID, "amr": list{"pwd"}},
		Info: object{"name": "Ada Lovelace", "preferred_username": "ada", "groups": list{"operators"}},
	},
	"Google": {
		ErrorPage: "/signin/oauth/error?authError=x", Claims: object{"azp": ClientID, "name": "Ada Lovelace", "given_name": "Ada", "family_name": "Lovelace"},
		Info: object{"name": "Ada Lovelace"},
	},
	"Entra": {
		Path: "/9f3c1d52/v2.0", IssuerPath: "/9f3c1d52/v2.0", ChecksCode: true, ChecksLater: true,
		Claims: object{"name": "Ada Lovelace", "preferred_username": "ada@example.org", "tid": "9f3c1d52", "roles": list{"operators"}}, Info: object{},
	},
	"Cognito": {
		Path: "/eu-west-1_Ab12", IssuerPath: "/eu-west-1_Ab12", ErrorPage: "/error?error=redirect_mismatch", StrictScopes: true,
		Claims: object{"cognito:username": "5b1f0c7e", "cognito:groups": list{"operators"}, "token_use": "id", "email": "ada@example.org"},
		Info:   object{"username": "5b1f0c7e", "email": "ada@example.org", "email_verified": "true"},

		WrongSecret: Refusal{http.StatusBadRequest, "invalid_client"},
	},
	"AD FS": {
		Path: "/adfs", IssuerPath: "/adfs", ChecksLater: true, WrongSecret: Refusal{http.StatusBadRequest, "invalid_client"},
		Claims: object{"upn": "ada@example.org", "unique_name": `EXAMPLE\ada`, "group": "operators"}, Info: object{},
	},
}

func authentik(alg, issuerPath string) Product {
	user := object{"name": "Ada Lovelace", "given_name": "Ada Lovelace", "preferred_username": "ada", "nickname": "ada", "groups": list{"operators"}}
	return Product{
		Alg: alg, Path: "/application/o/rotunda/", IssuerPath: issuerPath, Claims: user, Info: user,
		WrongSecret: Refusal{http.StatusBadRequest, "invalid_client"},
	}
}

func nextcloud(alg, path string) Product {
	user := object{"azp": ClientID, "name": "Ada Lovelace", "preferred_username": "ada", "groups": list{"operators"}}
	return Product{
		Alg: alg, Algs: []string{"RS256", "HS256"}, Path: path, MovedTo: "/index.php/.well-known/openid-configuration", ChecksLater: true,
		AuthMethods: []string{"client_secret_post"}, Claims: user, Info: user,
	}
}
