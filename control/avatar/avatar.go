// Package avatar turns uploads into small square pictures, and stores them as files in a node's data directory, named by their hash.
//
// Invariant: a picture is served only if its bytes match its name. A Store is safe for concurrent use.
package avatar

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
)

var (
	// ErrInvalid means that an upload is not an acceptable picture.
	ErrInvalid = errors.New("not valid")
	// ErrUnknown means that there is no such picture.
	ErrUnknown = errors.New("unknown")
)

// Hash names a picture: the SHA-256 of its bytes, in hexadecimal.
type Hash string

// Valid reports whether h has the form of a hash.
func (h Hash) Valid() bool {
	for i := range len(h) {
		if c := h[i]; !(c >= '0' && c <= '9' || c >= 'a' && c <= 'f') {
			return false
		}
	}
	return len(h) == 64
}

// HashOf is the name of a picture.
func HashOf(picture []byte) Hash {
	sum := sha256.Sum256(picture)
	return Hash(hex.EncodeToString(sum[:]))
}

// MediaType is that of a picture that Square made.
func MediaType(picture []byte) string {
	if bytes.HasPrefix(picture, []byte("\xff\xd8")) {
		return "image/jpeg"
	}
	return "image/png"
}

// Path is where every node has a picture; empty for none.
func Path(h Hash) string {
	if h == "" {
		return ""
	}
	return "/v1/avatars/" + string(h)
}
