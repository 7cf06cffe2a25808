package oidc

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"io"
	"time"
)

// flowKeySize is the number of random bytes in a flow.
const flowKeySize = 32

// flow is a pending sign-in. Only the browser stores it, as the secret that Begin returns:
//
//	base64url(32 random bytes | start time in Unix seconds, 8 bytes, big-endian | return path)
//
// The state, the nonce and the PKCE verifier are derived from the whole secret, so any node can finish the flow, and a modified secret matches
// none of them.
type flow struct {
	secret string
	began  time.Time
	back   string
}

func newFlow(random io.Reader, now time.Time, back string) (flow, error) {
	b := make([]byte, flowKeySize)
	if _, err := io.ReadFull(random, b); err != nil {
		return flow{}, fmt.Errorf("generate random bytes: %w", err)
	}
	b = append(binary.BigEndian.AppendUint64(b, uint64(now.Unix())), back...)
	return flow{base64.RawURLEncoding.EncodeToString(b), now, back}, nil
}

// parseFlow decodes the secret that a browser sent.
func parseFlow(secret string) (flow, bool) {
	b, err := base64.RawURLEncoding.DecodeString(secret)
	if err != nil || len(b) < flowKeySize+8 {
		return flow{}, false
	}
	return flow{secret, time.Unix(int64(binary.BigEndian.Uint64(b[flowKeySize:])), 0), string(b[flowKeySize+8:])}, true
}

// State returns the OAuth state of the sign-in with a secret from Begin.
func State(secret string) string { return flow{secret: secret}.state() }

func (f flow) state() string    { return f.derive("state") }
func (f flow) nonce() string    { return f.derive("nonce") }
func (f flow) verifier() string { return f.derive("verifier") }

// derive returns 256 bits as 43 characters, the minimum length of a PKCE verifier (RFC 7636 §4.1).
func (f flow) derive(purpose string) string {
	mac := hmac.New(sha256.New, []byte(f.secret))
	mac.Write([]byte("rotunda sign-in " + purpose))
	return base64.RawURLEncoding.EncodeToString(mac.Sum(nil))
}
