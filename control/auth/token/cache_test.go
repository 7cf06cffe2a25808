package token_test

import (
	"crypto/ed25519"
	"errors"
	"testing"
	"time"

	"rotunda/control/auth/token"
)

// A verified token is cached until it expires, and only by the keyring that verified it.
func TestVerifiedTokenIsCached(t *testing.T) {
	k, raw := ring(t), mint(t, ada)
	for range 2 {
		if got, err := k.Check(now, raw); err != nil || got != ada {
			t.Fatalf("Check = %+v, %v, want %+v", got, err, ada)
		}
	}
	if n := testing.AllocsPerRun(20, func() { _, _ = k.Check(now, raw) }); n > 0 {
		t.Errorf("checking a cached token costs %v allocations, want none", n)
	}
	if _, err := k.Check(ada.Expires.Add(time.Hour), raw); !errors.Is(err, token.ErrExpired) {
		t.Errorf("an hour after expiry: got %v, want %v", err, token.ErrExpired)
	}
	if _, err := k.Check(ada.Issued.Add(-time.Hour), raw); !errors.Is(err, token.ErrInvalid) {
		t.Errorf("an hour before it was issued: %v, want %v", err, token.ErrInvalid)
	}
	for i := range raw {
		changed := []byte(raw)
		if changed[i]++; changed[i] == '.' || raw[i] == '.' {
			continue
		}
		if c, err := k.Check(now, string(changed)); err == nil {
			t.Errorf("a token with byte %d changed was accepted: %+v", i, c)
		}
	}
	others, err := token.NewKeyring(map[string]ed25519.PublicKey{"k2": pub})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := others.Check(now, raw); !errors.Is(err, token.ErrInvalid) {
		t.Errorf("with an untrusted key: got %v, want %v", err, token.ErrInvalid)
	}
}

// A keyring caches the tokens that it mints, with the same claims that full verification returns. It does not cache tokens from an untrusted
// key.
func TestMintedTokenIsCached(t *testing.T) {
	began := now.In(time.FixedZone("", 3600)).Add(300 * time.Millisecond)
	c := token.Claims{User: "ada", Name: "  Ada \n Lovelace ", ID: "t9", Issued: began, Expires: began.Add(time.Hour), Create: true}
	here, there := ring(t), ring(t)
	for _, test := range []struct {
		by   ed25519.PrivateKey
		good bool
	}{{key, true}, {ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), false}} {
		s, err := token.NewSigner("k1", test.by)
		if err != nil {
			t.Fatal(err)
		}
		raw, err := here.Mint(now, s, c)
		if err != nil {
			t.Fatal(err)
		}
		known, err := here.Check(now, raw)
		verified, otherErr := there.Check(now, raw)
		if known != verified || (err == nil) != test.good || (otherErr == nil) != test.good {
			t.Errorf("Check = %+v, %v on the minting keyring and %+v, %v on another; want equal results, valid: %v", known, err, verified, otherErr, test.good)
		}
	}
}
