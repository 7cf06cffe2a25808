package control

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/room"
)

// keeps returns a filter for the entries that survive compaction: the moderation record, and entries that cannot be read.
func (c *Control) keeps(id rotunda.RoomID) func(eventlog.Entry) bool {
	return func(entry eventlog.Entry) bool {
		e, _, err := c.decode(id, entry)
		return err != nil || e.Recorded()
	}
}

// Record returns the first n events of a room's moderation record after a sequence number, in their order.
// Errors: ErrUnknownRoom, ErrUnavailable.
func (c *Control) Record(ctx context.Context, id rotunda.RoomID, after uint64, n int) (out []room.Event, err error) {
	err = c.readRecord(ctx, id, func() { out = nil }, func(part eventlog.Segment) (more bool, err error) {
		for _, entry := range part.Kept {
			if entry.Seq <= after {
				continue
			}
			e, err := c.decodeKept(id, part, entry)
			if err != nil {
				return false, err
			}
			if e.Recorded() {
				out = append(out, e)
			}
			if len(out) == n {
				return false, nil
			}
		}
		return true, nil
	})
	if err != nil {
		return nil, err
	}
	return out, nil
}

// LatestRecord returns the last n events of a room's moderation record up to a sequence number, in their order. Unless user is empty, it
// returns only those that involve that user. Its errors are those of Record.
func (c *Control) LatestRecord(ctx context.Context, id rotunda.RoomID, until uint64, user rotunda.UserID, n int) (out []room.Event, err error) {
	var parts []eventlog.Segment
	err = c.readRecord(ctx, id, func() { parts = nil }, func(part eventlog.Segment) (more bool, err error) {
		parts = append(parts, part)
		return len(part.Kept) == 0 || part.Kept[len(part.Kept)-1].Seq < until, nil
	})
	quoted := []byte(`"` + user + `"`) // JSON escapes no character of a user ID
	for _, part := range slices.Backward(parts) {
		for i := len(part.Kept) - 1; i >= 0 && len(out) < n && err == nil; i-- {
			entry := part.Kept[i]
			if entry.Seq > until || user != "" && !id.Fenced() && !bytes.Contains(entry.Data, quoted) { // a restricted room's entries are encrypted
				continue
			}
			var e room.Event
			if e, err = c.decodeKept(id, part, entry); err != nil {
				err = translate(id, err)
			} else if e.Recorded() && (user == "" || e.User() == user || e.By == user || slices.Contains(e.View().Users, user)) {
				out = append(out, e)
			}
		}
	}
	slices.Reverse(out)
	return out, err
}

// decodeKept verifies and decodes an entry of a part of the log.
func (c *Control) decodeKept(id rotunda.RoomID, part eventlog.Segment, entry eventlog.Entry) (room.Event, error) {
	if err := part.CheckKept(id, entry); err != nil {
		return room.Event{}, err
	}
	e, _, err := c.decode(id, entry)
	return e, err
}

// readRecord calls visit with the parts of a room's log, in their order, until it returns false. Entries that are not compacted yet come as
// segments without digests. visit must use decodeKept, because verifying whole segments would take most of the time of a long log.
// readRecord calls restart if it has to begin again, because the log was compacted during the read.
func (c *Control) readRecord(ctx context.Context, id rotunda.RoomID, restart func(), visit func(eventlog.Segment) (more bool, err error)) error {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout(commandMax))
	defer cancel()
	if err := id.Valid(); err != nil {
		return fmt.Errorf("%w: %v", ErrUnknownRoom, err)
	}
	for range foldedMax {
		switch err := c.readEntries(ctx, id, visit); {
		case errors.Is(err, eventlog.ErrPruned):
			restart()
		case err != nil && !errors.Is(err, ErrUnknownRoom):
			return translate(id, err)
		default:
			return err
		}
	}
	return fmt.Errorf("room %s: the log was compacted repeatedly during the read: %w", id, ErrUnavailable)
}

func (c *Control) readEntries(ctx context.Context, id rotunda.RoomID, visit func(eventlog.Segment) (more bool, err error)) error {
	var last eventlog.Segment
	for {
		segments, err := c.cfg.Log.Segments(ctx, id, last.From.Seq+uint64(last.Len()))
		if err != nil {
			return err
		}
		if len(segments) == 0 {
			break
		}
		for _, last = range segments {
			if more, err := visit(last); err != nil || !more {
				return err
			}
		}
	}
	at, err := last.End(id)
	if err != nil {
		return err
	}
	for {
		entries, end, err := c.cfg.Log.Read(ctx, id, at, eventlog.ReadMax)
		if err != nil {
			return err
		}
		if end.Seq == 0 {
			return fmt.Errorf("room %s: %w", id, ErrUnknownRoom)
		}
		for _, e := range entries {
			if at, err = at.Next(id, e); err != nil {
				return err
			}
		}
		if more, err := visit(eventlog.Segment{Kept: entries}); err != nil || !more || at.Seq >= end.Seq {
			return err
		}
	}
}
