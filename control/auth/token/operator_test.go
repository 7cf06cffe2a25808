package token_test

import (
	"errors"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/auth/token"
)

// The scope "operator" is recognized among other scopes. It cannot be combined with a room or a role, so a role remains an upper limit.
func TestOperatorScope(t *testing.T) {
	k := ring(t)
	free := func(scope string) string {
		return signed(goodHeader, payload(map[string]string{"room": "", "role": "", "scope": scope}))
	}
	for scope, want := range map[string]bool{
		`"operator"`: true, `"rooms:read operator"`: true, `"operators"`: false, `"Operator"`: false, `"rooms:read"`: false, `""`: false,
		"\"operator\\n\"": false,
	} {
		if c, err := k.Check(now, free(scope)); err != nil || c.Operator != want {
			t.Errorf("scope %s: operator %v, %v, want %v", scope, c.Operator, err, want)
		}
	}
	for what, raw := range map[string]string{
		"with a room": signed(goodHeader, payload(map[string]string{"role": "", "scope": `"operator"`})),
		"with a role": signed(goodHeader, payload(map[string]string{"room": "", "role": `"host"`, "scope": `"operator"`})),
		"in a list":   free(`["operator"]`), "true": free(`true`),
	} {
		if _, err := k.Check(now, raw); !errors.Is(err, token.ErrInvalid) {
			t.Errorf("%s: %v, want ErrInvalid", what, err)
		}
	}
	op := token.Claims{User: "olga", ID: "t2", KeyID: "k1", Issued: now, Expires: now.Add(time.Hour), Operator: true}
	if got, err := k.Check(now, mint(t, op)); err != nil || got != op {
		t.Errorf("Check(Mint(operator)) = %+v, %v", got, err)
	}
	op.Create = true
	if got, err := k.Check(now, mint(t, op)); err != nil || got != op {
		t.Errorf("Check(Mint(operator who may open rooms)) = %+v, %v", got, err)
	}
	s, err := token.NewSigner("k1", key)
	if err != nil {
		t.Fatal(err)
	}
	op.Role = rotunda.Host
	if raw, err := s.Mint(op); err == nil {
		t.Errorf("an operator's token with a role was minted: %s", raw)
	}
}

// The scope "room:create" must match exactly, and works with or without a role.
func TestCreateScope(t *testing.T) {
	k := ring(t)
	for scope, want := range map[string]bool{
		`"room:create"`: true, `"rooms:read room:create"`: true, `"operator room:create"`: true, `"room:created"`: false,
		`"Room:Create"`: false, `"room"`: false, `"operator"`: false, "\"room:create\\n\"": false, `"room:create,operator"`: false,
	} {
		raw := signed(goodHeader, payload(map[string]string{"room": "", "role": "", "scope": scope}))
		if c, err := k.Check(now, raw); err != nil || c.Create != want {
			t.Errorf("scope %s: create %v, %v, want %v", scope, c.Create, err, want)
		}
	}
	if _, err := k.Check(now, signed(goodHeader, payload(map[string]string{"room": "", "scope": `"room:manage"`}))); !errors.Is(err, token.ErrInvalid) {
		t.Errorf("room:manage of no room: %v, want ErrInvalid", err)
	}
	m := token.Claims{User: "backend", ID: "t4", KeyID: "k1", Room: "k3v9", Issued: now, Expires: now.Add(time.Hour), Manage: true}
	if got, err := k.Check(now, mint(t, m)); err != nil || got != m || !got.Administers("k3v9") || got.Administers("k3v8") {
		t.Errorf("Check(Mint(%+v)) = %+v, %v", m, got, err)
	}
	c := token.Claims{User: "ada", ID: "t3", KeyID: "k1", Role: rotunda.Host, Issued: now, Expires: now.Add(time.Hour), Create: true}
	if got, err := k.Check(now, mint(t, c)); err != nil || got != c {
		t.Errorf("Check(Mint(%+v)) = %+v, %v", c, got, err)
	}
}
