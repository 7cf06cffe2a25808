package api

import (
	"rotunda/control/auth/oidc"
	"rotunda/control/auth/token"
)

// Creator says who may create rooms. A token's role and room limit it in every case.
type Creator string

// The values of tokens.create_rooms. The scopes room:create and room:assign-host are enough under each of them.
const (
	CreatorEveryone Creator = "everyone" // any token
	CreatorBackend  Creator = "backend"  // operators, and any token except those that nodes issue to guests and accounts
	CreatorAccounts Creator = "accounts" // only the scopes; users get room:create when they sign in
	CreatorScope    Creator = "scope"    // only the scopes, which only the holder of a signing key can grant
)

// Allows reports whether the holder of a token may create rooms.
func (who Creator) Allows(c token.Claims) bool {
	switch {
	case c.Create, c.AssignHost, who == CreatorEveryone:
		return true
	case who == CreatorBackend:
		return c.Operator || !IsGuest(c.User) && !oidc.IsAccount(c.User)
	}
	return false
}
