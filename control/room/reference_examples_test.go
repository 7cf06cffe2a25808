package room_test

import (
	"rotunda/control"
	"rotunda/control/api/feed"
	"rotunda/control/room"
)

// The reference page's examples come from the encoder of real webhooks. Package api imports room, so only an external test
// file can import it.
func init() {
	room.EncodeWebhook = func(before, after *room.State, e room.Event) ([]byte, error) {
		return feed.Message(control.Change{Before: before, State: after, Event: e}, 0)
	}
}
