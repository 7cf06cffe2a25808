package rooms

import (
	"context"
	"errors"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/room"
)

const (
	// unmuteRetry is the pause between two attempts to unmute a new microphone session.
	unmuteRetry = 250 * time.Millisecond
	// unmuteTimeout is the time after which no further attempt starts.
	unmuteTimeout = 30 * time.Second
)

// unmuteLog is the part of control.Control that unmuteNewMic uses.
type unmuteLog interface {
	Do(context.Context, rotunda.RoomID, room.Actor, room.Command) (*room.State, error)
	Sync(context.Context, rotunda.RoomID) (*room.State, error)
	Changes(ctx context.Context, id rotunda.RoomID, after, upTo uint64, fn func(control.Change) error) error
}

// unmuteNewMic unmutes the actor, whose new microphone session is recorded in published, and returns the resulting state.
// While the log is unavailable, it retries until unmuteTimeout has passed or ended is closed.
func unmuteNewMic(ctx context.Context, log unmuteLog, id rotunda.RoomID, a room.Actor, published *room.State, ended <-chan struct{}) (*room.State, error) {
	deadline := time.Now().Add(unmuteTimeout)
	first, cancel := context.WithTimeout(ctx, activateMicTimeout)
	state, err := log.Do(first, id, a, room.Unmute{User: a.User})
	cancel()
	for (errors.Is(err, control.ErrUnavailable) || errors.Is(err, control.ErrUnknownOutcome) || errors.Is(err, room.ErrChanged)) && time.Now().Before(deadline) {
		select {
		case <-ctx.Done():
			return nil, err
		case <-ended:
			return nil, err
		case <-time.After(unmuteRetry):
		}
		state, err = unmuteIfUnchanged(ctx, log, id, a, published)
	}
	return state, err
}

// unmuteIfUnchanged unmutes the actor unless their session or their mute has changed since published, in which case it
// returns the newest state. The command is conditional on the state that was checked, so it cannot undo a host's mute.
func unmuteIfUnchanged(ctx context.Context, log unmuteLog, id rotunda.RoomID, a room.Actor, published *room.State) (*room.State, error) {
	ctx, cancel := context.WithTimeout(ctx, activateMicTimeout)
	defer cancel()
	newest, err := log.Sync(ctx, id)
	if err != nil {
		return nil, err
	}
	p, _ := newest.Participant(a.User)
	changed := !p.Live || p.Epoch != published.MicEpoch(a.User)
	err = log.Changes(ctx, id, published.Seq, newest.Seq, func(c control.Change) error {
		snapshot := c.Event.Body == nil // it may hide a mute
		changed = changed || snapshot || c.Event.User() == a.User && (c.Event.Is[room.EventMuted]() || c.Event.Is[room.EventUnmuted]())
		return nil
	})
	if err != nil || changed {
		return newest, err
	}
	return log.Do(ctx, id, a, room.Unmute{User: a.User, IfSeq: newest.Seq})
}
