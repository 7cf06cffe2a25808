package rooms

import (
	"cmp"
	"time"

	"rotunda"
	"rotunda/node/media"
)

// EachListener calls fn for every open WHEP session and HTTP stream of a room at this node. user is empty if it was opened without a
// token, and session is empty for an HTTP stream.
func (rs *Rooms) EachListener(id rotunda.RoomID, fn func(user rotunda.UserID, session string, joined time.Time)) {
	r := rs.peek(id)
	if r == nil {
		return
	}
	for _, p := range *r.receivers.players.load() { // joined does not change after a player is listed
		if s, ok := p.session.(*media.Session); ok {
			fn(p.user, s.ID(), p.joined)
		} else if p.tap == nil {
			fn(cmp.Or(p.user, p.bearer.user), "", p.joined)
		}
	}
}
