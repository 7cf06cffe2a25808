package token

import (
	"strings"

	"github.com/golang-jwt/jwt/v5"
)

// Foreign reports whether raw is another system's credential, such as an opaque token or a JWT that a proxy has added. It
// verifies nothing. An expired, truncated or wrongly signed token for a mesh is not foreign.
func Foreign(raw string) bool {
	decode := func(part string) (fields payload) {
		if b, err := jwt.NewParser(jwt.WithPaddingAllowed()).DecodeSegment(part); err == nil {
			_ = fields.UnmarshalJSON(b) // anything else has no fields
		}
		return fields
	}
	first, rest, _ := strings.Cut(raw, ".")
	second, _, _ := strings.Cut(rest, ".")
	if issuer, named := decode(second).MapClaims["iss"]; named {
		return issuer != Issuer
	}
	return decode(first).MapClaims["alg"] != jwt.SigningMethodEdDSA.Alg()
}

// Knows reports whether k has recently verified raw, which is then not foreign. It is much faster than Foreign.
func (k *Keyring) Knows(raw string) bool { return k.cache.Contains(raw) }
