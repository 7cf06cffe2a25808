package token

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"

	"github.com/golang-jwt/jwt/v5"

	"rotunda/control/sanitize"
)

// Signer mints tokens with one key.
type Signer struct {
	kid string
	key ed25519.PrivateKey
}

// NewSigner returns a Signer whose tokens carry the key ID kid. A kid has 1 to 64 characters from a–z, A–Z, 0–9, '-', '_', '.' and ':'. KeyID
// derives one from a key. The key is not copied.
func NewSigner(kid string, key ed25519.PrivateKey) (*Signer, error) {
	if err := validKeyID(kid); err != nil {
		return nil, err
	}
	if len(key) != ed25519.PrivateKeySize {
		return nil, fmt.Errorf("signing key %s: %d bytes, want %d", kid, len(key), ed25519.PrivateKeySize)
	}
	return &Signer{kid: kid, key: key}, nil
}

// String returns the key ID without revealing the key.
func (s *Signer) String() string { return "signer " + s.kid }

// GoString is like String, so that %#v does not reveal the key either.
func (s *Signer) GoString() string { return s.String() }

// KeyID returns the kid of the tokens that s signs.
func (s *Signer) KeyID() string { return s.kid }

// Mint signs c. It rejects claims that Check would reject: a malformed user, room, role or ID, a name that is too long, or a missing expiry
// time. It sanitizes the name and truncates times to whole seconds.
func (s *Signer) Mint(c Claims) (string, error) { return s.mint(c, Audience) }

func (s *Signer) mint(c Claims, audience string) (string, error) {
	return s.mintWith(c, audience, nil)
}

// mintWith is like mint, but adds the claims in extra.
func (s *Signer) mintWith(c Claims, audience string, extra jwt.MapClaims) (string, error) {
	if err := c.valid(); err != nil {
		return "", fmt.Errorf("mint: %w", err)
	}
	if c.Only != "" {
		return "", errors.New("mint: the claims are those of a room token")
	}
	name, err := sanitize.Line(c.Name, sanitize.NameMax)
	if err != nil {
		return "", fmt.Errorf("mint: name: %w", err)
	}
	if exp := c.Expires.Unix(); exp <= 0 || exp > secondsMax {
		return "", errors.New("mint: the expiry time is missing")
	}
	m := jwt.MapClaims{"iss": Issuer, "aud": audience, "sub": string(c.User), "exp": c.Expires.Unix(), "jti": c.ID}
	maps.Copy(m, extra)
	if name != "" {
		m["name"] = name
	}
	if c.Room != "" {
		m["room"] = string(c.Room)
	}
	if c.Role != "" {
		m["role"] = string(c.Role)
	}
	if c.Bot {
		m["bot"] = true
	}
	if scope := c.scope(); scope != "" {
		m["scope"] = scope
	}
	if !c.GuestSince.IsZero() {
		m["guest_since"] = c.GuestSince.Unix()
	}
	if c.Former != "" {
		m[formerClaim] = c.Former.seal(s.key.Public().(ed25519.PublicKey), c)
	}
	if !c.Issued.IsZero() {
		m["iat"] = c.Issued.Unix()
	}
	t := jwt.NewWithClaims(jwt.SigningMethodEdDSA, m)
	t.Header["kid"] = s.kid
	raw, err := t.SignedString(s.key)
	if err != nil {
		return "", fmt.Errorf("mint: %v", err)
	}
	return raw, nil
}

// KeyID returns the thumbprint of key (RFC 7638, RFC 8037 appendix A.3), so that all parties derive the same kid.
func KeyID(key ed25519.PublicKey) string {
	sum := sha256.Sum256([]byte(`{"crv":"Ed25519","kty":"OKP","x":"` + base64.RawURLEncoding.EncodeToString(key) + `"}`))
	return base64.RawURLEncoding.EncodeToString(sum[:])
}
