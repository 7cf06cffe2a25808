package control

import (
	"context"
	"errors"
	"time"

	"rotunda"
	"rotunda/control/expiry"
	"rotunda/control/room"
)

// previewFor limits the duration of WouldExpire.
const previewFor = 5 * time.Second

// WouldExpire counts what has not expired under this node's settings, but would under next. The result is marked as partial if
// the log is unavailable or too large, or has rooms of other regions.
func (c *Control) WouldExpire(ctx context.Context, next Retention) (loss expiry.Loss) {
	ctx, cancel := context.WithTimeout(ctx, previewFor)
	defer cancel()
	before := expiry.Horizon{Time: c.cfg.Now(), Retention: c.cfg.Retention}
	after, longest := expiry.Horizon{Time: before.Time, Retention: next}, next.Longest(before.Retention)
	var err error
	if longest.Replays != next.Replays {
		err = c.Directory.EachEnded(ctx, func(s *Summary) {
			if (s.Recorded || s.Replay) && !s.RecordingExpired(before.Time, before.Replays) && s.RecordingExpired(after.Time, after.Replays) {
				if loss.Recordings++; s.Kept.Active() {
					loss.Kept++
				}
			}
		})
	}
	if longest.Keep != next.Keep || longest.Record != next.Record {
		err = errors.Join(err, c.eachEndedState(ctx, func(s *room.State) {
			old, due := before.Erasure(s)
			if erase, ok := after.Erasure(s); ok && (!due || old.Record && !erase.Record) {
				loss.Rooms++
			}
		}))
	}
	loss.Partial = err != nil
	return loss
}

// eachEndedState visits the states of the ended rooms. It continues after a room that it cannot read.
func (c *Control) eachEndedState(ctx context.Context, visit func(*room.State)) (failure error) {
	for after := rotunda.RoomID(""); ; {
		ids, err := c.cfg.Log.Rooms(ctx, after)
		if err != nil || len(ids) == 0 {
			return errors.Join(failure, err)
		}
		for _, after = range ids {
			if s, err := c.endedState(ctx, after); ctx.Err() != nil {
				return ctx.Err()
			} else if err != nil {
				failure = err
			} else if s != nil {
				visit(s)
			}
		}
	}
}

// endedState returns the state of a room, or nil if the room has not ended. A room stays in the directory until it has been compacted.
func (c *Control) endedState(ctx context.Context, id rotunda.RoomID) (*room.State, error) {
	summary, listed := c.Directory.Room(id)
	if listed && summary.State != room.Ended {
		return nil, nil
	}
	s, err := c.compactedEnd(ctx, id)
	if s != nil || err != nil || !listed {
		return s, err
	}
	return c.Sync(ctx, id)
}
