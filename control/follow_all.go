package control

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"rotunda"
	"rotunda/control/eventlog"
)

// placesMax is how many rooms whose place it knows a reader of all rooms remembers. Of others it asks the log.
const placesMax = 10_000

// ErrPlace: the text is no Place.
var ErrPlace = errors.New("not a place in the log")

// Place is how far a reader of all rooms is: the reader knows what the log had at Revision, and besides Room up to Seq. The zero Place is the end of the
// log, whenever that is.
type Place struct {
	Log      string // that the revision is of
	Revision uint64
	Room     rotunda.RoomID
	Seq      uint64
}

func (p Place) String() string {
	return fmt.Sprintf("%d.%s.%d.%s", p.Revision, p.Room, p.Seq, p.Log)
}

// ParsePlace is the reverse of String. The error is ErrPlace.
func ParsePlace(s string) (p Place, err error) {
	parts := strings.SplitN(s, ".", 4)
	if len(parts) != 4 || parts[3] == "" {
		return p, ErrPlace
	}
	revision, err1 := strconv.ParseUint(parts[0], 10, 63)
	seq, err2 := strconv.ParseUint(parts[2], 10, 64)
	p = Place{Log: parts[3], Revision: revision, Room: rotunda.RoomID(parts[1]), Seq: seq}
	if err1 != nil || err2 != nil || p.Room != "" && p.Room.Valid() != nil || revision == 0 {
		return Place{}, ErrPlace
	}
	return p, nil
}

// FollowAll calls fn with what happens in all rooms that this node may read, after a place, until ctx ends (and then returns nil) or fn fails (that
// error): in each room in its order, and only what is in the log. begun is called first, with the place where it begins. What the log has folded since
// is told as a snapshot of the room. Where another log has taken the place of the one that the Place is of, each room that is not over is told as a snapshot.
// Who goes on after a longer absence may be told something twice. Errors: ErrUnavailable.
func (c *Control) FollowAll(ctx context.Context, at Place, begun func(Place) error, fn func(Place, Change) error) error {
	log, err := c.LogID(ctx)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	r := &allRoomsReader{c: c, fn: fn, begun: begun, at: Place{Log: log}, delivered: map[rotunda.RoomID]uint64{}}
	after := uint64(eventlog.Newest)
	switch {
	case at.Log == log:
		after, r.at.Revision, r.delivered[at.Room] = at.Revision, at.Revision, at.Seq
	case at != Place{}:
		r.lost = true
	}
	err = c.cfg.Log.Order(ctx, after, func(upTo uint64, heads []eventlog.Head) error { return r.take(ctx, upTo, heads) })
	if own, ok := errors.AsType[callerError](err); ok {
		return own.error
	}
	if ctx.Err() != nil {
		return nil // being asked to stop is not an error
	}
	return fmt.Errorf("%w: %w", ErrUnavailable, err)
}

// allRoomsReader is one reader of all rooms.
type allRoomsReader struct {
	c         *Control
	begun     func(Place) error // nil: it was called
	fn        func(Place, Change) error
	at        Place
	delivered map[rotunda.RoomID]uint64 // beyond the revision, or exactly
	lost      bool                      // the reader's place was in another log
}

// take tells of what was appended up to a revision.
func (r *allRoomsReader) take(ctx context.Context, upTo uint64, heads []eventlog.Head) error {
	if r.begun != nil {
		if r.at.Revision == 0 {
			r.at.Revision = upTo
		}
		if err := r.begun(r.at); err != nil {
			return callerError{err}
		}
		r.begun = nil
	}
	if r.lost {
		for _, s := range r.c.Rooms() {
			if s.EndedAt == nil {
				heads = append(heads, eventlog.Head{Room: s.ID, Position: eventlog.Position{Seq: s.Seq}})
			}
		}
	}
	for _, head := range heads {
		if err := r.room(ctx, head); err != nil {
			return err
		}
	}
	r.lost, r.at = false, Place{Log: r.at.Log, Revision: upTo}
	if len(r.delivered) > placesMax {
		clear(r.delivered)
	}
	return nil
}

// room tells of one room up to its head.
func (r *allRoomsReader) room(ctx context.Context, head eventlog.Head) error {
	after, known := r.delivered[head.Room]
	if r.c.Enter(ctx, head.Room) != nil {
		return nil // it is kept elsewhere
	}
	if r.lost {
		s, err := r.c.Get(ctx, head.Room)
		if err != nil {
			return err
		}
		return r.deliver(Change{State: s})
	}
	if !known {
		seq, sure, err := r.c.At(ctx, head.Room, r.at.Revision)
		if err != nil {
			return err
		}
		if sure {
			after = seq
		}
	}
	err := r.c.Changes(ctx, head.Room, after, head.Position.Seq, r.deliver)
	if errors.Is(err, ErrUnknownRoom) {
		return nil
	}
	return err
}

func (r *allRoomsReader) deliver(change Change) error {
	s := change.State
	r.at.Room, r.at.Seq = s.ID, s.Seq
	if err := r.fn(r.at, change); err != nil {
		return callerError{err}
	}
	r.delivered[s.ID] = s.Seq
	return nil
}
