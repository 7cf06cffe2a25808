package token

import (
	"cmp"
	"crypto/ed25519"
	"crypto/sha3"
	"crypto/subtle"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"time"

	"rotunda"
)

// A GuestUse is the aud claim of a token that carries a guest's identity but is not a bearer token. Check rejects such
// a token because of its audience.
type GuestUse string

const (
	// Refresh is the audience of a refresh token, which a browser exchanges for bearer tokens.
	Refresh GuestUse = "rotunda:refresh"
	// Transfer is the audience of a transfer token, which another browser exchanges for a refresh token.
	Transfer GuestUse = "rotunda:transfer"
	// SignedOut is the audience of the token that replaces a refresh token at a sign-out. It grants nothing, and holds the guests
	// whose bans still apply in that browser.
	SignedOut GuestUse = "rotunda:signed-out"
)

// formerMax is the length of a full Former.
const formerMax = 5

// Former is a space-separated list of guests, the most recent first. It is a string so that Claims is comparable.
type Former string

// Users returns the guests in the list.
func (f Former) Users() (users []rotunda.UserID) {
	for u := range strings.FieldsSeq(string(f)) {
		users = append(users, rotunda.UserID(u))
	}
	return users
}

// With returns the list with u in front. It drops the oldest guest from a full list.
func (f Former) With(u rotunda.UserID) Former {
	users := strings.Fields(string(u) + " " + string(f.Without(u)))
	return Former(strings.Join(users[:min(len(users), formerMax)], " "))
}

// Without returns the list without u.
func (f Former) Without(u rotunda.UserID) Former {
	return Former(strings.Join(slices.DeleteFunc(strings.Fields(string(f)), func(each string) bool { return each == string(u) }), " "))
}

// formerClaim is the claim that holds a Former. It is encrypted, because a browser's next user can read their own tokens.
const formerClaim = "guest_bans"

// cryptFormer encrypts or decrypts the list in the token c, in place. The token's signature protects its integrity. The secret is the
// verification key, which no route publishes: it is the only one that every node, including an edge, has for as long as the token is valid.
func cryptFormer(key ed25519.PublicKey, c Claims, list []byte) []byte {
	stream := sha3.SumSHAKE256(slices.Concat([]byte("rotunda former guests\n"), key, []byte(c.User+" "), []byte(c.ID)), len(list))
	subtle.XORBytes(list, list, stream)
	return list
}

func (f Former) seal(key ed25519.PublicKey, c Claims) string {
	return base64.RawURLEncoding.EncodeToString(cryptFormer(key, c, []byte(f)))
}

// openFormer is the inverse of seal. It ignores a malformed value, because a back end may use the claim's name for something else.
func openFormer(key ed25519.PublicKey, c Claims, sealed string) Former {
	list, err := base64.RawURLEncoding.DecodeString(sealed)
	if f := Former(cryptFormer(key, c, list)); err == nil && strings.HasPrefix(string(f), GuestPrefix) {
		return f
	}
	return ""
}

// MintGuest signs a token for the given use.
func (s *Signer) MintGuest(use GuestUse, c Claims) (string, error) { return s.mint(c, string(use)) }

// CheckGuest is like Check, but accepts only tokens for the given use.
func (k *Keyring) CheckGuest(use GuestUse, now time.Time, raw string) (Claims, error) {
	if len(raw) > SizeMax {
		return Claims{}, fmt.Errorf("%w: longer than %d bytes", ErrInvalid, SizeMax)
	}
	return k.check(now, raw, string(use))
}

// GuestCreated returns when the holder's guest identity was created, or the zero time if the holder is not a guest. For a
// token of an older version, it returns the earliest time at which the identity is known to have existed.
func (c Claims) GuestCreated() time.Time {
	if !strings.HasPrefix(string(c.User), GuestPrefix) {
		return time.Time{}
	}
	return cmp.Or(c.GuestSince, c.Issued, c.Expires)
}
