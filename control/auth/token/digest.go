package token

import (
	"crypto/hmac"
	"crypto/sha256"
)

// Digest returns an HMAC-SHA256 of data. Its key is derived from the signing key and the purpose.
func (s *Signer) Digest(purpose, data string) []byte {
	derive := hmac.New(sha256.New, s.key.Seed())
	derive.Write([]byte("rotunda digest " + purpose))
	mac := hmac.New(sha256.New, derive.Sum(nil))
	mac.Write([]byte(data))
	return mac.Sum(nil)
}
