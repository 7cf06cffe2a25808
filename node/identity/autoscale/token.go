// Package autoscale lets nodes join the mesh with a reusable token, and renews their certificates.
//
// A permanent node that has a region's issuer runs a [Server]. A new machine's [Client] sends it the token and a
// certificate request over TLS 1.3, and receives a short-lived certificate, the shared keys and a configuration. It
// repeats the request to renew them. The client authenticates the server by the CA hash in the token. The server
// looks the token up in the control log, where [Tokens] stores only a hash of its secret.
//
// A token is "rotunda-edge-1-" followed by these bytes in unpadded base64url:
//
//	 6 bytes  ID
//	16 bytes  secret
//	16 bytes  start of the SHA-256 of the CA certificate
//
// The request is POST /v1/join with a JSON body (joinRequest), and the response is JSON too (joinResponse).
//
// Tokens and Server are safe for concurrent use. A Client is not.
package autoscale

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"slices"
	"strings"
)

const (
	tokenPrefix = "rotunda-edge-1-"
	idLen       = 6
	secretLen   = 16
	pinLen      = 16
)

// token is a parsed join token.
type token struct {
	id     [idLen]byte
	secret [secretLen]byte
	pin    [pinLen]byte
}

func newToken(ca *x509.Certificate) token {
	t := token{pin: pinOf(ca)}
	_, _ = rand.Read(t.id[:]) // never fails
	_, _ = rand.Read(t.secret[:])
	return t
}

func pinOf(ca *x509.Certificate) [pinLen]byte {
	sum := sha256.Sum256(ca.Raw)
	return [pinLen]byte(sum[:])
}

// parseToken accepts surrounding white space and a byte-order mark. Its errors never contain the text.
func parseToken(text string) (token, error) {
	text = strings.TrimSpace(strings.TrimPrefix(text, "\ufeff"))
	if strings.HasPrefix(text, "rotunda-join-") {
		return token{}, errors.New("this is a single-use token for `rotunda certs join`; create a reusable one with `rotunda join-tokens create`")
	}
	coded, ok := strings.CutPrefix(text, tokenPrefix)
	raw, err := base64.RawURLEncoding.DecodeString(coded)
	if !ok || err != nil || len(raw) != idLen+secretLen+pinLen {
		return token{}, errors.New("malformed join token: it must be complete and begin with " + tokenPrefix + ", as printed by `rotunda join-tokens create`")
	}
	return token{id: [idLen]byte(raw), secret: [secretLen]byte(raw[idLen:]), pin: [pinLen]byte(raw[idLen+secretLen:])}, nil
}

func (t token) text() string {
	return tokenPrefix + base64.RawURLEncoding.EncodeToString(slices.Concat(t.id[:], t.secret[:], t.pin[:]))
}

// name returns the token's public ID.
func (t token) name() string { return hex.EncodeToString(t.id[:]) }

// hash returns what the log stores in place of the secret.
func (t token) hash() []byte {
	sum := sha256.Sum256(slices.Concat(t.id[:], t.secret[:]))
	return sum[:]
}
