package feed

import (
	"context"
	"errors"
	"slices"

	"rotunda/control"
	"rotunda/control/room"
)

var errDeletedText = errors.New("the events contain text that has been deleted")

// resumeAfter returns the event after which a feed resumes, or 0 if it must begin with a snapshot: the client has missed too many events, or
// they would show a question, a poll or a deleted user that the room no longer has.
func (a *Server) resumeAfter(ctx context.Context, s *room.State, after uint64) uint64 {
	if after == 0 || after >= s.Seq {
		return after
	}
	if s.Seq-after > catchUpMax {
		return 0
	}
	err := a.cfg.Control.Changes(ctx, s.ID, after, s.Seq, func(c control.Change) error {
		id := c.State.Questions.Current.ID
		if id != "" && !slices.Contains(s.Questions.IDs(), id) && (c.Event.Is[room.EventQuestionShown]() || c.Event.Body == nil) ||
			c.Event.Is[room.EventPollRemoved]() || a.cfg.Control.NamesDeleted(c) {
			return errDeletedText
		}
		return nil
	})
	if err != nil {
		return 0
	}
	return after
}
