package webhook

import (
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// Secret prefixes and length limits in bytes, as defined by Standard Webhooks 1.0.
const (
	sharedPrefix  = "whsec_" // HMAC-SHA256; the receiver has the same secret
	privatePrefix = "whsk_"  // ed25519; the receiver has the public key
	publicPrefix  = "whpk_"

	sharedMin, sharedMax = 24, 64
)

// Secret is a key for signing webhook messages.
type Secret struct {
	shared  []byte
	private ed25519.PrivateKey
}

// ParseSecret parses a secret in Standard Webhooks format: whsec_ followed by a shared secret of 24 to 64 bytes, or
// whsk_ followed by an ed25519 private key, both in base64. Errors never include the secret.
func ParseSecret(s string) (Secret, error) {
	s = strings.TrimSpace(s)
	text, shared := strings.CutPrefix(s, sharedPrefix)
	text, private := strings.CutPrefix(text, privatePrefix)
	if shared == private {
		return Secret{}, fmt.Errorf("the secret must start with %s (shared) or %s (ed25519)", sharedPrefix, privatePrefix)
	}
	b, err := base64.StdEncoding.DecodeString(text)
	switch {
	case err != nil:
		return Secret{}, errors.New("the secret is not valid base64 after its prefix")
	case shared && (len(b) < sharedMin || len(b) > sharedMax):
		return Secret{}, fmt.Errorf("a shared secret must have %d to %d bytes, got %d", sharedMin, sharedMax, len(b))
	case shared:
		return Secret{shared: b}, nil
	case len(b) == ed25519.SeedSize:
		return Secret{private: ed25519.NewKeyFromSeed(b)}, nil
	case len(b) == ed25519.PrivateKeySize:
		return Secret{private: ed25519.NewKeyFromSeed(b[:ed25519.SeedSize])}, nil
	}
	return Secret{}, fmt.Errorf("an ed25519 key must have %d or %d bytes, got %d", ed25519.SeedSize, ed25519.PrivateKeySize, len(b))
}

// NewSecret generates a shared secret.
func NewSecret() string {
	b := make([]byte, 32)
	_, _ = rand.Read(b) // never fails
	return sharedPrefix + base64.StdEncoding.EncodeToString(b)
}

// NewPrivateSecret generates an ed25519 key pair. The receiver verifies signatures with the public key.
func NewPrivateSecret() (secret, public string) {
	seed := make([]byte, ed25519.SeedSize)
	_, _ = rand.Read(seed) // never fails
	return privatePrefix + base64.StdEncoding.EncodeToString(seed), Secret{private: ed25519.NewKeyFromSeed(seed)}.Public()
}

// Public returns the ed25519 public key, or "" for a shared secret.
func (s Secret) Public() string {
	if s.private == nil {
		return ""
	}
	return publicPrefix + base64.StdEncoding.EncodeToString(s.private.Public().(ed25519.PublicKey))
}

// sign returns the signature of a message, prefixed with its version.
func (s Secret) sign(message []byte) string {
	if s.private != nil {
		return "v1a," + base64.StdEncoding.EncodeToString(ed25519.Sign(s.private, message))
	}
	h := hmac.New(sha256.New, s.shared)
	h.Write(message)
	return "v1," + base64.StdEncoding.EncodeToString(h.Sum(nil))
}

// sign sets the signature headers of a message. It signs with every secret, so that receivers can verify the message
// during a rotation.
func sign(h http.Header, secrets []Secret, id string, now time.Time, body []byte) {
	stamp := strconv.FormatInt(now.Unix(), 10)
	message := append([]byte(id+"."+stamp+"."), body...)
	signatures := make([]string, len(secrets))
	for i, s := range secrets {
		signatures[i] = s.sign(message)
	}
	h.Set("webhook-id", id)
	h.Set("webhook-timestamp", stamp)
	h.Set("webhook-signature", strings.Join(signatures, " "))
}
