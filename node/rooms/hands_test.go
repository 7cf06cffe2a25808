package rooms

import (
	"testing"

	"rotunda/control"
	"rotunda/control/room"
	"rotunda/node/rooms/audience"
)

// A raised or lowered hand reaches the features, but causes no work for each session. This server has no receivers, so such work
// would panic.
func TestHandsDoNotTouchSessions(t *testing.T) {
	var observed *room.State
	r := &server{state: room.New("k3v9q7m2x4ab"), cfg: &Config{observers: []func(*Room, *room.State){func(_ *Room, s *room.State) { observed = s }}}}
	r.audience = audience.New(r.id, nil, r)
	for _, body := range []room.Body{room.EventRequested{User: "bob"}, room.EventWithdrawn{User: "bob"}} {
		c := control.Change{Before: r.state, State: r.state.Clone(), Event: room.Event{Seq: r.state.Seq + 1, Body: body}}
		c.State.Apply(c.Event)
		if r.change(c); r.state != c.State || observed != c.State {
			t.Errorf("after %s, the server or its observer has an old state", c.Event.Type())
		}
	}
}
