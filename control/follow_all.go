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

// cachedPositionsMax is how many room positions one FollowAll call caches. Other positions are looked up in the log.
const cachedPositionsMax = 10_000

// ErrCursor means that a string is not a valid [Cursor].
var ErrCursor = errors.New("invalid log cursor")

// Cursor is a cursor for FollowAll. The reader has received all changes up to the log revision Revision, and also the
// changes of Room up to Seq. The zero value means the current end of the log.
type Cursor struct {
	Log      string // ID of the log that Revision refers to
	Revision uint64
	Room     rotunda.RoomID
	Seq      uint64
}

func (p Cursor) String() string {
	return fmt.Sprintf("%d.%s.%d.%s", p.Revision, p.Room, p.Seq, p.Log)
}

// ParseCursor parses the output of String. It returns ErrCursor if s is malformed.
func ParseCursor(s string) (p Cursor, err error) {
	parts := strings.SplitN(s, ".", 4)
	if len(parts) != 4 || parts[3] == "" {
		return p, ErrCursor
	}
	revision, err1 := strconv.ParseUint(parts[0], 10, 63)
	seq, err2 := strconv.ParseUint(parts[2], 10, 64)
	p = Cursor{Log: parts[3], Revision: revision, Room: rotunda.RoomID(parts[1]), Seq: seq}
	if err1 != nil || err2 != nil || p.Room != "" && p.Room.Valid() != nil || revision == 0 {
		return Cursor{}, ErrCursor
	}
	return p, nil
}

// FollowAll calls fn with each change committed after the cursor at, for all rooms that this node may read. The changes
// of each room arrive in order. FollowAll first calls onStart with the starting cursor.
//
// Changes that were compacted are delivered as a snapshot. If at refers to a log that has since been replaced, every
// room that has not ended is delivered as a snapshot. A reader that resumes after a long time may get duplicates.
//
// FollowAll returns nil when ctx ends. Otherwise it returns a callback's error or ErrUnavailable.
func (c *Control) FollowAll(ctx context.Context, at Cursor, onStart func(Cursor) error, fn func(Cursor, Change) error) error {
	log, err := c.LogID(ctx)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	r := &allRoomsReader{c: c, fn: fn, onStart: onStart, at: Cursor{Log: log}, delivered: map[rotunda.RoomID]uint64{}}
	after := uint64(eventlog.Newest)
	switch {
	case at.Log == log:
		after, r.at.Revision, r.delivered[at.Room] = at.Revision, at.Revision, at.Seq
	case at != Cursor{}:
		r.logReplaced = true
	}
	err = c.cfg.Log.Order(ctx, after, func(upTo uint64, heads []eventlog.Head) error { return r.deliverUpTo(ctx, upTo, heads) })
	if own, ok := errors.AsType[callerError](err); ok {
		return own.error
	}
	if ctx.Err() != nil {
		return nil // cancellation is not an error
	}
	return fmt.Errorf("%w: %w", ErrUnavailable, err)
}

// allRoomsReader is the state of one FollowAll call.
type allRoomsReader struct {
	c           *Control
	onStart     func(Cursor) error // nil once called
	fn          func(Cursor, Change) error
	at          Cursor
	delivered   map[rotunda.RoomID]uint64 // last sequence number delivered for each room
	logReplaced bool                      // the cursor refers to another log
}

// deliverUpTo delivers the changes up to a revision.
func (r *allRoomsReader) deliverUpTo(ctx context.Context, upTo uint64, heads []eventlog.Head) error {
	if r.onStart != nil {
		if r.at.Revision == 0 {
			r.at.Revision = upTo
		}
		if err := r.onStart(r.at); err != nil {
			return callerError{err}
		}
		r.onStart = nil
	}
	if r.logReplaced {
		for _, s := range r.c.Directory.Rooms() {
			if s.EndedAt == nil {
				heads = append(heads, eventlog.Head{Room: s.ID, Position: eventlog.Position{Seq: s.Seq}})
			}
		}
	}
	for _, head := range heads {
		if err := r.deliverRoom(ctx, head); err != nil {
			return err
		}
	}
	r.logReplaced, r.at = false, Cursor{Log: r.at.Log, Revision: upTo}
	if len(r.delivered) > cachedPositionsMax {
		clear(r.delivered)
	}
	return nil
}

// deliverRoom delivers one room's changes up to head.
func (r *allRoomsReader) deliverRoom(ctx context.Context, head eventlog.Head) error {
	after, known := r.delivered[head.Room]
	if r.c.Enter(ctx, head.Room) != nil {
		return nil // the room is restricted to other regions
	}
	if r.logReplaced {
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
