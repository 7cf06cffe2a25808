package token

import (
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"
	lru "github.com/hashicorp/golang-lru/v2"

	"rotunda"
	"rotunda/control/sanitize"
)

// secondsMax is the Unix time of the last second of the year 9999, the latest time that RFC 3339 can represent.
const secondsMax = 253402300799

// cacheSize is the size of a Keyring's LRU cache of valid tokens. A full cache takes about 5 MB, or 50 MB if every token is SizeMax long.
const cacheSize = 10_000

// Keyring is a fixed set of trusted verification keys. It caches recently verified tokens, because a client sends the same token with every
// request.
type Keyring struct {
	keys  map[string]ed25519.PublicKey
	cache *lru.Cache[string, cacheEntry] // by raw token
}

// cacheEntry holds the claims of a verified token and the time of verification. The token is valid from then until it
// expires.
type cacheEntry struct {
	at     time.Time
	claims Claims
}

// NewKeyring returns a Keyring for keys, which are indexed by kid. An empty Keyring is allowed and rejects every token.
func NewKeyring(keys map[string]ed25519.PublicKey) (*Keyring, error) {
	for kid, key := range keys {
		if err := validKeyID(kid); err != nil {
			return nil, err
		}
		if len(key) != ed25519.PublicKeySize {
			return nil, fmt.Errorf("verification key %s: %d bytes, want %d", kid, len(key), ed25519.PublicKeySize)
		}
	}
	cache, err := lru.New[string, cacheEntry](cacheSize)
	if err != nil {
		return nil, err
	}
	return &Keyring{keys: maps.Clone(keys), cache: cache}, nil
}

// Has reports whether k has the key with the given kid.
func (k *Keyring) Has(kid string) bool { return k.keys[kid] != nil }

// IDs returns the kids of k's keys.
func (k *Keyring) IDs() []string { return slices.Sorted(maps.Keys(k.keys)) }

// Covers reports whether k has every key of other.
func (k *Keyring) Covers(other *Keyring) bool {
	for kid, key := range other.keys {
		if !key.Equal(k.keys[kid]) {
			return false
		}
	}
	return true
}

// validKeyID checks that kid has the same format as a user ID.
func validKeyID(kid string) error {
	if err := rotunda.UserID(kid).Valid(); err != nil {
		return fmt.Errorf("key id %.80q is malformed", kid)
	}
	return nil
}

// Check returns the claims of raw if it is signed by a key in k and is valid at now. Otherwise the error wraps ErrExpired (correctly signed
// but expired) or ErrInvalid (anything else). The error text names the faulty header parameter or claim, to help the token's issuer. It
// reveals nothing that the token's holder could not already know.
func (k *Keyring) Check(now time.Time, raw string) (Claims, error) {
	c, err := k.CheckInRoom(now, raw)
	if err == nil && c.Only != "" {
		return Claims{}, fmt.Errorf("%w: it is a room token", ErrInvalid)
	}
	return c, err
}

// CheckInRoom is like Check, but also accepts room tokens. The caller must limit them to Claims.Only.
func (k *Keyring) CheckInRoom(now time.Time, raw string) (Claims, error) {
	if len(raw) > SizeMax {
		return Claims{}, fmt.Errorf("%w: longer than %d bytes", ErrInvalid, SizeMax)
	}
	if known, ok := k.cache.Get(raw); ok && !now.Before(known.at) && now.Before(known.claims.Expires) {
		return known.claims, nil
	}
	c, err := k.check(now, raw, Audience, AudienceRoom)
	if err == nil {
		k.cache.Add(strings.Clone(raw), cacheEntry{now, c}) // clone raw, which may be a substring of a much larger string
	}
	return c, err
}

// Mint is like [Signer.Mint], but also caches the token as verified if k trusts the signer's key. Use it when the
// client is about to present the token to this node.
func (k *Keyring) Mint(now time.Time, s *Signer, c Claims) (string, error) {
	raw, err := s.Mint(c)
	if key, ours := k.keys[s.kid]; err != nil || !ours || !key.Equal(s.key.Public()) {
		return raw, err
	}
	if c.Name, err = sanitize.Line(c.Name, sanitize.NameMax); err != nil {
		return "", err
	}
	c.Expires, c.GuestSince = c.Expires.UTC().Truncate(time.Second), c.GuestSince.UTC().Truncate(time.Second)
	if !c.Issued.IsZero() {
		c.Issued = c.Issued.UTC().Truncate(time.Second)
	}
	c.KeyID = s.kid
	k.cache.Add(raw, cacheEntry{now, c})
	return raw, nil
}

func (k *Keyring) check(now time.Time, raw string, audiences ...string) (Claims, error) {
	if err := guard(raw); err != nil {
		return Claims{}, fmt.Errorf("%w: %v", ErrInvalid, err)
	}
	decoded := payload{}
	// The call to guard has checked the token's structure. The JWT library checks the signature and the claims iss,
	// aud, exp, nbf and iat.
	parsed, err := jwt.NewParser(
		jwt.WithValidMethods([]string{jwt.SigningMethodEdDSA.Alg()}), jwt.WithStrictDecoding(),
		jwt.WithIssuer(Issuer), jwt.WithAudience(audiences...), jwt.WithExpirationRequired(), jwt.WithIssuedAt(),
		jwt.WithLeeway(Leeway), jwt.WithTimeFunc(func() time.Time { return now }),
	).ParseWithClaims(raw, &decoded, k.key)
	for _, e := range []error{jwt.ErrTokenMalformed, jwt.ErrTokenUnverifiable, jwt.ErrTokenSignatureInvalid} {
		if errors.Is(err, e) { // the signature was not verified, so the error must not describe the claims
			return Claims{}, fmt.Errorf("%w: %v", ErrInvalid, err)
		}
	}
	c, malformed := claims(decoded.MapClaims)
	if malformed != nil {
		return Claims{}, fmt.Errorf("%w: %w", ErrInvalid, malformed)
	}
	if err != nil {
		return Claims{}, claimError(now, c, err)
	}
	c.KeyID, _ = parsed.Header["kid"].(string)
	if sealed, ok := decoded.MapClaims[formerClaim].(string); ok {
		c.Former = openFormer(k.keys[c.KeyID], c, sealed)
	}
	if audiences[0] == AudienceDownload {
		c.Via, _ = decoded.MapClaims["via"].(string)
		c.FromOperator, _ = decoded.MapClaims["operator"].(bool)
	}
	return c, nil
}

// payload holds a token's claims, except those that are null. Some libraries encode an omitted claim as null.
type payload struct{ jwt.MapClaims }

// UnmarshalJSON decodes a JSON object and drops its null members.
func (p *payload) UnmarshalJSON(b []byte) error {
	if err := json.Unmarshal(b, &p.MapClaims); err != nil {
		return err
	}
	maps.DeleteFunc(p.MapClaims, func(_ string, v any) bool { return v == nil })
	return nil
}

// claimError converts a validation error from the JWT library into an error that names the rejected claim. The result
// wraps ErrExpired only if expiry is the token's sole fault.
func claimError(now time.Time, c Claims, err error) error {
	for _, r := range []struct {
		is  error
		say string
	}{
		{jwt.ErrTokenInvalidIssuer, `iss is not "` + Issuer + `"`},
		{jwt.ErrTokenInvalidAudience, `aud is not "` + Audience + `" or a list that contains it`},
		{jwt.ErrTokenUsedBeforeIssued, fmt.Sprintf("iat is %v ahead of this node's clock; the limit is %v", c.Issued.Sub(now).Round(time.Second), Leeway)},
		{jwt.ErrTokenNotValidYet, fmt.Sprintf("nbf is more than %v ahead of this node's clock", Leeway)},
		{jwt.ErrTokenRequiredClaimMissing, "iss, aud or exp is missing"},
	} {
		if errors.Is(err, r.is) {
			return fmt.Errorf("%w: %s", ErrInvalid, r.say)
		}
	}
	if errors.Is(err, jwt.ErrTokenExpired) {
		return fmt.Errorf("%w: exp was %v ago by this node's clock", ErrExpired, now.Sub(c.Expires).Round(time.Second))
	}
	return fmt.Errorf("%w: %v", ErrInvalid, err)
}

// key returns the verification key for t. It runs after guard has validated the header.
func (k *Keyring) key(t *jwt.Token) (any, error) {
	kid, _ := t.Header["kid"].(string)
	key, ok := k.keys[kid]
	if !ok {
		return nil, fmt.Errorf("kid %.64q is not a trusted key", kid)
	}
	return key, nil
}

// claims parses and validates a token's claims. An empty string is treated as an absent claim.
func claims(decoded jwt.MapClaims) (c Claims, err error) {
	invalid := func(name, what string) {
		if err == nil {
			err = fmt.Errorf("%s is not %s", name, what)
		}
	}
	text := func(name string) string {
		v, present := decoded[name]
		s, ok := v.(string)
		if present && !ok {
			invalid(name, "a string")
		}
		return s
	}
	timestamp := func(name string) time.Time {
		v, present := decoded[name]
		if !present {
			return time.Time{}
		}
		f, ok := v.(float64)
		switch {
		case !ok:
			invalid(name, "a number (seconds since 1970, without quotation marks)")
		case !(f >= 1 && f <= secondsMax):
			invalid(name, "a time in seconds since 1970")
		default:
			return time.Unix(int64(f), 0).UTC()
		}
		return time.Time{}
	}
	if _, present := decoded["exp"]; !present {
		return Claims{}, errors.New("exp is missing")
	}
	scopes := strings.Split(text("scope"), " ")
	c = Claims{
		User: rotunda.UserID(text("sub")), Name: text("name"), Room: rotunda.RoomID(text("room")), Role: rotunda.Role(text("role")),
		Issued: timestamp("iat"), Expires: timestamp("exp"), ID: text("jti"),
		Operator: slices.Contains(scopes, ScopeOperator), Create: slices.Contains(scopes, ScopeCreate), Manage: slices.Contains(scopes, ScopeManage),
		AssignHost: slices.Contains(scopes, ScopeAssignHost), Caption: slices.Contains(scopes, ScopeCaption),
	}
	// Other values are ignored rather than rejected, because a back end may already use the name for a claim of its own.
	c.Bot = decoded["bot"] == true || decoded["bot"] == "true" || decoded["bot"] == 1.0
	if since, _ := decoded["guest_since"].(float64); since >= 1 && since <= secondsMax {
		c.GuestSince = time.Unix(int64(since), 0).UTC()
	}
	former, _ := decoded["guest_former"].(string) // the cookies of releases up to 0.9.0 have the list in plain text
	c.Former = Former(former)
	timestamp("nbf")
	if err != nil {
		return Claims{}, err
	}
	if c.Name, err = sanitize.Line(c.Name, sanitize.NameMax); err != nil {
		return Claims{}, fmt.Errorf("name: %w", err)
	}
	if c.Only, err = onlyRoom(decoded); err != nil {
		return Claims{}, err
	}
	c.MediaOnly = c.Only != "" && decoded["media"] == true
	if err := c.valid(); err != nil {
		return Claims{}, err
	}
	return c, nil
}
