package rooms

import (
	"context"
	"time"

	"rotunda"
	"rotunda/control/room"
)

// A Room is a room that this node serves, as features see it. A room that is released and served again is a new Room.
type Room server

// ID returns the room's ID.
func (r *Room) ID() rotunda.RoomID { return r.id }

// Context returns a context that ends when this node stops serving the room.
func (r *Room) Context() context.Context { return r.life }

// Time converts a reading of time.Now to the room's timeline, which timestamps its audio.
func (r *Room) Time(now time.Time) time.Time { return r.timeline.at(now) }

// Go runs task on a new goroutine. Its context ends when this node stops serving the room, or when stop is called.
func (r *Room) Go(task func(context.Context)) (stop context.CancelFunc) {
	life, stop := context.WithCancel(r.life)
	r.cfg.Tasks.Start(func(ctx context.Context) {
		defer stop()
		defer context.AfterFunc(ctx, stop)()
		task(life)
	})
	return stop
}

// A SpeechFunc learns that a user is audible in the frame of the program at time now. It runs on the media path, so it must
// not block.
type SpeechFunc func(u rotunda.UserID, now time.Time)

// OnSpeech sets the function that is called for each speaker of each frame while this node mixes the room.
func (r *Room) OnSpeech(fn SpeechFunc) { r.onSpeech.Store(&fn) }

// Observe registers a function that is called with a room's state after every change to the room or its sessions. It is
// called with the room's lock held, so it must not block or call Rooms. Call Observe before Run.
func (rs *Rooms) Observe(fn func(*Room, *room.State)) {
	rs.cfg.observers = append(rs.cfg.observers, fn)
}

// Hold serves a room until release is called. It calls fn with the room's state, in the same way as an observer. After an
// error, there is nothing to release.
func (rs *Rooms) Hold(ctx context.Context, id rotunda.RoomID, fn func(*Room, *room.State)) (release func(), err error) {
	r := rs.hold(id)
	if _, err := r.current(ctx); err != nil {
		rs.release(r)
		return nil, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	fn((*Room)(r), r.state)
	return func() { rs.release(r) }, nil
}

// KeepLoaded serves a room for a short time without holding it, if the node's limit of such rooms allows.
func (rs *Rooms) KeepLoaded(id rotunda.RoomID) { rs.lookup(id) }
