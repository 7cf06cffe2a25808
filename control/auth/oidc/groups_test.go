package oidc_test

import (
	"errors"
	"maps"
	"testing"

	"rotunda/control/auth/oidc"
	"rotunda/control/auth/oidc/oidctest"
)

func TestOperatorGroup(t *testing.T) {
	type object = map[string]any
	issuer := oidctest.New(t, "ES256")
	for name, c := range map[string]struct {
		claim       string
		token, info object
		want        bool
	}{
		"list":                  {"groups", object{"groups": []any{"staff", 7, object{}, "ops"}}, nil, true},
		"string":                {"groups", object{"groups": "ops"}, nil, true},
		"object":                {"groups", object{"groups": object{"ops": object{"1": "example.org"}}}, nil, true},
		"nested":                {"realm_access.roles", object{"realm_access": object{"roles": []any{"ops"}}}, nil, true},
		"named by a URL":        {"https://example.org/groups", object{"https://example.org/groups": []any{"ops"}}, nil, true},
		"userinfo":              {"groups", nil, object{"sub": "7", "groups": []any{"ops"}}, true},
		"userinfo of another":   {"groups", nil, object{"sub": "8", "groups": []any{"ops"}}, false},
		"the ID token decides":  {"groups", object{"groups": []any{}}, object{"sub": "7", "groups": "ops"}, false},
		"similar names":         {"groups", object{"groups": []any{"devops", "Ops", "ops "}}, nil, false},
		"a string is not split": {"groups", object{"groups": "former ops"}, nil, false},
		"false in an object":    {"groups", object{"groups": object{"ops": false}}, nil, false},
		"another claim":         {"groups", object{"roles": []any{"ops"}}, nil, false},
	} {
		p := open(t, issuer, func(cfg *oidc.Config) { cfg.OperatorGroup, cfg.GroupsClaim = "ops", c.claim })
		who, _, err := signIn(t, p, issuer, func(k *oidctest.Token) {
			k.Claims["sub"], k.Info = "7", c.info
			maps.Copy(k.Claims, c.token)
		}, nil)
		if err != nil || who.Operator != c.want {
			t.Errorf("%s: operator = %v, %v; want %v", name, who.Operator, err, c.want)
		}
	}
	p := open(t, issuer, func(cfg *oidc.Config) { cfg.GroupsClaim = "groups" })
	if who, _, err := signIn(t, p, issuer, func(k *oidctest.Token) { k.Claims["groups"] = "" }, nil); err != nil || who.Operator {
		t.Errorf("without an operators' group: %+v, %v", who, err)
	}
}

// Finish refuses any cookie that Begin did not return, without contacting the provider.
func FuzzSecret(f *testing.F) {
	f.Add("", "")
	f.Add("AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAD__________y8", "state")
	p, err := oidc.New(oidc.Config{Issuer: "https://accounts.invalid", ClientID: "x", RedirectURL: "https://node.invalid/cb"})
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, secret, state string) {
		if _, back, err := p.Finish(t.Context(), oidc.Return{Secret: secret, State: state}); !errors.Is(err, oidc.ErrRefused) || back != "" {
			t.Errorf("got %q, %v; want ErrRefused", back, err)
		}
	})
}
