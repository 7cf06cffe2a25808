package oidc_test

import (
	"cmp"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"rotunda/control/auth/oidc"
	"rotunda/control/auth/oidc/oidctest"
	"rotunda/internal/dependency"
)

// site is a node's view of an imitated provider.
type site struct {
	t      *testing.T
	p      *oidc.Provider
	issuer *oidctest.Issuer
	board  *dependency.Board
	now    time.Time
}

func newSite(t *testing.T, product oidctest.Product, edit func(*oidc.Config)) *site {
	s := &site{t: t, issuer: oidctest.Imitate(t, product), board: new(dependency.Board), now: time.Now()}
	s.issuer.RedirectURL = "https://node.example/v1/sign-in/callback"
	s.p = open(t, s.issuer, func(c *oidc.Config) {
		c.Issuer, c.Dependencies, c.Now = c.Issuer+product.Path, s.board, func() time.Time { return s.now }
		if edit != nil {
			edit(c)
		}
	})
	return s
}

// signIn signs in through the provider's page.
func (s *site) signIn() (oidc.Identity, error) {
	location, secret, err := s.p.Begin(s.t.Context(), "/", false)
	if err != nil {
		return oidc.Identity{}, err
	}
	r, _ := http.NewRequestWithContext(s.t.Context(), http.MethodGet, location+"&answer=yes", nil) // the URL is valid
	r.Close = true
	res, err := new(http.Transport).RoundTrip(r)
	if err != nil {
		s.t.Fatal(err)
	}
	defer res.Body.Close()
	back, err := res.Location()
	if err != nil {
		return oidc.Identity{}, err
	}
	q := back.Query()
	who, _, err := s.p.Finish(s.t.Context(), oidc.Return{State: q.Get("state"), Code: q.Get("code"), Error: q.Get("error"), Secret: secret})
	return who, err
}

// probe returns what the node's periodic check reports, or "".
func (s *site) probe() string {
	if _, err := s.p.Probe().Try(s.t.Context()); err != nil {
		return dependency.Diagnose(err).Explain()
	}
	return ""
}

func (s *site) health() string { return strings.Join(s.board.Warnings(), "") }

func TestProducts(t *testing.T) {
	claim := map[string]string{"Entra": "roles", "Cognito": "cognito:groups", "AD FS": "group"}
	for name, product := range oidctest.Products {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, product, func(c *oidc.Config) {
				if c.OperatorGroup, c.GroupsClaim = "operators", cmp.Or(claim[name], "groups"); name == "Keycloak" {
					c.OperatorGroup = "/operators"
				}
			})
			want := "Ada Lovelace"
			if name == "Cognito" || name == "AD FS" {
				want = ""
			}
			if who, err := s.signIn(); err != nil || who.Name != want || who.Operator != (name != "Google") {
				t.Errorf("got %+v, %v, want the name %q", who, err, want)
			}
			if fault := s.probe() + s.health(); fault != "" {
				t.Errorf("a working provider is reported: %s", fault)
			}

			mistakes := map[string]func(*oidc.Config){"oidc.client_secret_file": func(c *oidc.Config) { c.ClientSecret = "wrong" }}
			if !product.ChecksLater { // otherwise only the provider's own page shows it
				mistakes["oidc.redirect_url"] = func(c *oidc.Config) { c.RedirectURL = "https://other.example/v1/sign-in/callback" }
			}
			if product.StrictScopes {
				mistakes["oidc.scopes"] = func(c *oidc.Config) { c.Scopes = []string{"profiles"} }
			}
			for key, mistake := range mistakes {
				s := newSite(t, product, mistake)
				if got := s.probe(); !strings.Contains(got, key) && !product.ChecksCode {
					t.Errorf("the probe reports %q, want %s in it", got, key)
				}
				if _, err := s.signIn(); err == nil || errors.Is(err, oidc.ErrCancelled) || !strings.Contains(s.probe(), key) {
					t.Errorf("after a sign-in with the result %v, the probe reports %q, want %s in it", err, s.probe(), key)
				}
			}
		})
	}
}

func TestProbeNamesTheRemedy(t *testing.T) {
	elsewhere := httptest.NewServer(http.RedirectHandler("https://login.example/portal?secret=x", http.StatusFound))
	defer elsewhere.Close()
	for want, s := range map[string]*site{
		"the ID of your Entra tenant":                  newSite(t, oidctest.Product{Path: "/common/v2.0", IssuerPath: "/{tenantid}/v2.0"}, nil),
		"use that value":                               newSite(t, oidctest.Product{Path: "/realms/ab", IssuerPath: "/realms/a"}, nil),
		"only with HS256":                              newSite(t, oidctest.Products["authentik without a key"], func(c *oidc.Config) { c.ClientSecret = "" }),
		"publishes no keys":                            newSite(t, oidctest.Product{Alg: "HS256", Algs: []string{"RS256"}}, nil),
		`redirects to "https://login.example/portal" `: newSite(t, oidctest.Product{}, func(c *oidc.Config) { c.Issuer = elsewhere.URL }),
	} {
		s.issuer.Public = want == "only with HS256"
		if got := s.probe(); !strings.Contains(got, want) {
			t.Errorf("the probe reports %q, want %q in it", got, want)
		}
	}
}

// A fault that only a sign-in shows is reported until a sign-in succeeds, or for an hour.
func TestFaultsOfSignInsPersist(t *testing.T) {
	for want, edit := range map[string]func(*oidctest.Token){
		"check the clocks": func(k *oidctest.Token) { k.Claims["exp"] = time.Now().Add(-time.Minute).Unix() },
		"one public URL":   func(k *oidctest.Token) { k.Claims["iss"] = "https://internal.example" },
		"as an audience":   func(k *oidctest.Token) { k.Claims["aud"] = "other" },
		"HS256":            func(k *oidctest.Token) { k.Alg = "HS256" },
		"encrypts":         func(k *oidctest.Token) { k.Raw = "a.b.c.d.e" },
	} {
		s := newSite(t, oidctest.Product{}, nil)
		fail := func() {
			s.issuer.Next(edit)
			if _, err := s.signIn(); !errors.Is(err, oidc.ErrRefused) || !strings.Contains(s.health(), want) || !strings.Contains(s.probe(), want) {
				t.Errorf("got %v, health %q and the probe %q, want %q in both", err, s.health(), s.probe(), want)
			}
		}
		fail()
		if s.now = s.now.Add(61 * time.Minute); s.probe() != "" {
			t.Errorf("after an hour, the probe reports %q", s.probe())
		}
		s.now = time.Now()
		fail()
		if _, err := s.signIn(); err != nil || s.health()+s.probe() != "" {
			t.Errorf("after a sign-in with the result %v, health reports %q and the probe %q", err, s.health(), s.probe())
		}
	}
}

// An error in the callback URL counts only if the provider confirms it, also before the first sign-in.
func TestCallbackErrorIsConfirmed(t *testing.T) {
	s := newSite(t, oidctest.Product{}, nil)
	s.issuer.Next(func(k *oidctest.Token) { k.Missing = true }) // a user can remove the scope openid from their request
	if _, err := s.signIn(); !errors.Is(err, oidc.ErrRefused) || !strings.Contains(err.Error(), "no ID token") || s.health() != "" {
		t.Fatalf("without an ID token: got %v and health %q, want only a refusal", err, s.health())
	}
	s.now = s.now.Add(time.Minute)
	report := func() {
		_, _, err := signIn(t, s.p, s.issuer, nil, func(r *oidc.Return) { r.Code, r.Error = "", "invalid_scope" })
		if !errors.Is(err, oidc.ErrRefused) {
			t.Errorf("got %v, want ErrRefused", err)
		}
	}
	asked := s.issuer.Asked()
	report()
	if report(); s.health() != "" || s.issuer.Asked() != asked+1 {
		t.Errorf("health reports %q after %d probes, want nothing after one", s.health(), s.issuer.Asked()-asked)
	}
	s.issuer.RefusesScopes.Store(true)
	s.now = s.now.Add(time.Minute)
	if report(); !strings.Contains(s.health(), "oidc.scopes") {
		t.Errorf("health reports %q, want oidc.scopes in it", s.health())
	}
}

func TestUnusualClaims(t *testing.T) {
	for want, claims := range map[string]map[string]any{
		"Zoe Park": {"given_name": []any{"Zoe", "Zo"}, "family_name": []any{"Park"}, "nickname": 7},
		"Zoe":      {"name": "Zoe", "aud": []any{oidctest.ClientID, "project"}},
		"zoe":      {"name": "zoe@example.org", "preferred_username": "zoe@corp", "nickname": "zoe"},
		"":         {"name": "Zoe <zoe@example.org>", "given_name": map[string]any{}, "preferred_username": "zoe@example.org"},
	} {
		if who, err := newSite(t, oidctest.Product{Claims: claims}, nil).signIn(); err != nil || who.Name != want {
			t.Errorf("%v: got %q, %v, want %q", claims, who.Name, err, want)
		}
	}
}

func TestSecretMustMatchTheSignature(t *testing.T) {
	s := newSite(t, oidctest.Products["Nextcloud with HS256"], nil)
	s.issuer.Next(func(k *oidctest.Token) { k.Secret = "another secret" })
	if who, err := s.signIn(); !errors.Is(err, oidc.ErrRefused) {
		t.Errorf("got %+v, %v, want ErrRefused", who, err)
	}
}

func TestReauthentication(t *testing.T) {
	s := newSite(t, oidctest.Product{}, func(c *oidc.Config) { c.Issuer += "/.well-known/openid-configuration" }) // as providers show it
	for reauthenticate, want := range map[bool]string{true: "login", false: ""} {
		location, _, err := s.p.Begin(t.Context(), "/", reauthenticate)
		if u, _ := url.Parse(location); err != nil || u.Query().Get("prompt") != want {
			t.Errorf("got %q, %v, want the prompt %q", location, err, want)
		}
	}
}

func TestLogoutURL(t *testing.T) {
	for endpoint, want := range map[string]string{
		"https://id.example/logout?realm=a": "https://id.example/logout?client_id=" + url.QueryEscape(oidctest.ClientID) + "&realm=a",
		"":                                  "",
		"javascript:alert(1)":               "",
	} {
		s := newSite(t, oidctest.Product{Logout: endpoint}, nil)
		if _, err := s.signIn(); err != nil || s.p.LogoutURL() != want {
			t.Errorf("endpoint %q: LogoutURL = %q, %v, want %q", endpoint, s.p.LogoutURL(), err, want)
		}
	}
}
