package room

import (
	"crypto/subtle"
	"fmt"
	"maps"
	"slices"

	"rotunda"
)

const (
	// withdrawalKeysMax is the maximum number of withdrawal keys per user and room. The first key and the most recent
	// ones are kept.
	withdrawalKeysMax = 4
	// withdrawalHashLen is the length of a stored key hash in base64 characters: 132 bits.
	withdrawalHashLen = 22
)

// AddWithdrawalKey registers a secret key that can be used only to withdraw the actor's consent. The log stores only
// its hash. The key does not depend on signing keys or sessions, and is valid for as long as the recording exists.
type AddWithdrawalKey struct{ Key string }

// Name returns the command name of [GiveConsent], because adding a key is part of consenting and needs the same
// permissions.
func (AddWithdrawalKey) Name() string                             { return GiveConsent{}.Name() }
func (AddWithdrawalKey) subject(_ *State, a Actor) rotunda.UserID { return a.User }

func (c AddWithdrawalKey) decide(d *draft) error {
	u, keys := d.actor.User, d.Recording.WithdrawalKeys
	switch {
	case len(c.Key) < LinkKeyMin || len(c.Key) > LinkKeyMax:
		return fmt.Errorf("key: %w: must be %d to %d characters long", ErrInvalid, LinkKeyMin, LinkKeyMax)
	case !d.HasConsented(u):
		return fmt.Errorf("the user has not consented to the recording: %w", ErrConflict)
	case keys[u] == nil && len(keys) >= voicesMax:
		return fmt.Errorf("%d users have withdrawal keys: %w", voicesMax, ErrFull)
	case !slices.Contains(keys[u], withdrawalHash(c.Key)):
		d.emit(EventRecordKey{User: u, Hash: withdrawalHash(c.Key)})
	}
	return nil
}

func withdrawalHash(key string) string { return proof(key)[:withdrawalHashLen] }

func init() {
	declare[EventRecordKey]("recording_key_added", 0)
}

// EventRecordKey adds a withdrawal key.
type EventRecordKey struct {
	target
	Hash string `json:"note,omitempty"`
}

func (e EventRecordKey) apply(s *State, _ Header) {
	r := &s.Recording
	hashes := append(slices.Clone(r.WithdrawalKeys[e.User]), e.Hash)
	if len(hashes) > withdrawalKeysMax {
		hashes = slices.Delete(hashes, 1, 2)
	}
	r.WithdrawalKeys = maps.Clone(r.WithdrawalKeys)
	put(&r.WithdrawalKeys, e.User, hashes)
}

// IsWithdrawalKey reports whether key withdraws u's consent in this room.
func (s *State) IsWithdrawalKey(u rotunda.UserID, key string) bool {
	want := []byte(withdrawalHash(key))
	return slices.ContainsFunc(s.Recording.WithdrawalKeys[u], func(hash string) bool {
		return subtle.ConstantTimeCompare([]byte(hash), want) == 1
	})
}
