package rooms

import (
	"strings"

	"rotunda"
	"rotunda/control/auth/token"
)

const (
	// userSocketsMax limits the sockets of a user in one room, and those of a guest in all rooms together.
	userSocketsMax = 8
	// guestAddressShare is the divisor of SocketLimits.Transcoded that gives the limit for the guests at one address.
	guestAddressShare = 4
)

// A quota limits the sockets of one user or address on this node.
type quota struct {
	key   quotaKey
	limit int
}

type quotaKey struct {
	kind string // describes the quota in errors
	who  string // a user ID or an address
	room rotunda.RoomID
}

// socketQuotas returns the quotas that a socket counts against. Anyone can obtain guest tokens, so guests are also limited
// by address. Other users are limited only per room, because a back end may run one identity in many rooms.
func socketQuotas(q SocketRequest, limits SocketLimits) []quota {
	user := string(q.Claims.User)
	if !strings.HasPrefix(user, token.GuestPrefix) {
		return []quota{{quotaKey{"per user and room", user, q.Room}, userSocketsMax}}
	}
	quotas := []quota{
		{quotaKey{kind: "per guest", who: user}, userSocketsMax},
		{quotaKey{kind: "for the guests at one address", who: q.Address}, limits.Address},
	}
	if transcoded(q.Options) {
		key := quotaKey{kind: "that need a codec for the guests at one address", who: q.Address}
		quotas = append(quotas, quota{key, max(1, limits.Transcoded/guestAddressShare)})
	}
	return quotas
}
