package node

import (
	"errors"
	"time"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/control/people"
)

// userGone returns the function for control.Config.UserGone.
func userGone(store *people.Store) func(rotunda.UserID, time.Time) bool {
	return func(u rotunda.UserID, since time.Time) bool {
		deleted, _ := store.Forgotten(u)
		return deleted.After(since) || errors.Is(store.Refused(token.Claims{User: u}), people.ErrBanned)
	}
}
