package bench

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"rotunda/client/api"
	"rotunda/internal/wait"
)

// startMax is the time after the room's start at which a listener without speech counts as silent.
const startMax = 10 * time.Second

// awaitStart waits until the room has started and the listeners have received speech, and records how long that took. It
// compares this machine's clock with the node's.
func (r *run) awaitStart(ctx context.Context) error {
	c := r.crowd
	if !r.cfg.Feeds {
		return errors.New("waiting requires a room's link and event feeds")
	}
	r.enter(Waiting, 0)
	r.cfg.Logger.Info("waiting for the room to start", "listeners", r.result.Listeners)
	defer c.awaiting.Store(false)
	observer := api.Connect(r.cfg.Room)
	var room struct{ StartedAt, EndedAt time.Time }
	for wait.Sleep(ctx, progressEvery) {
		if room.StartedAt.IsZero() {
			if err := observer.Call(ctx, http.MethodGet, api.RoomPath(r.cfg.Room.Room, ""), nil, &room); err != nil {
				return fmt.Errorf("read the room: %w", err)
			}
			if room.StartedAt.IsZero() && !room.EndedAt.IsZero() {
				return errors.New("the room was cancelled")
			}
			continue
		}
		var delays histogram
		heard, started := 0, room.StartedAt.Sub(c.base)
		c.ask(func() {
			for i := range c.listeners {
				if at := c.listeners[i].speechAt; at > 0 && c.listeners[i].joined.Load() {
					heard++
					delays.add(max(0, at-started))
				}
			}
		})
		if heard >= r.result.Listeners || c.now()-started > startMax {
			r.result.Start, r.result.StartMissed = delays.percentiles(), max(0, r.result.Listeners-heard)
			break
		}
	}
	return nil
}
