package recording

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/expiry"
	"rotunda/control/room"
	"rotunda/node/feature/recording/store"
	"rotunda/node/internal/tasks"
)

// logView reads and writes what the control log holds about recordings.
type logView struct {
	node      rotunda.NodeID
	control   *control.Control
	forgotten func(rotunda.UserID) (at, latest time.Time) // see people.Store.Forgotten
	keep      room.Retention
	now       func() time.Time
	horizon   func() expiry.Horizon
	tasks     *tasks.Tasks
	logger    *slog.Logger
}

// version implements store.Config.Version. The result changes when the room's log grows, when the recording expires or its grace
// ends, and when any user deletes their profile. For a room that is no longer listed, it changes every minute.
func (l logView) version(id rotunda.RoomID) string {
	_, forgotten := l.forgotten("")
	s, ok := l.control.Directory.Room(id)
	if !ok {
		return l.now().Truncate(time.Minute).String() + forgotten.String()
	}
	h := l.horizon()
	return fmt.Sprint(s.Seq, s.RecordingExpired(l.now(), l.keep), s.RecordingExpired(h.Time, h.Replays), forgotten)
}

// addCopy implements store.Config.Copied.
func (l logView) addCopy(ctx context.Context, id rotunda.RoomID) error {
	_, err := l.control.Do(ctx, id, room.Actor{System: true}, room.AddRecordingCopy{Node: l.node})
	return err
}

// room implements store.Config.Room. If the log does not contain the room, it is marked as unknown rather than deleted,
// so that the store keeps its audio. The log may merely be empty, or restored from an older backup.
func (l logView) room(ctx context.Context, id rotunda.RoomID) (r store.Room, err error) {
	s, err := l.control.Get(ctx, id)
	if err == nil && s.RecordingExpired(l.now(), l.keep) { // this node may have missed that the replay is kept
		s, err = l.control.Sync(ctx, id)
	}
	switch {
	case errors.Is(err, control.ErrUnknownRoom):
		return store.Room{Unknown: true}, nil
	case err != nil:
		return r, err
	case !s.Erased.At.IsZero():
		return store.Room{Delete: store.Erased}, nil
	case !s.Recording.DeletedAt.IsZero():
		return store.Room{Delete: store.Dropped}, nil
	case l.horizon().RecordingExpired(s):
		return store.Room{Delete: store.Expired}, nil
	case s.Recording.Since.IsZero():
		return store.Room{Unknown: true}, nil
	}
	r.Speakers, r.ConsentedAt, r.Withdrawn = recordable(s), map[rotunda.SSRC]time.Time{}, map[rotunda.SSRC]time.Time{}
	maps.Copy(r.Withdrawn, s.Recording.Withdrawn)
	for u, agreement := range s.Consents() {
		ssrc := s.SSRC(u)
		r.ConsentedAt[ssrc] = agreement.At
		if s.ConsentExpired(u, l.now(), l.keep) {
			delete(r.Speakers, ssrc)
			r.Lapsed = append(r.Lapsed, ssrc)
		}
		// A user who deleted their profile after consenting has thereby withdrawn consent.
		if at, _ := l.forgotten(u); at.After(agreement.At) {
			if delete(r.Speakers, ssrc); ssrc != 0 {
				r.Withdrawn[ssrc] = at
			}
			l.submitWithdrawal(id, room.WithdrawConsent{User: u})
		}
	}
	// A recording without audio measures one second. A withdrawal may have removed all audio that the last measurement included.
	measured := s.Recording.Changed == 0 && maps.Equal(r.Withdrawn, s.Recording.Withdrawn)
	r.HadAudio = s.Recording.Duration > 1 && (measured || len(r.Withdrawn) == 0)
	r.Owner, _ = s.RecordingOwner()
	r.Expired = s.RecordingExpired(l.now(), l.keep)
	r.Runs, r.Outages, r.Dropped = expectedRuns(s, r.Speakers), s.Recording.Outages, s.Recording.Edit.Dropped
	r.TrimStart, r.TrimEnd, r.Cuts = s.Recording.Edit.Begins, s.Recording.Edit.Ends, s.Recording.Edit.Cuts
	r.Residency, r.Premix, r.Ended = s.Fence, s.Phase == room.Live && s.Home == l.node, s.Phase == room.Ended
	r.StartedAt, r.EndedAt = s.StartedAt, s.EndedAt
	r.Others = slices.DeleteFunc(slices.Clone(s.Recording.Nodes), func(n rotunda.NodeID) bool { return n == l.node })
	r.Unlisted = len(r.Others) == len(s.Recording.Nodes)
	if s.Phase == room.Live && s.Recording.On {
		r.Recorders = []rotunda.NodeID{s.Home, s.Standby.Node}
	}
	return r, nil
}

// expectedRuns returns the runs that the recording should have. If a floor speaker has lacked consent, the recorders have rightly withheld or
// deleted an unknown part of the interpretation, so the interpreters' runs are left out.
func expectedRuns(s *room.State, consenting map[rotunda.SSRC]bool) []room.Run {
	runs := s.Recording.Runs
	interpreted := func(r room.Run) bool { return r.Language != "" }
	lacked := func(u rotunda.UserID) bool {
		at := s.Consents()[u].At.UnixMicro()
		return !consenting[s.SSRC(u)] || slices.ContainsFunc(runs, func(r room.Run) bool { return r.From < at })
	}
	if slices.ContainsFunc(runs, interpreted) && (len(s.Recording.Withdrawn) > 0 || slices.ContainsFunc(s.FloorSpeakers(), lacked)) {
		return slices.DeleteFunc(slices.Clone(runs), interpreted)
	}
	return runs
}

// submitWithdrawal writes a user's withdrawal to the log in the background.
func (l logView) submitWithdrawal(id rotunda.RoomID, cmd room.WithdrawConsent) {
	l.tasks.Start(func(ctx context.Context) {
		if _, err := l.control.Do(ctx, id, room.Actor{System: true}, cmd); err != nil {
			l.logger.Warn("cannot write a withdrawal to the log yet", "room", id, "error", err)
		}
	})
}

// restoreWithdrawal writes a speaker's withdrawal of consent to the log again, after a restore from backup has undone it.
func (l logView) restoreWithdrawal(ctx context.Context, id rotunda.RoomID, voice rotunda.SSRC, at time.Time) {
	s, err := l.control.Get(ctx, id)
	if err != nil {
		return // the recording store calls it again later
	}
	for u := range s.Consents() {
		if s.SSRC(u) == voice {
			l.submitWithdrawal(id, room.WithdrawConsent{User: u, At: at})
		}
	}
}

// suspend switches recording off because no node can record the room.
func (l logView) suspend(id rotunda.RoomID) {
	l.tasks.Start(func(ctx context.Context) {
		if _, err := l.control.Do(ctx, id, room.Actor{System: true}, room.SuspendRecording{}); err != nil {
			l.logger.Warn("cannot write the suspension of a recording to the log", "room", id, "error", err)
		}
	})
}
