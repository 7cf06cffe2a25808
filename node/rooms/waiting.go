package rooms

import (
	"sync"
	"time"

	"rotunda"
	"rotunda/node/media/waitlist"
	"rotunda/node/rooms/audience"
)

// waitingHold is the time for which a node serves a room after its last waiting listener, so that the other nodes receive the totals.
const waitingHold = time.Minute

// waitingRooms holds the rooms that this node serves because listeners wait for them. The zero value is empty.
type waitingRooms struct {
	mu   sync.Mutex // guards held; taken before Rooms.mu
	held map[rotunda.RoomID]waitingRoom
}

type waitingRoom struct {
	*server
	last time.Time // when a listener last waited
}

// SetWaiting sets how many listeners wait in this node's line for each room. Rooms that are not in the map have none.
// Call it once a second, also while the line is empty.
func (rs *Rooms) SetWaiting(byRoom map[rotunda.RoomID]waitlist.Waits) {
	w, now := &rs.waiting, time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.held == nil {
		w.held = map[rotunda.RoomID]waitingRoom{}
	}
	for id := range byRoom {
		r := w.held[id].server
		if r == nil {
			r = rs.hold(id)
		}
		w.held[id] = waitingRoom{r, now}
	}
	for id, r := range w.held {
		r.audience.SetWaiting(audience.Waiting(byRoom[id]))
		if now.Sub(r.last) > waitingHold {
			delete(w.held, id)
			rs.release(r.server)
		}
	}
}
