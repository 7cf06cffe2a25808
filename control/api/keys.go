package api

import (
	"cmp"
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"slices"

	"rotunda/control/access"
	"rotunda/control/auth/token"
)

// Keys holds the keys that verify and sign tokens. It is immutable.
type Keys struct {
	Keyring *token.Keyring
	Signer  *token.Signer // nil if the node issues no tokens
	local   *Keys         // signs and verifies download tokens and listening tickets if there is no signer
	// honoured lists the IDs of the keys whose open connections continue. It includes keys that were retired after an overlap.
	honoured []string
}

// nextKeys returns the keys that replace old, which may be nil.
//
// A planned rotation adds a key first, and removes the old one later. A change that does both at once replaces a compromised key. It also ends
// the connections of the removed keys, and replaces the local key, whose tokens may have been issued for theirs.
func nextKeys(old *Keys, keyring *token.Keyring, signer *token.Signer) (k *Keys, err error) {
	k = &Keys{Keyring: keyring, Signer: signer}
	if old != nil && (keyring.Covers(old.Keyring) || old.Keyring.Covers(keyring)) {
		k.local, k.honoured = old.local, old.honoured
	} else if k.local, err = newLocalKeys(); err != nil {
		return nil, err
	}
	k.honoured = slices.Compact(slices.Sorted(slices.Values(slices.Concat(k.honoured, keyring.IDs(), k.local.Keyring.IDs()))))
	return k, nil
}

func newLocalKeys() (*Keys, error) {
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return nil, err
	}
	kid := token.KeyID(public)
	signer, err1 := token.NewSigner(kid, private)
	ring, err2 := token.NewKeyring(map[string]ed25519.PublicKey{kid: public})
	return &Keys{Keyring: ring, Signer: signer}, errors.Join(err1, err2)
}

// derivedSigner returns the signer of download tokens and listening tickets.
func (k *Keys) derivedSigner() *token.Signer { return cmp.Or(k.Signer, k.local.Signer) }

// SetKeys replaces Keyring and Signer. Guest access and sign-in require a signer. Calls must not overlap, but may be concurrent with requests.
func (a *Router) SetKeys(keyring *token.Keyring, signer *token.Signer) error {
	if keyring == nil || signer == nil && (a.cfg.Guests || a.cfg.SignIn != nil) {
		return errors.New("guest access and sign-in require a signing key")
	}
	k, err := nextKeys(a.keys.Load(), keyring, signer)
	if err != nil {
		return err
	}
	a.keys.Store(k)
	a.cfg.Access.SetTrust(func(c token.Claims) bool { return slices.Contains(a.keys.Load().honoured, c.KeyID) })
	return nil
}

// KeysFor returns the keys with which to issue a token in exchange for c. Every exchange and renewal must use it, because the keys may have
// changed since c was verified, and a token of a compromised key would otherwise become one of its successor.
func (a *Router) KeysFor(c token.Claims) (*Keys, error) {
	k := a.keys.Load()
	if c.User != "" && !k.Keyring.Has(c.KeyID) {
		return nil, access.ErrKeyRemoved
	}
	return k, nil
}

// Keys returns the current keys. To issue a token in exchange for another, use KeysFor.
func (a *Router) Keys() *Keys { return a.keys.Load() }
