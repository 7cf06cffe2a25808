package control

import (
	"context"
	"fmt"
	"time"

	"rotunda"
	"rotunda/control/room"
)

const (
	// reconnectTimeout is how long a microphone session waits for a log that was available at the last probe. It allows for a
	// commit across continents.
	reconnectTimeout = 1500 * time.Millisecond
	// reconnectsMax is the number of pending offline decisions, of this node or of one room, from which microphone sessions are
	// refused. The remaining capacity is reserved for moderation.
	reconnectsMax = min(factsOwnMax, factsRoomMax) / 2
)

// reconnect opens or closes a microphone session by an offline decision. If the log has accepted the command after all,
// the offline decision changes nothing.
func (o *overlays) reconnect(ctx context.Context, id rotunda.RoomID, a room.Actor, cmd room.Command) (*room.State, error) {
	o.mu.Lock()
	own := len(o.own)
	o.mu.Unlock()
	if pending := max(own, len(o.of(id))); pending >= reconnectsMax {
		return nil, fmt.Errorf("room %s: %d decisions wait for the log: %w", id, pending, ErrUnavailable)
	}
	return o.decide(ctx, id, a, cmd)
}

// decisionTime returns the time of an offline decision. Decisions are applied in the order of their times, so one about a
// microphone session must be later than those before it, even if they come from a node whose clock is ahead.
func (o *overlays) decisionTime(id rotunda.RoomID, cmd room.Command) time.Time {
	at := o.c.cfg.Now()
	if !room.Reconnects(cmd) {
		return at
	}
	for _, e := range eventsOf(o.of(id)) {
		if next := e.At.Add(time.Millisecond); next.After(at) {
			at = next
		}
	}
	return at
}
