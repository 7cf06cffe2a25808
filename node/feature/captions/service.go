package captions

import (
	"context"
	"sync"

	"golang.org/x/time/rate"

	"rotunda"
	"rotunda/control/caption"
	"rotunda/control/room"
	"rotunda/node/feature"
	"rotunda/node/rooms"
	"rotunda/node/translate"
)

// service holds the captions of the rooms that this node serves. Its methods may be called concurrently, and do not check
// permissions.
type service struct {
	host       *feature.Host
	recognizer *recognizer       // nil if none is configured
	translator *translate.Client // nil if none is configured

	mu    sync.Mutex // guards rooms; taken after a room's lock
	rooms map[rotunda.RoomID]*roomCaptions
}

// find returns a room's captions, or nil if this node has not opened them.
func (sv *service) find(id rotunda.RoomID) *roomCaptions {
	sv.mu.Lock()
	defer sv.mu.Unlock()
	return sv.rooms[id]
}

// observe passes a room's state to its captions, which it opens once the room uses them. The caller holds the room's lock.
func (sv *service) observe(r *rooms.Room, s *room.State) {
	if !s.Captions.InUse() && sv.find(r.ID()) == nil {
		return
	}
	if c := sv.open(r, s); c != nil {
		c.update(s)
		sv.updateRecognizer(c, s)
	}
}

// open returns a room's captions, and creates them if needed. It returns nil if the node no longer serves r. The caller
// holds the room's lock.
func (sv *service) open(r *rooms.Room, s *room.State) *roomCaptions {
	sv.mu.Lock()
	defer sv.mu.Unlock()
	if r.Context().Err() != nil { // the map may already hold the captions of r's successor
		return nil
	}
	if c := sv.rooms[r.ID()]; c != nil && c.room == r {
		return c
	}
	c := &roomCaptions{
		host: sv.host, room: r, changed: make(chan struct{}, 1), unread: make(chan struct{}, 1), readers: map[chan struct{}]struct{}{},
		translator: sv.translator, untranslated: make(chan struct{}, 1), languages: map[string]languageHealth{},
		posted: rate.NewLimiter(caption.Rate, caption.Burst), accepted: rate.NewLimiter(caption.Rate, caption.Burst),
	}
	c.update(s)
	sv.rooms[r.ID()] = c
	r.OnSpeech(c.spoke)
	r.Go(c.run)
	r.Go(c.wakeReaders)
	context.AfterFunc(r.Context(), func() {
		sv.mu.Lock()
		defer sv.mu.Unlock()
		if sv.rooms[r.ID()] == c {
			delete(sv.rooms, r.ID())
		}
	})
	return c
}

// hold returns a room's captions. The caller must call release unless there is an error.
func (sv *service) hold(ctx context.Context, id rotunda.RoomID) (c *roomCaptions, release func(), err error) {
	release, err = sv.host.Rooms.Hold(ctx, id, func(r *rooms.Room, s *room.State) { c = sv.open(r, s) })
	return c, release, err
}
