package eventlog

import (
	"context"
	"time"

	"rotunda"
)

// CheckEvery is how often an idle follower compares its position with the log. The comparison detects a server that
// hangs, and a restore from backup, which sends no notification to watchers.
const CheckEvery = 10 * time.Second

// Follow calls fn once for each existing and future entry of a stream after the given position, in order. It runs
// until ctx ends or fn fails, and returns that error. If the log is unavailable, Follow waits and resumes without a
// gap. The error wraps ErrBroken if the log no longer continues the entries already delivered, and ErrPruned if the
// next entries have been compacted.
func Follow(ctx context.Context, log Log, room rotunda.RoomID, after Position, fn func(Entry) error) error {
	f := follower{log: log, room: room, at: after, fn: fn}
	for {
		lctx, cancel := context.WithTimeout(ctx, CheckEvery)
		err := log.Listen(lctx, room, func(_ rotunda.RoomID, entries []Entry) error { return f.handle(ctx, entries) })
		again := lctx.Err() != nil && ctx.Err() == nil && !f.failed
		cancel()
		if !again {
			return err
		}
	}
}

// follower tracks a position in a stream.
type follower struct {
	log    Log
	room   rotunda.RoomID
	at     Position
	fn     func(Entry) error
	failed bool
}

// handle delivers newly appended entries. If there are none, or they do not directly follow the entries that were
// already delivered, handle catches up by reading from the log.
func (f *follower) handle(ctx context.Context, entries []Entry) (err error) {
	defer func() { f.failed = err != nil }()
	follows := len(entries) > 0
	for at := f.at; follows && len(entries) > 0; entries = entries[1:] {
		if entries[0].Seq <= at.Seq {
			continue
		}
		if at, err = at.Next(f.room, entries[0]); err != nil {
			follows = false
			break
		}
		if err := f.deliver(ctx, entries[0], at); err != nil {
			return err
		}
	}
	for !follows {
		entries, end, err := f.log.Read(ctx, f.room, f.at, ReadMax)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			return err
		}
		for _, e := range entries {
			next, err := f.at.Next(f.room, e)
			if err != nil {
				return err
			}
			if err := f.deliver(ctx, e, next); err != nil {
				return err
			}
		}
		follows = f.at.Seq >= end.Seq
	}
	return nil
}

func (f *follower) deliver(ctx context.Context, e Entry, next Position) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := f.fn(e); err != nil {
		return err
	}
	f.at = next
	return nil
}
