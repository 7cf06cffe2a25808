package token

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"

	"rotunda"
)

// A recovery key has the form "recovery.OWNER.SECRET". OWNER is encoded like the claims of a JWT, so clients read it as they read a
// transfer token. The key is not signed: the mesh stores a hash of all of it, so it does not depend on the signing keys.
const recoveryPrefix = "recovery."

// RecoveryOwner is the guest that a recovery key names.
type RecoveryOwner struct {
	User rotunda.UserID `json:"sub"`
	Name string         `json:"name"`
}

// RecoveryKey returns the recovery key with the given random secret.
func RecoveryKey(o RecoveryOwner, secret string) string {
	owner, _ := json.Marshal(o) // strings always encode
	return recoveryPrefix + base64.RawURLEncoding.EncodeToString(owner) + "." + secret
}

// ParseRecoveryKey returns a key's owner without verifying the key. The error wraps ErrInvalid, and contains no part of the key.
func ParseRecoveryKey(key string) (o RecoveryOwner, err error) {
	rest, hasPrefix := strings.CutPrefix(key, recoveryPrefix)
	encoded, secret, _ := strings.Cut(rest, ".")
	owner, err := base64.RawURLEncoding.DecodeString(encoded)
	if !hasPrefix || secret == "" || err != nil || json.Unmarshal(owner, &o) != nil || o.User.Valid() != nil || !strings.HasPrefix(string(o.User), GuestPrefix) {
		return RecoveryOwner{}, fmt.Errorf("%w: not a recovery key", ErrInvalid)
	}
	return o, nil
}
